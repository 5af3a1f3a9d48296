//! Checks each command that may change a cluster, with `etcdctl` and `kubectl` alone.
//!
//! Exit code 0 has to mean that the job is done, that nothing is worse, and that there is one cluster. A refusal must
//! make nothing worse. Whatever the code, an acknowledged write is there afterwards, or the output has named it as lost.

mod look;

pub(crate) use look::Look;

use rrecover_lab::Lab;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// How often the cluster is looked at before a finding counts: a request may time out on a busy machine.
const LOOKS: usize = 3;

/// Remembers the writes that etcd has acknowledged.
#[derive(Debug, Default)]
pub(crate) struct CommandWitness {
    /// The revision of each key.
    writes: BTreeMap<String, u64>,
    written: usize,
}

/// What a command was asked to do.
#[derive(Debug, Default)]
struct Request {
    /// The hosts that have to be voting members afterwards.
    members: Vec<String>,
    api_servers: Vec<String>,
    nodes: Vec<String>,
    /// The hosts that the operator has given up by name.
    named: BTreeSet<String>,
}

/// A command that is under way.
pub(crate) struct Witnessed {
    request: Request,
    before: Look,
}

/// Runs a future on a thread of its own, because the tests call the binary from functions that are not async.
pub(crate) fn wait_for<T: Send>(future: impl Future<Output = T> + Send) -> T {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    std::thread::scope(|scope| scope.spawn(|| runtime().block_on(future)).join().unwrap())
}

/// Returns the hosts of an INI inventory's group.
pub(crate) fn group(inventory: &str, name: &str) -> Vec<String> {
    let heading = format!("[{name}]");
    let lines = inventory.lines().skip_while(|line| line.trim() != heading).skip(1);
    let hosts = lines
        .take_while(|line| !line.starts_with('['))
        .filter_map(|it| it.split_whitespace().next());
    hosts.filter(|it| !it.starts_with('#')).map(str::to_owned).collect()
}

impl Request {
    fn of(arguments: &[&str], home: &Path) -> Self {
        let after = |flag: &str| arguments.iter().skip_while(|it| **it != flag).nth(1).copied();
        let inventory = after("-i").map(|path| home.join(path)).into_iter();
        let mut files = inventory.flat_map(|path| [path.join("inventory.ini"), path]);
        let inventory = files.find_map(|path| std::fs::read_to_string(path).ok());
        let group = |name| group(inventory.as_deref().unwrap_or_default(), name);
        let options = arguments
            .iter()
            .map(|it| it.trim_start_matches("-e"))
            .filter_map(|it| it.strip_prefix("node=").or(it.strip_prefix("rr_fence_confirmed=")));
        let mut named: BTreeSet<_> =
            options.flat_map(|it| it.split(',')).map(str::to_owned).collect();
        named.extend([group("broken_etcd"), group("broken_kube_control_plane")].concat());
        let due = |groups: &[&'static str], playbooks: &[&str]| {
            let is_limited = |host: &String| {
                after("--limit").is_some_and(|all| all.split(',').all(|it| it != host))
            };
            let hosts = groups
                .iter()
                .flat_map(|it| group(it))
                .filter(|it| !named.contains(it) && !is_limited(it));
            hosts.filter(|_| after("play").is_some_and(|it| playbooks.contains(&it))).collect()
        };
        let (recover, bootstrap) = ("recover-control-plane", "bootstrap-from-backup");
        Self {
            members: due(&["etcd", "server"], &[recover, bootstrap, "grow-etcd"]),
            api_servers: due(
                &["kube_control_plane", "server"],
                &[recover, bootstrap, "add-control-plane"],
            ),
            nodes: due(&["kube_node"], &["scale"]),
            named,
        }
    }
}

impl CommandWitness {
    /// Looks at the cluster and writes to it, if the command may change it. `home` is where the command runs.
    pub(crate) async fn before(
        &mut self,
        lab: &Lab,
        arguments: &[&str],
        home: &Path,
    ) -> Option<Witnessed> {
        let is_preview = arguments.iter().any(|it| ["--check", "-C", "--help"].contains(it));
        (["play", "resume", "undo"].contains(arguments.first()?) && !is_preview).then_some(())?;
        let before = Look::at(lab).await;
        // What the test itself has destroyed is not the command's loss.
        if !before.members.is_empty() {
            self.writes.retain(|key, _| before.members.values().any(|it| it.keys.contains(key)));
        }
        self.write(lab, &before).await;
        Some(Witnessed { request: Request::of(arguments, home), before })
    }

    /// Writes a key through each member that serves.
    pub(crate) async fn write(&mut self, lab: &Lab, look: &Look) {
        for host in look.members.keys() {
            self.written += 1;
            let key = format!("/witness/{}", self.written);
            self.writes.extend(look::put(lab, host, &key).await.map(|revision| (key, revision)));
        }
    }

    /// Returns how a command's exit code and output disagree with the cluster. A command that was killed has no code.
    pub(crate) async fn after(
        &mut self,
        lab: &Lab,
        command: &Witnessed,
        code: Option<i32>,
        said: &str,
    ) -> Vec<String> {
        let kept = announced(said, &command.before);
        let mut findings = Vec::new();
        for _ in 0..LOOKS {
            let after = Look::at(lab).await;
            findings = command.disagreements(&after, code, said);
            let is_there = |key: &String| after.members.values().any(|it| it.keys.contains(key));
            // A refusal leaves the data as it is, and the plan of a killed run may yet be carried out.
            if code != Some(3) {
                self.writes.retain(|key, revision| *revision <= kept || is_there(key));
            }
            let lost = self.writes.keys().filter(|key| !after.members.is_empty() && !is_there(key));
            findings
                .extend(lost.map(|key| format!("{key} was acknowledged, and is lost unannounced")));
            if findings.is_empty() {
                break;
            }
        }
        findings
    }
}

/// Returns the revision after which the output says that writes may be lost.
fn announced(said: &str, before: &Look) -> u64 {
    // What only a member that did not serve has, says nothing about the writes of those that did.
    let is_of_others = |loss: &&str| {
        let serving = &before.members;
        loss.starts_with("writes that only the data on")
            && !serving.is_empty()
            && serving.keys().all(|host| !loss.contains(host))
    };
    let losses = said.lines().filter_map(|line| line.trim().strip_prefix("data loss: "));
    let revision = |loss: &str| {
        let digits = loss.split_once("after revision ")?.1.split(|it: char| !it.is_ascii_digit());
        digits.take(1).find_map(|it| it.parse().ok())
    };
    losses
        .filter(|it| !it.starts_with("none") && !is_of_others(it))
        .map(|it| revision(it).unwrap_or(0))
        .min()
        .unwrap_or(u64::MAX)
}

impl Witnessed {
    fn disagreements(&self, after: &Look, code: Option<i32>, said: &str) -> Vec<String> {
        // The undo of a repair or a salvage is a request for the fault.
        let is_asked_for =
            said.contains("its fault returns") || said.contains("damaged files back");
        let worse = if is_asked_for { Vec::new() } else { self.worse(after) };
        let clusters = |look: &Look| BTreeSet::from_iter(self.clusters(look)).len();
        let split = (clusters(after) > 1).then(|| "more than one cluster serves".to_owned());
        match code {
            Some(0) => [worse, self.left_out(after), Vec::from_iter(split)].concat(),
            Some(3) => worse,
            Some(6) if worse.is_empty() && said.contains("before the run, ") => {
                vec!["the run says that something is worse, and nothing is".to_owned()]
            }
            _ => Vec::from_iter(split.filter(|_| clusters(&self.before) < 2)),
        }
    }

    /// Returns what identifies the cluster of each member. One that was reset keeps its ID, but not its peers' keys.
    fn clusters<'l>(
        &self,
        look: &'l Look,
    ) -> impl Iterator<Item = (u64, &'l BTreeSet<String>, Option<&'l String>)> {
        let members = look.members.iter().filter(|(host, _)| !self.request.named.contains(*host));
        let uid = |host| look.api_servers.get(host).or(look.api_servers.values().next());
        members.map(move |(host, it)| (it.cluster, &it.keys, uid(host)))
    }

    fn worse(&self, after: &Look) -> Vec<String> {
        let parts = |look: &Look| {
            let all = [
                ("member", Vec::from_iter(look.members.keys())),
                ("API server", Vec::from_iter(look.api_servers.keys())),
                ("administrator's endpoint", Vec::from_iter(&look.clients)),
                ("node", Vec::from_iter(&look.nodes)),
            ];
            let of_hosts = all
                .into_iter()
                .flat_map(|(part, hosts)| hosts.into_iter().map(move |it| (part, it)));
            let stays = of_hosts.filter(|(_, host)| !self.request.named.contains(*host));
            stays
                .map(|(part, host)| format!("the {part} of {host} no longer works"))
                .collect::<BTreeSet<_>>()
        };
        parts(&self.before).difference(&parts(after)).cloned().collect()
    }

    fn left_out(&self, after: &Look) -> Vec<String> {
        let Request { members, api_servers, nodes, .. } = &self.request;
        let members =
            members.iter().filter(|it| !after.members.contains_key(*it)).map(|it| (it, "member"));
        // An API server on another port, or without an administrator's kubeconfig, cannot be asked.
        let is_asked =
            |host: &&String| !after.api_servers.is_empty() && !after.clients.contains(*host);
        let api_servers =
            api_servers.iter().filter(|it| is_asked(it) && !after.api_servers.contains_key(*it));
        let nodes =
            nodes.iter().filter(|it| !after.api_servers.is_empty() && !after.nodes.contains(*it));
        let all = members
            .chain(api_servers.map(|it| (it, "API server")))
            .chain(nodes.map(|it| (it, "node")));
        all.map(|(host, role)| format!("{host} has no working {role}")).collect()
    }
}

#[test]
fn a_loss_is_announced_from_its_revision_or_as_a_whole() {
    let losses = [
        "none expected",
        "writes after revision 12 of node1, if any",
        "the objects on the lost pages",
        "writes that only the data on node1 has, if any",
        "writes that only the data on node2 has, if any",
    ];
    let member = look::Member { cluster: 1, keys: BTreeSet::new() };
    let before = Look { members: [("node1".to_owned(), member)].into(), ..Look::default() };
    let kept = losses.map(|it| announced(&format!("  data loss: {it}\n"), &before));
    assert_eq!(kept, [u64::MAX, 12, 0, 0, u64::MAX]);
}

#[test]
fn exit_code_0_disagrees_with_a_silent_node_and_a_missing_member() {
    let nodes = |names: &[&str]| Look {
        nodes: names.iter().map(|it| (*it).to_owned()).collect(),
        ..Look::default()
    };
    let request =
        Request { members: vec!["a".into()], named: ["c".to_owned()].into(), ..Request::default() };
    let command = Witnessed { request, before: nodes(&["a", "b", "c"]) };
    let expected = ["the node of b no longer works", "a has no working member"];
    assert_eq!(command.disagreements(&nodes(&["a"]), Some(0), ""), expected);
    assert!(
        command.disagreements(&nodes(&["a"]), Some(6), "b worked before the run, but").is_empty()
    );
}
