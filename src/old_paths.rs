//! Keeps the public paths of items that have moved since a release, hidden from the documentation.
//!
//! Each module here is named after the public module that re-exports it with `pub use crate::old_paths::NAME::*`.
//! Code in this crate uses the new paths; `tests/architecture.rs` checks that.

pub(crate) mod cluster {
    #[doc(hidden)]
    pub mod distribution {
        pub use crate::distribution::inventory::{
            group_missing, nodes, several_clusters, understood, variables, with_nodes,
        };
        pub use crate::distribution::{OPENSHIFT4, is_openshift3};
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

        /// The distribution with that name.
        pub fn named(name: &str) -> Option<&'static Distribution> {
            static ALL: LazyLock<Vec<Distribution>> = LazyLock::new(|| {
                let all = crate::distribution::Distribution::OTHERS.iter();
                all.map(|one| Distribution { name: one.name(), guide: one.conventions().guide })
                    .collect()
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
    pub mod env_file {
        pub use crate::formats::env_file::*;
    }
    #[doc(hidden)]
    pub mod etcd_json {
        pub use crate::formats::etcd_json::*;
    }
    #[doc(hidden)]
    pub mod probe {
        pub use crate::probe::*;
    }
    #[doc(hidden)]
    pub mod snapshot_file {
        pub use crate::formats::snapshot_file::*;
    }
}

pub(crate) mod kube {
    #[doc(hidden)]
    pub mod judge {
        pub use crate::cluster::chain::{judge, maybe_off};
        pub use crate::cluster::kube_view::*;
    }
    #[doc(hidden)]
    pub use crate::clients::IMAGES;
    #[doc(hidden)]
    pub use crate::clients::kubectl::CLIENT;
    #[doc(hidden)]
    pub use crate::probe::NODE_PARTS;
}

impl crate::backup::Host {
    /// Sends the snapshot that OpenShift's own script takes. What else belongs to it comes with the files.
    #[doc(hidden)]
    pub async fn openshift_snapshot(
        &self,
        into: tokio::sync::mpsc::Sender<bytes::Bytes>,
    ) -> Result<(), String> {
        let script = crate::distribution::Distribution::OpenShift4.conventions().shell.snapshot;
        self.send(script.unwrap_or_default().to_owned(), into).await
    }
}
