//! Implements `apt`, which manages packages on Debian and its derivatives without the Python bindings.
//!
//! Changes are predicted with `apt-get --simulate`, so check mode is accurate and only real changes are reported.

mod wanted;

use super::seen::Seen;
use super::survey::{SUCCEEDED, Survey};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use std::time::Duration;
use wanted::{Compare, Spec, WantedPackages};

/// The module.
#[derive(Debug)]
pub(super) struct Apt;

const ENVIRONMENT: &str = "export PATH=\"$PATH:/sbin:/usr/sbin\" LC_ALL=C \
                           DEBIAN_FRONTEND=noninteractive DEBIAN_PRIORITY=critical\n";

/// Where apt keeps its package lists.
const LISTS: &str = "/var/lib/apt/lists";

/// A file that a hook of some distributions touches after each update of the lists.
const STAMP: &str = "/var/lib/apt/periodic/update-success-stamp";

#[async_trait]
impl Module for Apt {
    fn name(&self) -> &'static str {
        "apt"
    }

    fn parameters(&self) -> &'static [Parameter] {
        wanted::PARAMETERS
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let wanted = WantedPackages::read(args)?;
        let (seen, updated) = wanted.update_and_inspect(context).await?;
        let mut outcome = Outcome::default();
        let manual = wanted.by_hand(&seen);
        if !manual.is_empty() && !context.check {
            context
                .must("marking packages", format!("{ENVIRONMENT}apt-mark manual {manual}"))
                .await?;
        }
        for words in wanted.commands(context, &seen).await? {
            let simulated = wanted.apt_get(context, &format!("--simulate {words}")).await?;
            if !changes(&simulated.stdout) {
                continue;
            }
            let done =
                if context.check { simulated } else { wanted.apt_get(context, &words).await? };
            outcome.changed = true;
            outcome.stdout.push_str(&done.stdout);
            outcome.stderr.push_str(&done.stderr);
            if context.diff {
                outcome.diff.push_str(&summary(&done.stdout));
            }
        }
        if wanted.clean {
            outcome.changed |= clean(context).await?;
        }
        let nothing_else =
            wanted.specs.is_empty() && wanted.deb.is_none() && wanted.upgrade.is_none();
        outcome.changed |= nothing_else && updated;
        Ok(outcome
            .with("cache_updated", updated)
            .with("cache_update_time", seconds(&seen, "updated")))
    }
}

impl WantedPackages {
    /// Updates the package lists if they are too old, and inspects the packages. Also returns whether an update was
    /// due. Without `cache_valid_time` it always is, and shares its round trip with the inspection.
    async fn update_and_inspect(&self, context: &Context) -> Result<(Seen, bool), ModuleError> {
        if !self.update || self.valid > 0 || context.check {
            let seen = self.inspect(context, Survey::new()).await?;
            let expiry = seconds(&seen, "updated").saturating_add(self.valid);
            let due = self.update && (self.valid == 0 || expiry < seconds(&seen, "now"));
            if !due || context.check {
                return Ok((seen, due));
            }
        }
        let (mut attempts, mut delay) = (1, 1);
        loop {
            let survey = Survey::new()
                .then(ENVIRONMENT)
                .run_named("update", "apt-get -q update -o APT::Update::Error-Mode=any 2>&1")
                // `apt-get update` only touches the lists that are new.
                .when(SUCCEEDED, |survey| survey.then(&format!("[ -e {STAMP} ] || touch {LISTS}")));
            let seen = self.inspect(context, survey).await?;
            if seen.said("update").is_some() {
                return Ok((seen, true));
            }
            if attempts >= self.retries {
                let output = seen.text("update").unwrap_or_default();
                let message =
                    format!("Failed to update apt cache after {attempts} retries: {output}");
                return Err(ModuleError::Failed(message));
            }
            delay = delay.min(self.longest_delay);
            tokio::time::sleep(Duration::from_secs(delay)).await;
            (attempts, delay) = (attempts + 1, delay * 2);
        }
    }

    /// Sends a survey, with requests for the age of the lists and the states of the packages added.
    async fn inspect(&self, context: &Context, survey: Survey) -> Result<Seen, ModuleError> {
        let state =
            |name: &str| format!("dpkg-query -W -f '${{db:Status-Abbrev}}|${{Version}}\\n' {name}");
        let mut survey = survey
            .programs(["apt-get"])
            .run_named("updated", &format!("stat -c %Y {STAMP} {LISTS}"))
            .run_named("now", "date +%s");
        let names: Vec<String> = self.specs.iter().map(|spec| quote(&spec.name)).collect();
        for (spec, name) in self.specs.iter().zip(&names) {
            survey = survey.run_named(&format!("package {}", spec.name), &state(name));
        }
        if !names.is_empty() {
            survey =
                survey.run_named("automatic", &format!("apt-mark showauto {}", names.join(" ")));
        }
        if let Some(deb) = self.deb.as_deref().map(quote) {
            survey = survey
                .run_or_fail("deb", &format!("dpkg-deb -f {deb} Package Version"))
                .run_named("package of deb", &state(&format!("\"$(dpkg-deb -f {deb} Package)\"")));
        }
        let seen = survey.send(context, "inspecting packages", "dpkg-query").await?;
        if !seen.has_program("apt-get") {
            return Err(ModuleError::Failed("there is no apt-get on the host".to_owned()));
        }
        Ok(seen)
    }

    /// Packages that were installed for others, and are wanted for themselves now.
    fn by_hand(&self, seen: &Seen) -> String {
        if !matches!(self.state.as_str(), "present" | "latest") {
            return String::new();
        }
        let names = seen.lines("automatic").map(quote);
        names.collect::<Vec<_>>().join(" ")
    }

    /// What `apt-get` is asked to do.
    async fn commands(&self, context: &Context, seen: &Seen) -> Result<Vec<String>, ModuleError> {
        let auto = if self.autoremove { "--auto-remove " } else { "" };
        let purge = if self.purge { "--purge " } else { "" };
        let mut commands = Vec::new();
        if let Some(upgrade) = self.upgrade.or(self.everything.then_some("upgrade --with-new-pkgs"))
        {
            commands.push(format!("{auto}{upgrade}"));
        }
        if let Some(deb) = &self.deb {
            commands.extend(self.deb_command(context, deb, seen).await?);
        }
        let list = self.list(context, seen).await?;
        let install = format!("{auto}{}", if self.only_upgrade { "--only-upgrade " } else { "" });
        match self.state.as_str() {
            "fixed" => commands.push(format!("{install}--fix-broken install {}", list.join(" "))),
            _ if list.is_empty() => {}
            "absent" => commands.push(format!("{purge}{auto}remove {}", list.join(" "))),
            "build-dep" => commands.push(format!("build-dep {}", list.join(" "))),
            _ => commands.push(format!("{install}install {}", list.join(" "))),
        }
        if self.specs.is_empty() && self.upgrade.is_none() {
            if self.autoclean {
                commands.push("autoclean".to_owned());
            }
            if self.autoremove {
                commands.push(format!("{purge}autoremove"));
            }
        }
        Ok(commands)
    }

    /// The packages that something may have to be done about.
    async fn list(&self, context: &Context, seen: &Seen) -> Result<Vec<String>, ModuleError> {
        let mut list = Vec::new();
        for spec in &self.specs {
            let state = seen.text(&format!("package {}", spec.name)).unwrap_or_default();
            let (status, version) = state.split_once('|').unwrap_or_default();
            let installed = status.starts_with("ii") || status.starts_with("hi");
            let wanted = match self.state.as_str() {
                "build-dep" => true,
                "absent" => installed || (self.purge && status.starts_with("rc")),
                _ if !installed => !self.only_upgrade,
                "latest" => true,
                _ => !fits(context, spec, version).await?,
            };
            if wanted {
                list.push(match &spec.version {
                    Some((Compare::Like, version)) => quote(&format!("{}={version}", spec.name)),
                    _ => quote(&spec.name),
                });
            }
        }
        Ok(list)
    }

    /// Installs a package's file, unless that version is there.
    async fn deb_command(
        &self,
        context: &Context,
        deb: &str,
        seen: &Seen,
    ) -> Result<Option<String>, ModuleError> {
        let field = |name: &str| seen.lines("deb").find_map(|line| line.strip_prefix(name));
        let (Some(name), Some(version)) = (field("Package: "), field("Version: ")) else {
            return Err(ModuleError::Failed(format!("`{deb}` is not a Debian package")));
        };
        let state = seen.text("package of deb").unwrap_or_default();
        let installed = state.split_once('|').filter(|(status, _)| status.starts_with("ii"));
        if let Some((_, installed)) = installed {
            if installed == version {
                return Ok(None);
            }
            if !self.allow_downgrade && at_least(context, installed, version).await? {
                return Err(ModuleError::Failed(format!(
                    "a later version of `{name}` is installed, {installed}; `allow_downgrade: true` \
                     replaces it by {version}"
                )));
            }
        }
        Ok(Some(format!("install {}", quote(deb))))
    }

    async fn apt_get(&self, context: &Context, words: &str) -> Result<Outcome, ModuleError> {
        let command = format!("apt-get {} {words}", self.options);
        let output = context.sh(format!("{ENVIRONMENT}{command} </dev/null")).await?;
        let (stdout, stderr) = (output.stdout_text(), output.stderr_text());
        if !output.success() {
            let what = "changing packages".to_owned();
            return Err(ModuleError::Command { what, command, rc: output.rc, stderr });
        }
        Ok(Outcome { stdout, stderr, ..Outcome::default() })
    }
}

/// The time in the first line of a record, in seconds since 1970; 0 if there is none.
fn seconds(seen: &Seen, record: &str) -> u64 {
    seen.lines(record).next().and_then(|line| line.parse().ok()).unwrap_or_default()
}

/// Whether an installed version is as a task wants it.
async fn fits(context: &Context, spec: &Spec, installed: &str) -> Result<bool, ModuleError> {
    match &spec.version {
        None => Ok(true),
        Some((Compare::AtLeast, version)) => at_least(context, installed, version).await,
        Some((Compare::Like, version)) => {
            let pattern = regex::escape(version).replace("\\*", ".*").replace("\\?", ".");
            Ok(regex::Regex::new(&format!("^{pattern}$")).is_ok_and(|it| it.is_match(installed)))
        }
    }
}

/// Whether one version is not older than another one, by the rules of dpkg.
async fn at_least(context: &Context, one: &str, other: &str) -> Result<bool, ModuleError> {
    let script = format!("dpkg --compare-versions {} ge {}", quote(one), quote(other));
    Ok(context.sh(script).await?.success())
}

/// Whether a simulation says that something changes.
fn changes(simulated: &str) -> bool {
    let such = ["Inst ", "Remv ", "Purg ", "Conf ", "Del "];
    simulated.lines().any(|line| such.iter().any(|word| line.starts_with(word)))
}

/// The lines that say which packages come and go.
fn summary(said: &str) -> String {
    let such = |line: &&str| line.starts_with("The following") || line.starts_with("  ");
    said.lines().filter(such).flat_map(|line| [line, "\n"]).collect()
}

/// Removes downloaded packages, and says whether there were any.
async fn clean(context: &Context) -> Result<bool, ModuleError> {
    let mut survey = Survey::new()
        .exists(["/var/cache/apt/archives/*.deb", "/var/cache/apt/archives/partial/*.deb"]);
    if !context.check {
        survey = survey.run_or_fail("clean", "apt-get clean");
    }
    let seen = survey.send(context, "removing downloaded packages", "apt-get clean").await?;
    Ok(seen.names("exists ").next().is_some())
}
