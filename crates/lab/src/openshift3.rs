//! Sets up OKD 3 masters and nodes with a real API server, and the load balancer in front of them.

use super::container::{container, script};
use super::process::Process;
use super::state::{Host, Role};
use super::{Lab, LabError, Spec, kube};
use std::path::Path;
use std::time::Duration;

const NODE: &str = include_str!("scripts/openshift3-node.sh");
/// An API server takes a minute to make its first objects, on a busy machine.
const READY: Duration = Duration::from_secs(400);

/// Makes of a host what it is to be. etcd and the master's settings are there already. `pki` has the lab's CA.
pub(super) async fn install(
    spec: &Spec,
    host: &Host,
    hosts: &[Host],
    artefacts: &kube::Artefacts,
    pki: &Path,
) -> Result<(), LabError> {
    let name = container(&spec.name, &host.name);
    match host.role {
        Role::Balancer => {
            kube::install_balancer(&spec.name, host, &configuration(hosts), artefacts).await
        }
        Role::ControlPlane | Role::Worker => {
            let program = kube::programs_of(spec.kubernetes_release).await?.join("kubectl");
            for file in [program, pki.join("ca.pem"), pki.join("ca-key.pem")] {
                let copy = Process::docker().arg("cp").arg(file).arg(format!("{name}:/root/"));
                copy.output().await?;
            }
            let masters: Vec<&str> = masters(hosts).map(|master| master.name.as_str()).collect();
            let balancer = hosts.iter().find(|host| host.role == Role::Balancer);
            let server = balancer.map_or(masters[0], |host| host.name.as_str());
            let input = format!("set -eu\nmasters='{}' server={server}\n{NODE}", masters.join(" "));
            let write = Process::docker().args(["exec", "--interactive", &name, "sh", "-s"]);
            write.input(input).output().await.map(drop)
        }
        Role::Bastion | Role::Member | Role::Spare => Ok(()),
    }
}

/// Waits until every node is known.
pub(super) async fn wait(lab: &Lab) -> Result<(), LabError> {
    let nodes: Vec<&Host> = lab.hosts().iter().filter(|host| host.role.is_node()).collect();
    let known = format!(
        "export KUBECONFIG=/etc/origin/master/admin.kubeconfig
         until [ \"$(kubectl get nodes 2>/dev/null | grep -c ' Ready ')\" = {} ]; do sleep 1; done",
        nodes.len()
    );
    script(lab.name(), &nodes[0].name, &known).deadline(READY).output().await.map(drop)
}

fn masters(hosts: &[Host]) -> impl Iterator<Item = &Host> {
    hosts.iter().filter(|host| host.role == Role::ControlPlane)
}

/// `/etc/haproxy/haproxy.cfg` as openshift-ansible writes it, with the lines that operators add for routers.
fn configuration(hosts: &[Host]) -> String {
    let servers = |hosts: &mut dyn Iterator<Item = &Host>, port: u16| -> String {
        hosts
            .map(|host| format!("    server      {} {}:{port} check\n", host.name, host.in_url()))
            .collect::<Vec<_>>()
            .concat()
    };
    let mut workers = hosts.iter().filter(|host| host.role == Role::Worker);
    format!(
        "global\n    user haproxy\n    group haproxy\n\n\
         defaults\n    mode tcp\n    timeout connect 10s\n    timeout client 300s\n    timeout server 300s\n    \
           timeout check 10s\n\n\
         frontend  atomic-openshift-api\n    bind *:8443\n    default_backend atomic-openshift-api\n\n\
         backend atomic-openshift-api\n    balance source\n{}\n\
         backend router80\n    balance source\n{}",
        servers(&mut masters(hosts), 8443),
        servers(&mut workers, 80)
    )
}
