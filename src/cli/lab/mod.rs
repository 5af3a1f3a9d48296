//! `rrecover lab`: manages a throw-away cluster of real hosts on this machine.

mod up;

use clap::{Args, Subcommand};
use rrecover_base::error::{Failure, Kind};
use rrecover_lab::{Fault, Lab, render_status};
pub(crate) use up::UpArgs;

/// Run a throw-away cluster of real hosts on this machine, to practise on
#[derive(Debug, Args)]
pub(crate) struct LabArgs {
    /// What to do.
    #[command(subcommand)]
    pub command: LabCommand,
}

/// Which lab is meant.
#[derive(Debug, Args)]
pub(crate) struct Which {
    /// The lab's name
    #[arg(long, default_value = "lab")]
    pub name: String,
}

/// What can be done with a lab.
#[derive(Debug, Subcommand)]
pub(crate) enum LabCommand {
    /// Start a cluster: hosts with systemd, OpenSSH and etcd as Kubespray installs it, behind a
    /// bastion, with Kubernetes on request
    Up(UpArgs),
    /// Break a host, or repair it
    Break {
        /// The lab
        #[command(flatten)]
        which: Which,
        /// The host
        host: String,
        /// The fault to inject, or the repair
        #[arg(long, value_enum)]
        how: Fault,
    },
    /// Add a new, empty host
    Add {
        /// The lab
        #[command(flatten)]
        which: Which,
    },
    /// Show the state of every host
    Status {
        /// The lab
        #[command(flatten)]
        which: Which,
    },
    /// Run a script on a host as root, through Docker instead of SSH
    Exec {
        /// The lab
        #[command(flatten)]
        which: Which,
        /// The host
        host: String,
        /// The script; several words are joined with spaces
        #[arg(last = true, required = true)]
        script: Vec<String>,
    },
    /// Delete the lab: its hosts, disks, network and files
    Down {
        /// The lab
        #[command(flatten)]
        which: Which,
    },
}

/// Runs `rrecover lab …` and gives what goes to standard output.
pub(crate) async fn run(args: LabArgs) -> Result<String, Failure> {
    match args.command {
        LabCommand::Up(args) => up::run(args).await,
        LabCommand::Break { which, host, how } => {
            let mut lab = Lab::open(&which.name).await?;
            lab.inflict(&host, how).await?;
            Ok(render_status(&[lab.host_status(&host).await?]))
        }
        LabCommand::Add { which } => {
            let mut lab = Lab::open(&which.name).await?;
            let host = lab.add().await?;
            Ok(render_status(&[lab.host_status(&host).await?]))
        }
        LabCommand::Status { which } => {
            Ok(render_status(&Lab::open(&which.name).await?.status().await?))
        }
        LabCommand::Exec { which, host, script } => {
            exec(&Lab::open(&which.name).await?, &host, &script.join(" ")).await
        }
        LabCommand::Down { which } => {
            let existed = Lab::remove(&which.name).await?;
            let said = if existed { "was deleted" } else { "does not exist" };
            Ok(format!("lab `{}` {said}\n", which.name))
        }
    }
}

async fn exec(lab: &Lab, host: &str, script: &str) -> Result<String, Failure> {
    let finished = lab.run(host, script).await?;
    if finished.success() {
        return Ok(finished.stdout);
    }
    let message = format!("the script failed on `{host}` with {}", finished.status);
    let said = [finished.stdout.trim(), finished.stderr.trim()];
    let said = said.into_iter().filter(|text| !text.is_empty());
    Err(said.fold(Failure::new(Kind::HostFailed, message), Failure::cause))
}
