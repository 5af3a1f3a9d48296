//! Supports OKD and OpenShift 3, which openshift-ansible installs.
//!
//! systemd runs etcd up to 3.9, and on dedicated etcd hosts. On masters since 3.10, etcd is a static pod with the
//! same files. openshift-ansible creates a new CA if the first etcd host has none, so each member gets a copy of the
//! existing CA.

use super::conventions::Conventions;
use super::strategy::{Advice, Manager, Strategy, Topic};

pub(super) const CONVENTIONS: Conventions = Conventions {
    name: "okd3",
    guide: "use the inventory of openshift-ansible, with its group `OSEv3`",
    title: "OpenShift",
    group: Some("OSEv3"),
    node_groups: Some(["masters", "nodes"]),
    variables: &[
        ("bin_dir", "/usr/bin"),
        ("kube_config_dir", "/etc/origin"),
        ("kube_manifest_dir", "/etc/origin/node/pods"),
        ("kube_cert_dir", "/etc/origin/node"),
        ("kube_apiserver_port", "{{ openshift_master_api_port | default(8443) }}"),
        ("etcd_deployment_type", "host"),
        ("etcd_env_file", "/etc/etcd/etcd.conf"),
        ("etcd_cert_dir", "/etc/etcd"),
        ("etcd_certificates", "{{ ['server', 'peer'] }}"),
        (
            "etcd_ca_files",
            "{{ ['ca/ca.key', 'ca/ca.crt', 'ca/openssl.cnf', 'ca/serial', 'ca/index.txt'] }}",
        ),
        ("etcd_member_name", "{{ inventory_hostname }}"),
        ("etcd_initial_cluster_state", "new"),
        ("etcd_initial_cluster_token", "etcd-cluster-1"),
        ("certificates_duration", "{{ 1825 }}"),
    ],
    // Some operating systems' etcd packages have `etcd.conf`, too.
    mark: Some("/etc/etcd/peer.crt"),
    env_file: Some("/etc/etcd/etcd.conf"),
    certificates: &["/etc/origin/", "/etc/etcd/"],
    read_at_start: &[(
        "openshift",
        &["/master/master.server.crt", "/master/openshift-master.kubeconfig"],
    )],
    // Each service has one name in OpenShift and another in OKD.
    read_by: &[
        ("/etc/origin/master", "atomic-openshift-master-api"),
        ("/etc/origin/master", "atomic-openshift-master-controllers"),
        ("/etc/origin/master", "origin-master-api"),
        ("/etc/origin/master", "origin-master-controllers"),
        ("/etc/origin/node", "atomic-openshift-node"),
        ("/etc/origin/node", "origin-node"),
    ],
    sysconfig: &["atomic-openshift-", "origin-", "flanneld"],
    kubelet_units: &["origin-node", "atomic-openshift-node"],
    ..Conventions::DEFAULT
};

pub(super) const STRATEGY: Strategy = Strategy {
    manager: Manager::Rrecover,
    installs_nodes: true,
    needs_restore_tool: true,
    unsupported: |_| None,
    advice,
};

fn advice(topic: Topic<'_>) -> Option<Advice> {
    Some(match topic {
        // A member that then loses its data could form another cluster with these values.
        Topic::MissingVariables { lines } => Advice::new(format!(
            "put {lines} under `[OSEv3:vars]` in the inventory: without that, the next run of openshift-ansible changes \
             etcd's configuration and restarts all members at once"
        )),
        Topic::InterruptedRestore => Advice::new(
            "an interrupted restore may not have restored the etcd v2 data, where Flannel keeps \
             its network; if the v2 data is missing: `rrecover play restore-etcd-v2 -e backup=DIRECTORY`",
        ),
        Topic::LostCaKey { certificate } => {
            let playbook = if certificate.contains("etcd") {
                "openshift-etcd/redeploy-ca.yml"
            } else {
                "openshift-master/redeploy-openshift-ca.yml"
            };
            Advice {
                what: "or have openshift-ansible create a new CA and reissue the certificates"
                    .to_owned(),
                command: format!("ansible-playbook -i INVENTORY playbooks/{playbook}"),
            }
        }
        Topic::NotProbed => Advice::new("OpenShift's masters and nodes; `oc get nodes` shows them"),
        _ => return None,
    })
}
