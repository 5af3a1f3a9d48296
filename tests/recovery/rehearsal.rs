//! A lab, the binary, and what an operator would look at afterwards.

use crate::cut_off::{Operator, rrecover};
use crate::evidence::Evidence;
use crate::keys::Keys;
use crate::support::{TestLab, boot};
use rrecover_lab::{EtcdVersion, Groups, Spec};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output};
use std::time::{Duration, Instant};

/// The hosts of most labs.
pub(crate) const ALL: [&str; 3] = ["node1", "node2", "node3"];

/// A cluster to break and recover.
pub(crate) struct Rehearsal {
    lab: TestLab,
    home: tempfile::TempDir,
    evidence: Evidence,
    /// What else the binary finds in its environment.
    pub(crate) environment: Vec<(&'static str, String)>,
    /// All that it has printed.
    pub(crate) said: RefCell<String>,
}

/// What the binary printed, and its exit code.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Ran {
    /// Runs a command to its end.
    pub(crate) fn of(command: &mut Command) -> Self {
        Self::from_output(&command.output().unwrap())
    }

    fn from_output(output: &Output) -> Self {
        Self {
            code: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }

    /// Fails with everything that was printed when the exit code is another.
    pub(crate) fn exits(self, code: i32) -> Self {
        assert_eq!(self.code, code, "\n--- stdout\n{}\n--- stderr\n{}", self.stdout, self.stderr);
        self
    }

    /// Fails unless one of the outputs says so.
    pub(crate) fn says(self, text: &str) -> Self {
        let said = self.stdout.contains(text) || self.stderr.contains(text);
        assert!(said, "no `{text}` in\n--- stdout\n{}\n--- stderr\n{}", self.stdout, self.stderr);
        self
    }
}

/// A process that is killed when this is dropped.
pub(crate) struct Running(pub(crate) Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// One member as `etcdctl member list` shows it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Listed {
    pub(crate) name: String,
    pub(crate) peer_url: String,
    pub(crate) learner: bool,
}

impl Rehearsal {
    /// Three healthy members with a few keys.
    pub(crate) async fn three(tag: &str, version: EtcdVersion) -> Self {
        Self::with(tag, Spec { etcd_version: version, ..Spec::new("") }).await
    }

    /// A lab of that kind with a few keys.
    pub(crate) async fn with(tag: &str, spec: Spec) -> Self {
        let version = spec.etcd_version.number().replace('.', "");
        let evidence = Evidence::of(&spec);
        let lab = boot(&format!("{tag}-{version}"), spec).await;
        let home = tempfile::tempdir().unwrap();
        let lab = Self { lab, home, evidence, environment: Vec::new(), said: RefCell::default() };
        lab.put_keys().await;
        lab
    }

    /// Writes the keys that [`Self::assert_keys`] expects.
    pub(crate) async fn put_keys(&self) {
        let puts: Vec<String> =
            (0..20).map(|number| format!("put /before/{number:04} value-{number}")).collect();
        // All at once: on a busy machine every command on a host takes seconds.
        self.etcdctl("node1", &format!("txn <<'END'\n\n{}\n\n\nEND", puts.join("\n")))
            .await
            .unwrap();
    }

    /// The directory that the binary keeps its journals under.
    pub(crate) fn state(&self) -> PathBuf {
        self.home.path().join("state")
    }

    /// The binary with arguments, ready to be started.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = rrecover(self.home.path(), arguments);
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        command
    }

    /// Runs the binary without an inventory.
    pub(crate) fn here(&self, arguments: &[&str]) -> Ran {
        let start = Instant::now();
        let ran = Ran::from_output(&self.evidence.run(&mut self.command(arguments), &self.state()));
        let took = start.elapsed().as_secs_f32();
        crate::say(&format!("{took:.1} s: rrecover {}", arguments.join(" ")));
        self.said.borrow_mut().extend([ran.stdout.as_str(), ran.stderr.as_str()]);
        ran
    }

    /// Runs the binary with the lab's inventory.
    pub(crate) fn rrecover(&self, arguments: &[&str]) -> Ran {
        let inventory = self.lab.inventory_path().display().to_string();
        self.here(&[arguments, &["-i", &inventory]].concat())
    }

    /// Takes a backup with these tags, and gives the directory that it was opened into.
    pub(crate) fn back_up(&self, tags: &str, store: &Path) -> PathBuf {
        self.back_up_with(&Keys::new(), tags, store)
    }

    /// The same with these keys.
    pub(crate) fn back_up_with(&self, keys: &Keys, tags: &str, store: &Path) -> PathBuf {
        let place = ["--store", store.to_str().unwrap(), "--cluster", "lab"];
        let file = |name: &str| keys.file(name).display().to_string();
        let (recipient, sign) = (keys.recipient("ours"), file("ours.ssh"));
        let create = ["backup", "create", "--tags", tags, "--recipient", &recipient];
        self.rrecover(&[&create[..], &["--sign-with", &sign], &place].concat()).exits(0);
        let opened = store.join("opened");
        let (signer, identity) = (file("ours.ssh.pub"), file("ours"));
        let fetch = ["backup", "fetch", "--signer", &signer, "--identity", &identity, "--into"];
        self.here(&[&fetch[..], &[opened.to_str().unwrap()], &place].concat()).exits(0);
        opened
    }

    /// `rrecover play recover-control-plane --yes` and more.
    pub(crate) fn recover(&self, more: &[&str]) -> Ran {
        self.rrecover(&[&["play", "recover-control-plane", "--yes"], more].concat())
    }

    /// These hosts are reinstalled, and marked as broken.
    pub(crate) async fn lose(&mut self, hosts: &[&str]) {
        for host in hosts {
            self.lab.replace(host).await.unwrap();
        }
        let broken_etcd = hosts.iter().map(ToString::to_string).collect();
        let groups = Groups { broken_etcd, ..self.lab.groups().clone() };
        self.lab.set_groups(groups).unwrap();
    }

    /// All three hosts are reinstalled after a backup. Gives the variable that names it.
    pub(crate) async fn lose_all_but_a_backup(&mut self) -> String {
        let store = self.home.path().join("store");
        std::fs::create_dir(&store).unwrap();
        let backup = self.back_up("etcd,control-plane,programs", &store);
        self.lose(&ALL).await;
        self.groups(&ALL, &[]);
        format!("backup={}", backup.display())
    }

    /// Writes the groups as an operator would.
    pub(crate) fn groups(&mut self, etcd: &[&str], broken: &[&str]) {
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let groups =
            Groups { etcd: owned(etcd), broken_etcd: owned(broken), ..self.lab.groups().clone() };
        self.lab.set_groups(groups).unwrap();
    }

    /// The member list as the member on `host` shows it.
    pub(crate) async fn members(&self, host: &str) -> Vec<Listed> {
        let text = self.lab.etcdctl(host, "member list -w json").await.unwrap();
        let list: serde_json::Value = serde_json::from_str(&text).unwrap();
        let mut members: Vec<Listed> = list["members"]
            .as_array()
            .unwrap()
            .iter()
            .map(|member| Listed {
                name: member["name"].as_str().unwrap_or_default().to_owned(),
                peer_url: member["peerURLs"][0].as_str().unwrap().to_owned(),
                learner: member["isLearner"].as_bool().unwrap_or(false),
            })
            .collect();
        members.sort();
        members
    }

    /// The same, and no member would begin a cluster of its own if it lost its data.
    pub(crate) async fn assert_cluster(&self, hosts: &[&str]) {
        for (host, env) in hosts.iter().zip(self.assert_members(hosts).await) {
            assert!(env.contains("ETCD_INITIAL_CLUSTER_STATE=existing"), "{host}: {env}");
        }
    }

    /// Fails unless exactly these hosts hold healthy voters, each host's own endpoint says so, and
    /// every `/etc/etcd.env` names exactly that membership. Gives these files.
    pub(crate) async fn assert_members(&self, hosts: &[&str]) -> Vec<String> {
        let members = self.members(hosts[0]).await;
        let mut wanted: Vec<String> = Vec::new();
        for host in hosts {
            let address = &self.lab.host(host).unwrap().address;
            wanted.push(format!("https://{address}:2380"));
        }
        let mut urls: Vec<String> = members.iter().map(|one| one.peer_url.clone()).collect();
        urls.sort();
        wanted.sort();
        assert_eq!(urls, wanted, "{members:?}");
        assert!(members.iter().all(|one| !one.learner && !one.name.is_empty()), "{members:?}");
        let pairs = members.iter().map(|one| format!("{}={}", one.name, one.peer_url));
        let pairs: std::collections::BTreeSet<String> = pairs.collect();
        let mut files = Vec::new();
        for host in hosts {
            let asked = "endpoint health >&2 && systemctl is-enabled etcd >&2 && cat \"$env\"";
            let env = self.lab.etcdctl(host, asked).await.unwrap();
            let line = env.lines().find_map(|line| line.strip_prefix("ETCD_INITIAL_CLUSTER="));
            let named = line.unwrap().split(',').map(str::to_owned).collect();
            assert_eq!(pairs, named, "{host}");
            files.push(env);
        }
        files
    }

    /// Waits until the member on `host` answers a linearizable read.
    pub(crate) async fn wait_for_quorum(&self, host: &str) {
        let start = Instant::now();
        while self.lab.etcdctl(host, "endpoint health").await.is_err() {
            assert!(start.elapsed() < Duration::from_secs(60), "{host}: no quorum");
        }
    }

    /// The cluster's id as the member on `host` says it.
    pub(crate) async fn cluster_id(&self, host: &str) -> String {
        self.header(host, "cluster_id").await
    }

    /// The store's revision as the member on `host` says it.
    pub(crate) async fn revision(&self, host: &str) -> u64 {
        self.header(host, "revision").await.parse().unwrap()
    }

    async fn header(&self, host: &str, field: &str) -> String {
        let text = self.lab.etcdctl(host, "endpoint status -w json").await.unwrap();
        let status: serde_json::Value = serde_json::from_str(&text).unwrap();
        status[0]["Status"]["header"][field].to_string()
    }

    /// Fails unless every key that was written before the fault is there.
    pub(crate) async fn assert_keys(&self, host: &str) {
        let keys = self.lab.keys(host, "/before/").await.unwrap();
        let wanted: BTreeMap<String, String> = (0..20)
            .map(|number| (format!("/before/{number:04}"), format!("value-{number}")))
            .collect();
        assert_eq!(keys, wanted);
    }

    /// Everything on the hosts that run that a recovery could touch: names, sizes, times and
    /// checksums. Of the database, which a running etcd writes by itself, only the name.
    pub(crate) async fn listing(&self, hosts: &[&str]) -> BTreeMap<String, String> {
        const SCRIPT: &str = "for top in /etc /var/lib /usr/local /root /home /tmp /opt /srv; do \
             find $top -xdev \\( -path /var/lib/systemd -o -path '/var/lib/etcd/*' \\) -prune -o \
             -type f -printf '%p %s %T@ %m %u\\n' -exec sha256sum {} + -o -printf '%p %y %m %u\\n'; \
             done | sort; find /var/lib/etcd* | sort | grep -v -e '\\.wal$' -e '\\.tmp$' -e '\\.snap$'; \
             systemctl show etcd -p ActiveState -p UnitFileState -p NRestarts";
        let listings = hosts
            .iter()
            .map(async |host| ((*host).to_owned(), self.lab.exec(host, SCRIPT).await.unwrap()));
        futures_util::future::join_all(listings).await.into_iter().collect()
    }
}

/// The variable that names the snapshot in an opened backup.
pub(crate) fn snapshot_in(backup: &Path) -> String {
    let mut files = std::fs::read_dir(backup).unwrap().map(|file| file.unwrap().path());
    let snapshot = files.find(|file| file.to_string_lossy().ends_with(".etcd.db")).unwrap();
    format!("etcd_snapshot={}", snapshot.display())
}

impl Operator for Rehearsal {
    fn command(&self, arguments: &[&str]) -> Command {
        self.command(arguments)
    }

    fn state(&self) -> PathBuf {
        self.state()
    }

    fn inventory(&self) -> PathBuf {
        self.lab.inventory_path()
    }
}

impl Deref for Rehearsal {
    type Target = TestLab;

    fn deref(&self) -> &TestLab {
        &self.lab
    }
}

impl DerefMut for Rehearsal {
    fn deref_mut(&mut self) -> &mut TestLab {
        &mut self.lab
    }
}
