//! The public paths of items that have moved since a release.
//!
//! Each module here is named after the public module that re-exports it with `pub use crate::old_paths::NAME::*`.
//! Code in this crate uses the new paths; `tests/architecture.rs` checks that.

pub(crate) mod cluster {
    /// Environment files, as systemd reads them.
    pub mod env_file {
        pub use crate::formats::env_file::*;
    }
    /// The JSON that etcd's tools print.
    pub mod etcd_json {
        pub use crate::formats::etcd_json::*;
    }
    /// Reads hosts and fills a cluster's status.
    pub mod probe {
        pub use crate::probe::*;
    }
    /// Checks and reads a local snapshot file.
    pub mod snapshot_file {
        pub use crate::formats::snapshot_file::*;
    }
}

pub(crate) mod kube {
    pub use crate::clients::IMAGES;
    pub use crate::clients::kubectl::CLIENT;
    pub use crate::probe::NODE_PARTS;
}
