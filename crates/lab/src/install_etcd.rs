//! Installs and starts etcd on a host, by default exactly as Kubespray's `host` deployment does.

use super::container::{container, script};
use super::kube::rke2;
use super::process::Process;
use super::server::Server;
use super::state::Host;
use super::{Flavour, KubernetesRelease, LabError, Spec};
use std::path::Path;
use std::time::Duration;

const UNIT: &str = include_str!("scripts/etcd.service");
const INSTALL: &str = include_str!("scripts/install-member.sh");
const IN_DOCKER: &str = include_str!("scripts/etcd-in-docker.sh");
const OPENSHIFT4: &str = include_str!("scripts/openshift4.sh");
const RKE1: &str = include_str!("scripts/rke1/stand-in.sh");
const K0S: &str = include_str!("scripts/k0s.sh");
const K3S: &str = include_str!("scripts/k3s.sh");
const MICROSHIFT: &str = include_str!("scripts/microshift.sh");
const OPENSHIFT3: &str = include_str!("scripts/openshift3.sh");
/// A first election takes up to two election timeouts of 5 s each.
const START: Duration = Duration::from_secs(90);

/// An etcd as Kubespray lays it out: its files are named after its unit.
struct Etcd {
    unit: &'static str,
    client_port: u16,
    peer_port: u16,
    /// What stands behind the names of its members.
    suffix: &'static str,
    token: &'static str,
}

const MAIN: Etcd =
    Etcd { unit: "etcd", client_port: 2379, peer_port: 2380, suffix: "", token: "k8s_etcd" };
/// The second one, for Kubernetes' events.
const EVENTS: Etcd = Etcd {
    unit: "etcd-events",
    client_port: 2383,
    peer_port: 2382,
    suffix: "-events",
    token: "k8s_events_etcd",
};

/// Those that a lab's members have.
fn all(spec: &Spec) -> &'static [Etcd] {
    if spec.events { &[MAIN, EVENTS] } else { &[MAIN] }
}

/// Where API servers find the members of the second one; empty where there is none.
pub(super) fn events_servers(spec: &Spec, hosts: &[Host]) -> String {
    if !spec.events {
        return String::new();
    }
    let members = hosts.iter().filter(|host| host.member);
    let urls = members.map(|host| format!("https://{}:{}", host.in_url(), EVENTS.client_port));
    format!("/events#{}", urls.collect::<Vec<_>>().join(";"))
}

/// Puts programs, certificates, configuration and unit on a host.
pub(super) async fn install(
    spec: &Spec,
    host: &Host,
    members: &[Host],
    programs: &Path,
    pki: &Path,
) -> Result<(), LabError> {
    let lab = spec.name.as_str();
    script(lab, &host.name, "mkdir -p /etc/ssl/etcd/ssl").output().await?;
    for (from, to) in [(programs, "/usr/local/bin"), (pki, "/etc/ssl/etcd/ssl")] {
        let to = format!("{}:{to}", container(lab, &host.name));
        Process::docker().arg("cp").arg(from.join(".")).arg(to).output().await?;
    }
    let mut input = "set -eu\n".to_owned();
    for etcd in all(spec) {
        let unit = etcd.unit;
        input += &format!(
            "cat >/etc/{unit}.env <<'END'\n{}END\n\
             cat >/etc/systemd/system/{unit}.service <<'END'\n{}END\n",
            environment(etcd, host, members),
            UNIT.replace("/etc/etcd.env", &format!("/etc/{unit}.env"))
        );
    }
    input += &format!("units='{}' member='{}'\n{INSTALL}", units(spec), host.member_name());
    if let Some(server) = Server::of(spec) {
        server.install(lab, &host.name).await?;
    }
    match spec.flavour {
        Flavour::Kubespray | Flavour::Kubeadm | Flavour::Packaged => {}
        Flavour::Docker => {
            super::install_docker::install(lab, host).await?;
            input += IN_DOCKER;
        }
        Flavour::Okd3 => {
            let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
            input += &format!("masters='{}'\n{OPENSHIFT3}", names.join(" "));
        }
        Flavour::Openshift4 => input += OPENSHIFT4,
        Flavour::Rke1 => {
            super::install_docker::install(lab, host).await?;
            input += RKE1;
        }
        Flavour::Rke2 => {
            rke2::copy(lab, &host.name).await?;
            input += rke2::INSTALL;
        }
        Flavour::K3s => input += K3S,
        Flavour::Microshift => input += MICROSHIFT,
        Flavour::K0s => {
            let kubernetes = super::kube::programs_of(KubernetesRelease::V1_36).await?;
            let to = format!("{}:/usr/local/bin/", container(lab, &host.name));
            let program = kubernetes.join("kube-apiserver");
            Process::docker().arg("cp").arg(program).arg(to).output().await?;
            input += K0S;
        }
    }
    let install = ["exec", "--interactive", &container(lab, &host.name), "sh", "-s"];
    Process::docker().args(install).input(input).output().await.map(drop)
}

/// Puts what an API server asks etcd with on a host that is no member.
pub(super) async fn install_client(lab: &str, host: &Host, pki: &Path) -> Result<(), LabError> {
    script(lab, &host.name, "mkdir -p /etc/ssl/etcd/ssl").output().await?;
    let own = [format!("node-{}.pem", host.name), format!("node-{}-key.pem", host.name)];
    for file in own.iter().map(String::as_str).chain(["ca.pem"]) {
        let to = format!("{}:/etc/ssl/etcd/ssl/", container(lab, &host.name));
        Process::docker().arg("cp").arg(pki.join(file)).arg(to).output().await?;
    }
    let protect = "chown -R root:root /etc/ssl/etcd && chmod 0700 /etc/ssl/etcd /etc/ssl/etcd/ssl";
    script(lab, &host.name, protect).output().await.map(drop)
}

/// Gives a controller of k0s what it joins the first one with.
async fn invite(lab: &str, host: &Host) -> Result<(), LabError> {
    let create = "k0s token create --role controller --expiry 1h --wait";
    let token = script(lab, "node1", create).deadline(START).output().await?;
    let write = ["exec", "--interactive", &container(lab, &host.name), "tee", "/etc/k0s/k0stoken"];
    Process::docker().args(write).input(token).output().await.map(drop)
}

/// Starts etcd. With `Type=notify` this ends when the member serves, so members start together.
pub(super) async fn start(spec: &Spec, host: &Host) -> Result<(), LabError> {
    if spec.flavour == Flavour::K0s && host.name != "node1" {
        invite(&spec.name, host).await?;
    }
    let start = match spec.flavour {
        Flavour::Openshift4 => "systemctl start lab-pods".to_owned(),
        Flavour::Rke1 => "docker start etcd".to_owned(),
        // The others end and start again until they can join the first one.
        Flavour::Rke2 => "systemctl start --no-block rke2-server".to_owned(),
        Flavour::K3s => "systemctl start --no-block k3s".to_owned(),
        Flavour::Microshift => "systemctl start microshift".to_owned(),
        Flavour::K0s => "systemctl start k0scontroller".to_owned(),
        _ => format!("systemctl start {}", units(spec)),
    };
    let start = format!(
        "{start} && exit
         journalctl --unit 'etcd*' --lines 5 --output cat --no-pager >&2; exit 1"
    );
    script(&spec.name, &host.name, &start).deadline(START).output().await.map(drop)
}

fn units(spec: &Spec) -> String {
    all(spec).iter().map(|etcd| etcd.unit).collect::<Vec<_>>().join(" ")
}

/// The environment file of a first member, with Kubespray's values.
fn environment(etcd: &Etcd, host: &Host, members: &[Host]) -> String {
    let Etcd { unit, client_port, peer_port, suffix, token } = etcd;
    let address = host.in_url();
    let cluster = members
        .iter()
        .map(|member| {
            format!("{}{suffix}=https://{}:{peer_port}", member.member_name(), member.in_url())
        })
        .collect::<Vec<_>>()
        .join(",");
    let name = host.member_name();
    let certificates = "/etc/ssl/etcd/ssl";
    let host = &host.name;
    format!(
        "# Environment file of etcd\n\
         ETCD_DATA_DIR=/var/lib/{unit}\n\
         ETCD_ADVERTISE_CLIENT_URLS=https://{address}:{client_port}\n\
         ETCD_INITIAL_ADVERTISE_PEER_URLS=https://{address}:{peer_port}\n\
         ETCD_INITIAL_CLUSTER_STATE=new\n\
         ETCD_METRICS=basic\n\
         ETCD_LISTEN_CLIENT_URLS=https://{address}:{client_port},https://127.0.0.1:{client_port}\n\
         ETCD_ELECTION_TIMEOUT=5000\n\
         ETCD_HEARTBEAT_INTERVAL=250\n\
         ETCD_INITIAL_CLUSTER_TOKEN={token}\n\
         ETCD_LISTEN_PEER_URLS=https://{address}:{peer_port}\n\
         ETCD_NAME={name}{suffix}\n\
         ETCD_PROXY=off\n\
         ETCD_INITIAL_CLUSTER={cluster}\n\
         ETCD_AUTO_COMPACTION_RETENTION=8\n\
         ETCD_SNAPSHOT_COUNT=100000\n\
         ETCD_QUOTA_BACKEND_BYTES=2147483648\n\
         ETCD_MAX_REQUEST_BYTES=1572864\n\
         ETCD_LOG_LEVEL=info\n\
         ETCD_MAX_SNAPSHOTS=5\n\
         ETCD_MAX_WALS=5\n\
         # TLS settings\n\
         ETCD_TRUSTED_CA_FILE={certificates}/ca.pem\n\
         ETCD_CERT_FILE={certificates}/member-{host}.pem\n\
         ETCD_KEY_FILE={certificates}/member-{host}-key.pem\n\
         ETCD_CLIENT_CERT_AUTH=true\n\
         ETCD_PEER_TRUSTED_CA_FILE={certificates}/ca.pem\n\
         ETCD_PEER_CERT_FILE={certificates}/member-{host}.pem\n\
         ETCD_PEER_KEY_FILE={certificates}/member-{host}-key.pem\n\
         ETCD_PEER_CLIENT_CERT_AUTH=True\n\
         # CLI settings\n\
         ETCDCTL_ENDPOINTS=https://127.0.0.1:{client_port}\n\
         ETCDCTL_CACERT={certificates}/ca.pem\n\
         ETCDCTL_KEY={certificates}/admin-{host}-key.pem\n\
         ETCDCTL_CERT={certificates}/admin-{host}.pem\n"
    )
}

/// What a script begins with to call `etcdctl` on a member: Kubespray's CLI settings, and
/// deadlines. These outlast the 15 s that a member gives a request: a busy machine needs them.
pub(super) const ETCDCTL: &str = "env=/etc/etcd.env; [ -e $env ] || env=/etc/etcd/etcd.conf
set -a; . $env; set +a; export ETCDCTL_API=3
etcdctl() { command etcdctl --dial-timeout=20s --command-timeout=20s \"$@\"; }
";
