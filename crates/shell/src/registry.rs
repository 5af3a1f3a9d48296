//! Lists each distribution's scripts, which are in the folder of its name.

use rrecover_state::distribution::Distribution;

/// A distribution's scripts. The first two run on the hosts of every distribution, and test whether they apply.
#[derive(Debug)]
pub struct Scripts {
    /// Gives a host what its server needs to start.
    pub(crate) prepare: Option<&'static str>,
    /// Adds its files and binaries to a backup.
    pub(crate) backup: Option<&'static str>,
    /// Prints a snapshot for a backup, in place of etcd's own.
    pub snapshot: Option<&'static str>,
    /// Defines `make_member DIRECTORY`, which restores in place of etcd's tools.
    pub restore: Option<&'static str>,
    /// Defines how its server's controllers are stopped, and how it runs as a sandbox, for a salvage with holes.
    pub salvage: Option<&'static str>,
}

impl Scripts {
    /// No script.
    const NONE: Self =
        Self { prepare: None, backup: None, snapshot: None, restore: None, salvage: None };

    /// Returns the scripts of a distribution.
    pub fn of(distribution: Distribution) -> Self {
        match distribution {
            Distribution::Kubespray | Distribution::Rke1 => Self::NONE,
            Distribution::OpenShift4 => Self {
                snapshot: Some(include_str!("openshift4/snapshot.sh")),
                backup: Some(include_str!("openshift4/backup.sh")),
                ..Self::NONE
            },
            Distribution::Okd3 => {
                Self { backup: Some(include_str!("okd3/backup.sh")), ..Self::NONE }
            }
            Distribution::K3s => Self {
                backup: Some(include_str!("k3s/backup.sh")),
                salvage: Some(include_str!("k3s/salvage.sh")),
                ..Self::NONE
            },
            Distribution::Rke2 => Self {
                prepare: Some(include_str!("rke2/prepare.sh")),
                backup: Some(include_str!("rke2/backup.sh")),
                ..Self::NONE
            },
            Distribution::MicroShift => {
                Self { backup: Some(include_str!("microshift/backup.sh")), ..Self::NONE }
            }
            Distribution::K0s => Self {
                restore: Some(include_str!("k0s/restore.sh")),
                backup: Some(include_str!("k0s/backup.sh")),
                ..Self::NONE
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_conventions_say_which_scripts_exist() {
        for one in Distribution::OTHERS {
            let (scripts, conventions) = (Scripts::of(one), one.conventions());
            assert_eq!(scripts.restore.is_some(), conventions.restores_snapshots, "{one:?}");
            assert_eq!(scripts.salvage.is_some(), conventions.is_salvageable, "{one:?}");
        }
    }
}
