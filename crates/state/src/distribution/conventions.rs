//! Describes a distribution's paths, units, inventory groups and variables.

use super::deployment::Deployment;
use crate::groups::ETCD;

/// Where a distribution differs from Kubespray and kubeadm, whose paths and groups are the defaults.
#[derive(Debug)]
pub struct Conventions {
    /// Its name in messages.
    pub name: &'static str,
    /// What to do where its hosts are recognized, but the inventory is not its own.
    pub guide: &'static str,
    /// The product's name.
    pub title: &'static str,

    /// A group that only its inventories have.
    pub group: Option<&'static str>,
    /// The group of its etcd hosts.
    pub etcd_group: &'static str,
    /// The groups of its control planes and its workers, if only their files are managed here.
    pub node_groups: Option<[&'static str; 2]>,
    /// Whether each of its hosts is a cluster of its own.
    pub single_host: bool,
    /// The variables that its inventories get where they do not set them. Values are templates.
    pub variables: &'static [(&'static str, &'static str)],

    /// A file or directory that only its hosts have.
    pub mark: Option<&'static str>,
    /// How it runs etcd, unless that is in a way that the defaults have, too.
    pub deployment: Option<Deployment>,
    /// The service that runs etcd itself.
    pub server: Option<Server>,
    /// etcd's configuration file; without one, etcd is found by its process.
    pub env_file: Option<&'static str>,
    /// The prefixes of the paths of certificates that it issues, and that are reissued unchanged.
    pub certificates: &'static [&'static str],
    /// Its control plane's processes, each with the suffixes of the certificates that it reads only when it starts.
    pub(crate) read_at_start: &'static [(&'static str, &'static [&'static str])],
    /// Its paths, each with a service that has to restart when a file there is restored.
    pub read_by: &'static [(&'static str, &'static str)],
    /// The prefixes of its services whose files in `/etc/sysconfig` are named after them.
    pub sysconfig: &'static [&'static str],
    /// Its other names for the kubelet's unit.
    pub kubelet_units: &'static [&'static str],
    /// The users that request certificates for its new nodes.
    pub bootstrappers: &'static [&'static str],
    /// Whether a script of its own restores a snapshot, in place of etcd's tools.
    pub restores_snapshots: bool,
    /// Whether a script of its own supports a salvage with holes.
    pub is_salvageable: bool,
}

/// A service that runs the whole control plane, with its datastore.
#[derive(Debug)]
pub struct Server {
    /// Its systemd unit.
    pub unit: &'static str,
    /// The command that the unit starts, without options.
    pub command: &'static str,
    /// The inventory's group of the nodes that are not servers.
    pub agents: &'static str,
    /// Lower-case parts of the errors that only this server has, each with the advice. `WHO` stands for the hosts.
    pub errors: &'static [(&'static str, &'static str)],
}

impl Conventions {
    /// No difference from the defaults.
    pub(super) const DEFAULT: Self = Self {
        name: "kubespray",
        guide: "use the inventory that the cluster was built from",
        title: "Kubespray",
        group: None,
        etcd_group: ETCD,
        node_groups: None,
        single_host: false,
        variables: &[],
        mark: None,
        deployment: None,
        server: None,
        env_file: None,
        certificates: &[],
        read_at_start: &[],
        read_by: &[],
        sysconfig: &[],
        kubelet_units: &[],
        bootstrappers: &[],
        restores_snapshots: false,
        is_salvageable: false,
    };
}
