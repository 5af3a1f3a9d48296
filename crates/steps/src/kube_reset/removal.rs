//! Says how each of a node's remains is removed, in words and as a command.

use rrecover_base::{quote, quote_printed};
use rrecover_clients::kubectl::quoted;
use rrecover_probe::parts::{OWN_RULES, PINNED_LINKS, Remain};
use rrecover_state::kube::adapt::file_name;

/// How many containers are removed at the same time.
const AT_ONCE: usize = 8;
/// Nothing is known about what would start such a kubelet again.
const BY_HAND: &str = "a kubelet outside kubelet.service that must be stopped by hand";

/// Returns the calls for `reset.sh` that remove these remains.
pub(super) fn commands(remains: &[Remain]) -> String {
    let (mut commands, mut processes) = (String::new(), String::new());
    for (at, remain) in remains.iter().enumerate() {
        let command = removal(remain).1;
        let (calls, end) = match remain {
            Remain::Process(..) => (&mut processes, " "),
            Remain::Container { .. } if (at + 1) % AT_ONCE == 0 => (&mut commands, " & wait\n"),
            Remain::Container { .. } => (&mut commands, " &\n"),
            _ => (&mut commands, "\n"),
        };
        calls.extend([&command, end]);
    }
    format!("{commands}wait; stop_processes in_pods {processes}")
}

/// Describes the removal of each, after "would" or "could not".
pub(super) fn texts(remains: &[Remain]) -> Vec<String> {
    remains.iter().map(|it| removal(it).0).collect()
}

/// Returns the description and the command. For a process, that is only its ID: they are stopped together.
fn removal(remain: &Remain) -> (String, String) {
    let systemctl = |verb| format!(r#"timeout "$limit" systemctl {verb} kubelet.service"#);
    let remove = |path| format!("rm -rf --one-file-system -- {}", quote(path));
    match remain {
        Remain::RunningKubelet => ("stop the kubelet".into(), systemctl("stop")),
        Remain::EnabledKubelet => ("disable the kubelet".into(), systemctl("disable --quiet")),
        Remain::OtherKubelet(pid) => (format!("stop process {pid}, {BY_HAND}"), String::new()),
        Remain::Container { client, socket, id } => (
            format!("remove {id:.13} ({client})"),
            remove_container(client, &quote(socket), &quote(id)),
        ),
        Remain::Process(pid, name) => (format!("kill process {pid} ({name})"), pid.to_string()),
        Remain::Mount(path) => {
            (format!("unmount {path}"), format!("timeout -k 5 20 umount {}", quote_printed(path)))
        }
        Remain::State { path, has_mounts: false } => (format!("remove {path}"), remove(path)),
        Remain::State { path, has_mounts: true } => (
            format!("remove {path}"),
            format!(
                "echo {} was not deleted: the directory contains mount points >&2",
                quote(path)
            ),
        ),
        Remain::Interface(name) => {
            // Deleting the other end may already have removed it.
            let command = format!(
                "[ ! -e /sys/class/net/{0} ] || timeout 20 ip link delete {0}",
                quote(name)
            );
            (format!("delete the interface {name}"), command)
        }
        Remain::Tunnel => (
            "take down the interface tunl0".into(),
            "timeout 20 ip address flush dev tunl0; timeout 20 ip link set tunl0 down".into(),
        ),
        Remain::Namespace(path) => (
            format!("delete the network namespace {}", file_name(path)),
            format!("timeout 20 umount {0}; rm -f -- {0}", quote(path)),
        ),
        Remain::Filter(words) => (
            format!("delete Cilium's filter on {}", words.join(" ")),
            format!("timeout 20 tc filter delete dev {} bpf", quoted(words)),
        ),
        Remain::Links => {
            (format!("detach Cilium's programs in {PINNED_LINKS}"), remove(PINNED_LINKS))
        }
        Remain::Maps(paths) => {
            ("remove Cilium's maps".into(), format!("rm -f -- {}", quoted(paths)))
        }
        Remain::Rules(tool, count) => (
            format!("remove {count} Kubernetes lines from {tool}"),
            format!("remove_rules {tool} {}", quote(OWN_RULES)),
        ),
        Remain::Table(family) => (
            format!("delete the nftables table {family} kube-proxy"),
            format!("timeout 20 nft delete table {family} kube-proxy"),
        ),
        Remain::Files { path, stays } => {
            let ends = if *stays { &["/*", "/.[!.]*", "/..?*"][..] } else { &[""] };
            let paths = Vec::from_iter(ends.iter().map(|end| quote(path) + end));
            (format!("move {path} aside"), format!("move {}", paths.join(" ")))
        }
    }
}

fn remove_container(client: &str, socket: &str, id: &str) -> String {
    match client {
        "crictl" => format!("remove_pod {socket} {id}"),
        "ctr" => format!(
            "{{ timeout 30 ctr -n k8s.io tasks rm --force {id} 2>&1; timeout 30 ctr -n k8s.io containers rm {id}; }}"
        ),
        "nerdctl" => format!("timeout 60 nerdctl -n k8s.io rm --force {id}"),
        _ => format!("timeout 60 docker rm --force {id}"),
    }
}
