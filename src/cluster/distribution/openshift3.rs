//! OKD and OpenShift 3, which openshift-ansible installs.
//!
//! systemd runs etcd up to 3.9, and on hosts of etcd alone. On masters of 3.10 and later it is a static pod with the same
//! files. The CA is on the first host of etcd; openshift-ansible makes a new one where it finds none there, so
//! each member gets it.

use super::Distribution;

pub(super) const OPENSHIFT3: Distribution = Distribution {
    name: "okd3",
    // The settings alone come with a package of some distributions.
    mark: "/etc/etcd/peer.crt",
    env_file: "/etc/etcd/etcd.conf",
    server: "",
    settings: "",
    guide: "give the inventory that openshift-ansible has, with its group `OSEv3`",
    group: "OSEv3",
    members: "etcd",
    nodes: ["masters", "nodes"],
    variables: r#"{
        "bin_dir": "/usr/bin",
        "kube_config_dir": "/etc/origin",
        "kube_manifest_dir": "/etc/origin/node/pods",
        "kube_cert_dir": "/etc/origin/node",
        "kube_apiserver_port": "{{ openshift_master_api_port | default(8443) }}",
        "etcd_deployment_type": "host",
        "etcd_env_file": "/etc/etcd/etcd.conf",
        "etcd_cert_dir": "/etc/etcd",
        "etcd_certificates": ["server", "peer"],
        "etcd_ca_files": ["ca/ca.key", "ca/ca.crt", "ca/openssl.cnf", "ca/serial", "ca/index.txt"],
        "etcd_member_name": "{{ inventory_hostname }}",
        "etcd_initial_cluster_state": "new",
        "etcd_initial_cluster_token": "etcd-cluster-1",
        "certificates_duration": 1825
    }"#,
};
