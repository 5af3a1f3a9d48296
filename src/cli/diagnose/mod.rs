//! `rrecover diagnose`: probes the hosts and evaluates the cluster, without changing anything unless `--canary` is given.

mod bundle;
mod metrics;
#[cfg(test)]
mod repair_tests;
#[cfg(test)]
mod replay_tests;
#[cfg(test)]
mod settings_tests;
#[cfg(test)]
mod sites_tests;
#[cfg(test)]
mod sweep_tests;

use super::backup::KeyArgs;
use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, TargetOptions};
use crate::cli::screen::Screen;
use crate::cli::typed;
use clap::Args;
use futures_util::future::try_join;
use rrecover_backup::settings::WARNINGS;
use rrecover_backup::{Settings, Survey, is_wrong_key};
use rrecover_base::error::{Failure, Kind, Problem};
use rrecover_decisions::assess::assess;
use rrecover_diagnosis::chain::{Conclusion, SERVER_START, conclude, is_starting, judge};
use rrecover_diagnosis::kube_view::KubeDiagnosis;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_monitoring as monitoring;
use rrecover_recovery::{EVENTS, Session};
use rrecover_report::{Findings, disagreements, layouts};
use rrecover_ssh::Pool;
use rrecover_state::distribution::{Distribution, Topic};
use rrecover_state::kube::server::Datastore;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use rrecover_state::warning::Warning;
use serde_json::{Value, json};
use std::path::PathBuf;
use std::process::ExitCode;

/// The arguments of `rrecover diagnose`.
#[derive(Debug, Args)]
pub(crate) struct DiagnoseArgs {
    /// First show how each host is set up, and which file sets each value of etcd's configuration.
    #[arg(long)]
    layout: bool,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
    /// Also write a support bundle, a `.tar.gz` with the diagnosis, logs, inventory and latest runs, without secrets.
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,
    /// The key file from `backup init`: find the backup store through it, and compare broken files with the newest backup.
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
    /// Also create a Deployment in the namespace `default`, wait up to a minute for its pod to run, and delete it.
    #[arg(long)]
    canary: bool,
    /// Exit with 10 for a warning, 11 if the state is critical, and 12 if it is unknown.
    #[arg(long, help_heading = metrics::HEADING)]
    exit_code: bool,
    #[command(flatten)]
    metrics: metrics::MetricsArgs,
    #[command(flatten)]
    target: TargetOptions,
}

/// All that a diagnosis has observed and concluded.
struct Diagnosed {
    diagnosis: Diagnosis,
    status: ClusterStatus,
    /// The same for the separate etcd for events.
    events: Option<(Diagnosis, ClusterStatus)>,
    kubernetes: Option<KubeDiagnosis>,
    conclusion: Conclusion,
    /// The state of the backup store, if one is configured.
    survey: Option<Result<Survey, String>>,
    /// What is wrong with the backups.
    backups: Vec<Remedy>,
    /// What could not be read or probed, a sentence each.
    not_checked: Vec<String>,
    /// Whether that includes a part of the cluster, and the operator has not accepted that.
    has_unknown_part: bool,
}

/// Probes every host and says what is broken.
///
/// Exits with 0 when there is a result, whatever it says, and with 4 when no host could be probed. With `--exit-code`,
/// the severity decides instead.
pub(crate) async fn run(args: DiagnoseArgs) -> Result<ExitCode, Failure> {
    let screen = Screen::new(args.output, 0);
    let (session, pool, diagnosed) = match Box::pin(diagnose(&args, &screen)).await {
        Ok(result) => result,
        Err(failure) => {
            // Otherwise the last good result would stay in the file.
            if let Err(also) = args.metrics.write(None) {
                let _ = screen.fail(&also);
            }
            return Err(failure);
        }
    };
    diagnosed.print(&args, &screen);
    let bundled = match &args.bundle {
        Some(path) => bundle::write(path, &session, &pool, &diagnosed, &screen).await,
        None => Ok(()),
    };
    pool.close().await;
    args.metrics.write(Some(&diagnosed)).and(bundled)?;
    let mut hosts = diagnosed.status.hosts.values();
    Ok(ExitCode::from(if args.exit_code {
        monitoring::exit_code(diagnosed.findings().severity())
    } else if hosts.any(|host| host.etcd.is_some() || host.kube.is_some()) {
        0
    } else {
        Kind::Unreachable.exit_code()
    }))
}

async fn diagnose(
    args: &DiagnoseArgs,
    screen: &Screen,
) -> Result<(Session, Pool, Diagnosed), Failure> {
    let mut session = Opening::for_diagnosis(&args.target)?.session(&args.target, Vec::new())?;
    session.for_its_cluster()?;
    session.warn_of_unread_variables();
    typed::leave_out(session.unread_variables());
    // Without a store, `--cluster` is only the label of the metrics.
    let store = args.metrics.store.as_deref();
    let keys =
        KeyArgs::new(store, store.and(args.metrics.cluster.as_deref()), args.identity.as_deref());
    session.use_backups(keys.settings(&session.sources));
    let mut wanted = session.wanted("recover-control-plane", None)?;
    let pool = session.pool()?;
    let of_main = Box::pin(once_started(&session, &pool, &wanted, screen));
    let (probed, survey) =
        tokio::join!(try_join(of_main, of_events(&session, &pool)), session.survey());
    let ((mut status, events), survey) = (probed?, survey.cloned());
    if args.canary {
        status = Box::pin(session.with_canary(&pool, &wanted, status)).await?;
    }
    // An etcd with quorum may have lost its data too.
    if let Some(Ok(survey)) = &survey {
        status.stored = survey.newest;
        status.key_file = session.backups.key_file().map(|path| path.display().to_string());
    }
    wanted.adopt_schemes(&status);
    session.adopt_layouts(&mut wanted, &status);
    if args.identity.is_some() {
        add_backup(&mut session, &pool, &keys, (&mut wanted, &mut status), screen).await?;
    }
    let diagnosis = assess(&wanted, &status);
    let kubernetes = judge(&wanted, &status);
    let conclusion = conclude(&wanted, &status, &diagnosis);
    let mut not_checked = session.not_read();
    let part = not_probed(&wanted, &status, kubernetes.is_some());
    let unknown =
        part.as_ref().and_then(|it| Warning::NOT_CHECKED.raise(&wanted.consent.acknowledged, it));
    let has_unknown_part = unknown.is_some();
    not_checked.extend(unknown.or(part));
    not_checked.extend(survey.clone().and_then(Result::err));
    // Without quorum, the follower has stopped for a known reason.
    let judged = survey.as_ref().filter(|_| diagnosis.quorum.present || diagnosis.without_etcd);
    let backups = judged.map_or_default(|survey| warnings(survey.as_ref().ok(), &session.backups));
    let diagnosed = Diagnosed {
        diagnosis,
        status,
        events,
        kubernetes,
        conclusion,
        survey,
        backups,
        not_checked,
        has_unknown_part,
    };
    Ok((session, pool, diagnosed))
}

/// Opens the newest backup, and adds its files and what can be salvaged with it to a probe.
async fn add_backup(
    session: &mut Session,
    pool: &Pool,
    keys: &KeyArgs,
    (wanted, status): (&mut WantedCluster, &mut ClusterStatus),
    screen: &Screen,
) -> Result<(), Failure> {
    let files = async {
        let source = keys.repair_source(&session.sources, screen).await?;
        source
            .files(rrecover_diagnosis::chain::lacks_programs(status))
            .await
            .map(|(files, _)| (files, source))
    };
    match files.await {
        Ok((files, source)) => {
            wanted.saved_keys.clone_from(&files.ca_keys);
            wanted.saved_files = Some(files);
            session.salvage_with(source, pool, wanted, status).await;
            session.add_evidence(pool, wanted, status, 0).await;
        }
        // Every command that the diagnosis prints would have this key, and fail.
        Err(failure) if is_wrong_key(&failure) => return Err(failure),
        Err(failure) => session.go_on_without(Problem::new(failure.message))?,
    }
    Ok(())
}

/// Probes the cluster, and waits for a server that is still starting: its missing node is no fault yet.
async fn once_started(
    session: &Session,
    pool: &Pool,
    wanted: &WantedCluster,
    screen: &Screen,
) -> Result<ClusterStatus, Failure> {
    let status = session.observe_promptly(pool, wanted).await?;
    if !is_starting(wanted, &status) {
        return Ok(status);
    }
    screen.talk_to_people(&format!(
        "a server has just started: waiting up to {SERVER_START} s for it"
    ));
    session.observe_until(pool, wanted, SERVER_START, |status| !is_starting(wanted, status)).await
}

/// The warnings about backups that the settings have not turned off. There is no `survey` of an unreadable store.
fn warnings(survey: Option<&Survey>, settings: &Settings) -> Vec<Remedy> {
    let wanted = settings.get(WARNINGS);
    let is_wanted =
        |name: &str| wanted.as_ref().is_none_or(|all| all.split(',').any(|one| one.trim() == name));
    let unreadable = || {
        vec![("age", Remedy::from("the backup store cannot be read").by("rrecover backup list"))]
    };
    let all = survey.map_or_else(unreadable, |it| it.warnings(jiff::Timestamp::now().as_second()));
    all.into_iter().filter_map(|(name, warning)| is_wanted(name).then_some(warning)).collect()
}

impl Diagnosed {
    fn findings(&self) -> Findings<'_> {
        Findings {
            etcd: (&self.diagnosis, &self.status),
            events: self.events.as_ref().map(|(diagnosis, status)| (EVENTS, diagnosis, status)),
            kubernetes: self.kubernetes.as_ref(),
            conclusion: &self.conclusion,
            backups: &self.backups,
            complete: self.not_checked.is_empty(),
            has_unknown_part: self.has_unknown_part,
        }
    }

    /// The lines that come before the findings.
    fn notes(&self) -> Vec<String> {
        let not_checked = self.not_checked.iter().map(|problem| format!("not checked: {problem}"));
        not_checked.chain(disagreements(&self.status)).collect()
    }

    /// The event of `--output json`.
    fn json(&self) -> Value {
        let mut event = json!({
            "event": "diagnosis",
            "version": rrecover_playbook::event::VERSION,
            "severity": self.findings().severity(),
            "status": self.status,
            "diagnosis": self.diagnosis,
            "kubernetes": self.kubernetes,
            "causes": self.conclusion.causes,
            "backups": self.backups,
            "not_checked": self.not_checked,
        });
        if let Some((diagnosis, status)) = &self.events {
            event["events"] = json!({ "status": status, "diagnosis": diagnosis });
        }
        event
    }

    fn print(&self, args: &DiagnoseArgs, screen: &Screen) {
        match args.output {
            OutputForm::Human => {
                self.notes().iter().for_each(|note| screen.talk(note));
                let layouts = if args.layout { layouts(&self.status) } else { String::new() };
                let text = layouts + &self.findings().text(screen.result_style());
                screen.page(&typed::complete(&text));
            }
            OutputForm::Json => {
                let mut event = self.json();
                typed::complete_value(&mut event);
                screen.result(&event.to_string());
            }
        }
    }
}

/// What belongs to a distribution's control plane, and was not probed.
fn not_probed(
    wanted: &WantedCluster,
    status: &ClusterStatus,
    has_kubernetes: bool,
) -> Option<String> {
    if let Some((_, Datastore::External(name))) = status.other_datastore() {
        return Some(format!("the datastore ({name})"));
    }
    if let Some((host, Datastore::Sqlite { path, is_lost: false })) = status.other_datastore()
        && status.hosts[host].server().is_some_and(|it| it.integrity.is_none())
    {
        return Some(format!("the pages of {path} (no copy of at most 512 MiB could be made)"));
    }
    let found = Some(Distribution::detect(wanted, status));
    let other = found.filter(|it| !has_kubernetes && *it != Distribution::default())?;
    let advice = (other.strategy().advice)(Topic::NotProbed);
    Some(advice.map_or("the Kubernetes API, a write and the nodes".to_owned(), |it| it.what))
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
