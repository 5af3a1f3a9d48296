//! Keeps the public paths of items that have moved since a release, hidden from the documentation.
//!
//! Each module here is named after the public module that re-exports it with `pub use crate::old_paths::NAME::*`.

pub(crate) mod cluster {
    #[doc(hidden)]
    pub mod distribution {
        pub use rrecover_inventory::distribution::{
            group_missing, nodes, several_clusters, understood, variables, with_nodes,
        };
        use rrecover_model::distribution::Distribution as Known;
        pub use rrecover_model::distribution::OPENSHIFT4;
        use std::sync::LazyLock;

        /// A distribution other than Kubespray.
        #[derive(Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub struct Distribution {
            /// Its name in messages.
            pub name: &'static str,
            /// What to do where its hosts are recognized, but the inventory is not its own.
            pub guide: &'static str,
        }

        /// Whether it is the inventory of openshift-ansible.
        pub fn is_openshift3(inventory: &crate::inventory::Inventory) -> bool {
            rrecover_inventory::distribution::distribution(inventory) == Some(Known::Okd3)
        }

        /// The distribution with that name.
        pub fn named(name: &str) -> Option<&'static Distribution> {
            static ALL: LazyLock<Vec<Distribution>> = LazyLock::new(|| {
                let old =
                    |it: Known| Distribution { name: it.name(), guide: it.conventions().guide };
                Known::OTHERS.map(old).into()
            });
            ALL.iter().find(|one| one.name == name)
        }
    }

    /// The name that [`distribution`] had in version 0.1.
    #[deprecated(note = "it is `distribution`")]
    #[doc(hidden)]
    pub mod profile {
        pub use super::distribution::{Distribution as Profile, named};
    }

    #[doc(hidden)]
    pub mod probe {
        pub use rrecover_probe::{
            AccessError, BUSY, CERTIFICATES, EtcdAccess, FrameError, NODE_PARTS, ProbeHost,
            ProbeLimits, observe, read_certificates,
        };
    }
    #[doc(hidden)]
    pub use {
        rrecover_formats::snapshot_file, rrecover_model::backup_source as spare,
        rrecover_model::env_file, rrecover_probe::etcd_json,
    };
}

pub(crate) mod kube {
    #[doc(hidden)]
    pub mod judge {
        pub use rrecover_model::chain::{judge, maybe_off};
        pub use rrecover_model::kube_view::{
            KubeDiagnosis, KubeFinding, KubeVerdict, LONGEST_PAUSE, NodeVerdict, apis_to_come,
        };
    }
    #[doc(hidden)]
    pub use {
        rrecover_clients::IMAGES, rrecover_clients::kubectl::CLIENT, rrecover_probe::NODE_PARTS,
    };
}

pub(crate) mod cli {
    #[doc(hidden)]
    pub mod catalog {
        pub use crate::playbook::Modules;
    }
    #[doc(hidden)]
    pub mod cycle {
        #[deprecated(note = "use `recovery::Run`")]
        pub type Cycle = crate::recovery::Run;
        #[deprecated(note = "use `recovery::RunOptions`")]
        pub type Say = crate::recovery::RunOptions;
    }
    #[doc(hidden)]
    pub mod run {}
}
