//! `rrecover diagnose`: observe and judge; strictly read-only.

use super::options::{OutputForm, TargetOptions};
use super::screen::Screen;
use super::session::{Opening, Session};
use super::typed;
use crate::cluster::assess::assess;
use crate::cluster::decision::Diagnosis;
use crate::cluster::kube_view::judge;
use crate::cluster::status::ClusterStatus;
use crate::distribution::{Distribution, Topic};
use crate::error::{Failure, Kind};
use crate::recovery::EVENTS;
use crate::report::{Findings, disagreements, layouts};
use crate::transport::Pool;
use clap::Args;
use futures_util::future::try_join;
use serde_json::json;
use std::process::ExitCode;

/// What `rrecover diagnose` takes.
#[derive(Debug, Args)]
pub struct DiagnoseArgs {
    #[command(flatten)]
    target: TargetOptions,
    /// First show how each host is set up, and which file sets each value of etcd's configuration.
    #[arg(long)]
    layout: bool,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
}

/// Looks at every host and says what is broken.
///
/// Exits 0 when there is a result, whatever it says, and 4 when no host could be looked at.
pub async fn run(args: DiagnoseArgs) -> Result<ExitCode, Failure> {
    let screen = Screen::new(args.output, 0);
    let opening = Opening::for_diagnosis(&args.target)?;
    let mut session = Session::load(opening, &args.target, Vec::new())?;
    session.for_its_cluster()?;
    session.warn_of_unread_variables();
    typed::leave_out(session.unread_variables());
    let wanted = session.wanted("recover-control-plane", None)?;
    let pool = session.pool()?;
    let of_main = session.observe_promptly(&pool, &wanted);
    let (status, events) = try_join(of_main, of_events(&session, &pool)).await?;
    pool.close().await;
    let diagnosis = assess(&wanted, &status);
    let kubernetes = judge(&wanted, &status);
    let mut not_read = session.not_read();
    not_read.extend(not_probed(&status).filter(|_| kubernetes.is_none()));
    let findings = Findings {
        etcd: (&diagnosis, &status),
        events: events.as_ref().map(|(diagnosis, status)| (EVENTS, diagnosis, status)),
        kubernetes: kubernetes.as_ref(),
        complete: not_read.is_empty(),
    };
    let text = match args.output {
        OutputForm::Human => {
            for problem in &not_read {
                screen.talk(&format!("not checked: {problem}"));
            }
            for note in disagreements(&status) {
                screen.talk(&note);
            }
            let layouts = if args.layout { layouts(&status) } else { String::new() };
            layouts + &findings.text(screen.result_style())
        }
        OutputForm::Json => {
            let mut said = json!({
                "event": "diagnosis",
                "version": crate::event::VERSION,
                "severity": findings.severity(),
                "status": status,
                "diagnosis": diagnosis,
                "kubernetes": kubernetes,
                "not_checked": not_read,
            });
            if let Some((diagnosis, status)) = &events {
                said["events"] = json!({ "status": status, "diagnosis": diagnosis });
            }
            typed::complete_value(&mut said);
            said.to_string()
        }
    };
    match args.output {
        OutputForm::Human => screen.page(&typed::complete(&text)),
        OutputForm::Json => screen.result(&text),
    }
    let seen = status.hosts.values().any(|host| host.etcd.is_some() || host.kube.is_some());
    Ok(if seen { ExitCode::SUCCESS } else { ExitCode::from(Kind::Unreachable.exit_code()) })
}

/// What a distribution has besides etcd, and was not probed.
fn not_probed(status: &ClusterStatus) -> Option<String> {
    let hosts = status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let advice = |found: Distribution| (found.strategy().advice)(Topic::NotProbed);
    Some(hosts.filter_map(Distribution::recognized).find_map(advice)?.what)
}

/// The same of the second etcd, where there is one.
async fn of_events(
    session: &Session,
    pool: &Pool,
) -> Result<Option<(Diagnosis, ClusterStatus)>, Failure> {
    let Some(session) = session.for_events()? else { return Ok(None) };
    let wanted = session.wanted("recover-control-plane", None)?.for_events();
    let Some(wanted) = wanted else { return Ok(None) };
    let status = session.observe_promptly(pool, &wanted).await?;
    Ok(Some((assess(&wanted, &status), status)))
}
