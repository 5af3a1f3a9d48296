//! Describes how a distribution's clusters are changed. No I/O: `decide` plans differently for each [`Manager`].

use crate::goal::Goal;

/// A distribution's part in a decision.
#[derive(Debug)]
pub struct Strategy {
    /// Who restores etcd, adds and removes its members, and renews their certificates.
    pub manager: Manager,
    /// Whether its nodes are services that only it can install. They are stopped and not reset when they leave, and
    /// come back only from a backup of the same host.
    pub installs_nodes: bool,
    /// Whether etcd's own tool restores its snapshots, so that a host without that tool is reported.
    pub needs_restore_tool: bool,
    /// Why it does not support a goal, and what to do instead; `None` if it does.
    pub unsupported: fn(&Goal) -> Option<(&'static str, &'static str)>,
    /// Its own advice on a topic; `None` if the usual advice holds.
    pub advice: fn(Topic<'_>) -> Option<Advice>,
}

/// Who manages etcd's members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Manager {
    /// rrecover does everything, with etcd's tools.
    Rrecover,
    /// rrecover restores and removes members, but only the distribution's command adds one.
    Installer,
    /// The servers run etcd themselves. One is reset to a cluster of one member, and the others join it when they start
    /// without data. They reissue their certificates when they restart.
    Servers,
    /// The distribution's scripts restore one host, and its operator adds members and issues certificates.
    Operator,
}

/// A situation on which a distribution may have its own advice. Hosts are given as they are listed in a sentence.
#[derive(Debug, Clone, Copy)]
pub enum Topic<'a> {
    /// These hosts were removed, from etcd only or from the cluster, and are still in the inventory.
    Removed { hosts: &'a str, only_etcd: bool },
    /// All members are healthy, and these hosts wait to become members.
    Waiting { hosts: &'a str },
    /// A host has to become a member, and the manager is [`Manager::Installer`].
    AddMember,
    /// etcd has two members, and needs a third.
    ThirdMember,
    /// The inventory lacks these variables, so the distribution would change etcd's configuration.
    MissingVariables { lines: &'a str },
    /// Its scripts restore etcd on this host, from a backup or from the host's data: the advice names the step.
    Restore { host: &'a str, from_backup: bool },
    /// A restore was interrupted after etcd had started.
    InterruptedRestore,
    /// No host has the key of the CA of the certificate at this path.
    LostCaKey { certificate: &'a str },
    /// Only etcd was probed: the advice names what was not.
    NotProbed,
    /// A run that restored etcd cannot be undone: the advice says why.
    NoUndo,
}

/// What to do, and the command that does it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advice {
    /// What to do.
    pub what: String,
    /// What to type; empty if no single command does it.
    pub command: String,
}

impl Advice {
    /// Advice without a command.
    pub(super) fn new(what: impl Into<String>) -> Self {
        Self { what: what.into(), command: String::new() }
    }
}
