//! Reads the unit, the datastore and the errors of a server that runs the whole control plane.

use super::exits::{self, Attempt, Runtime};
use super::inputs::Inputs;
use super::kubelet::MOST_ERRORS;
use super::processes::Clock;
use super::{last, own_state, quoted, runtime, service, shortened, system};
use crate::collector::{Answers, Asked, Log, Run, all};
use crate::server::{ServerLayout, deleted_database};
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::kube::facts::{CriFacts, InputFacts, NodeFacts};
use rrecover_state::kube::own_state::Kind;
use rrecover_state::kube::server::{Datastore, PodFailure, ServerFacts};
use rrecover_state::layout::KubeLayout;

/// A server on a host.
pub(super) struct Server<'a> {
    pub(super) host: &'a Answers,
    pub(super) layout: &'a KubeLayout,
    pub(super) unit: &'a str,
    pub(super) found: &'a ServerLayout,
}

/// Whether a server's unit is not simply running, so that its own state is inspected.
fn is_down(host: &Answers, unit: &str) -> Asked<bool> {
    let unit = host.unit(unit)?;
    Ok(unit.is_failing() || !unit.is_active())
}

impl Server<'_> {
    /// Returns the facts about the server, its files and its host.
    pub(super) fn read(&self) -> Asked<NodeFacts> {
        let Self { host, unit, found, .. } = *self;
        let (system, errors, pods) =
            (super::system_of_node(host), self.errors(), self.failing_pods());
        let read_only = system::read_only(host, &found.directories());
        let listeners =
            if host.unit(unit)?.is_failing() { system::listeners(host) } else { Ok(Vec::new()) };
        let (born, own_state) = (host.status(&found.born), self.own_state());
        let (has_data, has_ca) =
            (host.passes("-s", found.database().unwrap_or_default()), host.passes("-s", &found.ca));
        let config = all(found.config.iter().map(|it| host.expanded(it)));
        let deleted = found.database().map_or(Ok(None), |it| deleted_database(host, unit, it));
        let token = if is_down(host, unit)? { found.token(host) } else { Ok(None) };
        let mut files = service::files(host, unit)?;
        files.reads.extend(config?.concat().into_iter().map(str::to_owned));
        let others = Vec::from_iter(has_ca?.then(|| found.ca.clone()));
        let inputs = Inputs { services: vec![&files], others, ..Inputs::default() }.inspect(host);
        let server = ServerFacts {
            unit: unit.to_owned(),
            state: host.unit(unit)?.state(),
            service: service::with_exit(host, unit, files)?,
            root: found.root.clone(),
            config: found.config.first().cloned(),
            datastore: match found.datastore.clone() {
                Datastore::Sqlite { path, .. } => Datastore::Sqlite { path, is_lost: !has_data? },
                other => other,
            },
            errors: errors?,
            born: born?.map(|it| it.written),
            created: None,
            deleted: deleted?,
            has_token: token?.is_some(),
            integrity: None,
            without_etcd: found.without_etcd,
            failing_pods: pods?,
        };
        let mut facts = own_state?;
        facts.inputs = InputFacts { state_files: facts.inputs.state_files, ..inputs? };
        (facts.server, facts.system) = (Some(server), system?);
        (facts.system.read_only, facts.system.listeners) = (read_only?, listeners?);
        Ok(facts)
    }

    /// Returns the state files and the damaged database of containerd, if the server is down.
    fn own_state(&self) -> Asked<NodeFacts> {
        let Self { host, found, .. } = *self;
        if !is_down(host, self.unit)? {
            return Ok(NodeFacts::default());
        }
        let of_kind = |kind, patterns: &[String]| {
            Vec::from_iter(patterns.iter().map(|it| (kind, it.clone())))
        };
        let others = of_kind(Kind::Stored, &found.stored)
            .into_iter()
            .chain(of_kind(Kind::Cache, &found.caches));
        let state_files = own_state::files(host, &self.layout.kubelet_root, others);
        let runtime_database = found.containerd.as_ref().map_or(Ok(None), |directories| {
            let directories = directories.each_ref().map(String::as_str);
            let log = Run::tail(3000).with([format!("{}/containerd.log", directories[0])]);
            own_state::runtime_database(host, host.run(log.log(Log::ALL))?.lines, directories)
        })?;
        Ok(NodeFacts {
            inputs: InputFacts { state_files: state_files?, ..InputFacts::default() },
            cri: CriFacts { runtime_database, ..CriFacts::default() },
            ..NodeFacts::default()
        })
    }

    /// Returns the running process's latest error of each kind. Some that it retries for ever are logged as
    /// information, and some are logged at every start.
    fn errors(&self) -> Asked<Vec<String>> {
        let of_kubelet = self.kubelet_errors(2);
        let pid = self.host.unit(self.unit)?.get("MainPID");
        let log = format!(
            "journalctl _SYSTEMD_UNIT={}.service _PID={pid} --since=-2min -n 1000 --no-pager -o cat",
            self.unit
        );
        let log = Run::new(&log)
            .log(Log::matching(r#"^[EF][0-9]|level=error|msg="(Failed to|Waiting .*: |Error: )"#));
        let mut errors = IndexMap::new();
        for line in self.host.run(log)?.lines.iter().map(String::as_str).chain(of_kubelet?) {
            let is_retry = regex!(r#"msg="(Failed to|Waiting .*: |Error: )"#).is_match(line);
            let line = if is_retry {
                line.replacen("level=info", "level=error", 1)
            } else {
                line.to_owned()
            };
            let is_routine = regex!(r"Failed to set sysctl| 503 response to ").is_match(&line);
            if !is_routine && regex!("^[EF][0-9]|level=error").is_match(&line) {
                let (skipped, count) = if line.starts_with("time=") { (2, 3) } else { (3, 1) };
                let key: String = line.split_whitespace().skip(skipped).take(count).collect();
                errors.shift_remove(&key);
                errors.insert(key, line);
            }
        }
        let errors = Vec::from_iter(errors.into_values());
        Ok(last(&errors, MOST_ERRORS).iter().filter_map(|it| quoted(shortened(it, 1200))).collect())
    }

    /// Returns the errors of the last minutes of a kubelet that has a log of its own. Its lines have no year.
    fn kubelet_errors(&self, minutes: i64) -> Asked<Vec<&str>> {
        if self.found.kubelet_log.is_empty() {
            return Ok(Vec::new());
        }
        let log = Run::tail(3000).with([&self.found.kubelet_log]).log(Log::matching("^[EF][0-9]"));
        let (lines, clock) = (self.host.run(log), Clock::read(self.host)?);
        let local = |ago: i64, format: &str| {
            let time = jiff::Timestamp::from_second(clock.now + clock.utc_offset - ago);
            time.unwrap_or_default().strftime(format).to_string()
        };
        let period = local(minutes * 60, "%m%d %T")..local(0, "%m%d 24");
        let is_recent =
            |line: &str| line.get(1..14).is_some_and(|at| period.contains(&at.to_owned()));
        Ok(lines?.lines.iter().filter(|it| is_recent(it)).map(|it| shortened(it, 1200)).collect())
    }

    /// Returns why each static pod that should run does not, if it has shown an error.
    fn failing_pods(&self) -> Asked<IndexMap<String, PodFailure>> {
        let runs = self.host.unit(self.unit)?.pid().is_some();
        let failures = all(self.found.pods.iter().filter(|_| runs).map(|pod| {
            let failure =
                if self.found.runs_pod(self.host, pod)? { None } else { self.failure(pod)? };
            Ok(failure.map(|it| ((*pod).to_owned(), it)))
        }))?;
        Ok(failures.into_iter().flatten().collect())
    }

    fn failure(&self, pod: &str) -> Asked<Option<PodFailure>> {
        let Self { host, layout, found, .. } = *self;
        let logs =
            exits::logs(host, &[format!("{}/kube-system_{pod}-*/{pod}/*.log", layout.pod_log_dir)]);
        let errors = self.kubelet_errors(6);
        if !host.is_file(&format!("{}/agent/pod-manifests/{pod}.yaml", found.root))? {
            return Ok(None);
        }
        let own = format!("kube-system/{pod}-");
        let is_own = |it: &&str| {
            (it.contains("Error syncing pod") && it.contains(&own))
                || it.contains(r#""command failed""#)
        };
        // The kubelet only reports that it waits after a crash. The reason is in the container's log.
        if let Some(error) = errors?
            .into_iter()
            .rfind(is_own)
            .filter(|it| !it.contains("CrashLoopBackOff"))
            .and_then(quoted)
        {
            let error = format!("the kubelet cannot start {pod}: {error}");
            return Ok(Some(PodFailure { error, log: found.kubelet_log.clone() }));
        }
        let runtime = Runtime {
            root: found.containerd.as_ref().map_or("", |it| &it[0]),
            crictl: runtime::crictl(host, layout)?,
        };
        let attempt = logs?.first().map_or(Ok(None), |it| Attempt::read(host, &runtime, it.0))?;
        Ok(attempt.and_then(|it| {
            Some(PodFailure {
                error: format!("{pod} exits: {}", exits::crash(&it.exit?)?),
                log: it.log,
            })
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collector::tests::Directory;

    /// The server's directory is a stand-in, on a host whose time is 12:00 on January 9, two hours ahead of UTC.
    #[tokio::test]
    async fn a_stopped_pod_has_the_recent_error_of_its_kubelet_or_else_that_of_its_container() {
        let error = |time: &str, pod: &str, text: &str| {
            format!(
                "E0109 {time}.1 7 pod_workers.go:1] \"Error syncing pod\" err=\"{text}\" pod=\"kube-system/{pod}-node1\"\n"
            )
        };
        let kubelet = [
            error("11:50:00", "kube-scheduler", "too old"),
            error("11:58:00", "kube-apiserver", "no such image"),
            error("11:59:00", "etcd", "CrashLoopBackOff"),
            error("11:59:00", "without-manifest", "no such image"),
        ];
        let place = Directory::with(&[
            ("kubelet.log", &kubelet.concat()),
            ("agent/pod-manifests/etcd.yaml", ""),
            ("agent/pod-manifests/kube-apiserver.yaml", ""),
            ("agent/pod-manifests/kube-scheduler.yaml", ""),
            (
                "kube-system_etcd-node1_1/etcd/3.log",
                "2027-01-09T10:00:00Z stderr F panic: bad page\n",
            ),
        ]);
        place.tool("date", "echo 1799488800:+0200");
        place.tool("systemctl", r"printf 'Id=server.service\nMainPID=7\n'");
        let mut layout = KubeLayout::usual();
        layout.pod_log_dir.value = place.root().to_owned();
        let found = ServerLayout {
            root: place.root().to_owned(),
            kubelet_log: place.path("kubelet.log"),
            pods: &["etcd", "kube-apiserver", "kube-scheduler", "without-manifest"],
            ..ServerLayout::default()
        };
        let pods = place
            .read(|host| {
                Server { host, layout: &layout, unit: "server", found: &found }.failing_pods()
            })
            .await;
        assert_eq!(Vec::from_iter(pods.keys()), ["etcd", "kube-apiserver"]);
        assert_eq!(pods["etcd"].error, "etcd exits: panic: bad page");
        let PodFailure { error, log } = &pods["kube-apiserver"];
        assert!(
            error.starts_with("the kubelet cannot start") && error.contains("no such image"),
            "{error}"
        );
        assert_eq!(*log, found.kubelet_log);
    }
}
