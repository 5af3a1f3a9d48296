//! `rrecover` brings a broken Kubernetes control plane back over SSH.
//!
//! This crate has the command line, and lists the public API. The code is in the crates that `docs/architecture.md`
//! describes. Of those, only `rrecover_ssh` and `rrecover_playbook` have a stable API of their own.

pub mod cli;
mod old_paths;

pub use rrecover_playbook::{event, exec, journal, plan, program, template, vault, yaml};
pub use rrecover_ssh::{self as transport, redact, text};

/// Creates, stores and opens encrypted, signed backups.
pub mod backup {
    #[doc(hidden)]
    pub use ManifestAuthor as Signer;
    pub use rrecover_backup::{
        Access, Api, Archive, Backup, BackupError, Chosen, Comparison, Content, Difference,
        EtcdSource, Host, Identities, Inventory, Kind, Listed, Living, MANIFEST, Manifest,
        ManifestAuthor, Material, Missing, Object, Part, Pruned, REHEARSED, ReadError, Recipients,
        SIGNATURE, SavedHost, Selection, Store, Trusted, Twin, TwinError, VERSION, commands, kinds,
        list, opened, prune, sign,
    };
}

/// Models a cluster's desired and probed state, and decides how to recover it.
pub mod cluster {
    pub use crate::old_paths::cluster::*;
    pub use rrecover_inventory::wanted;
    pub use rrecover_model::{
        assess, backup_source, decide, decision, goal, groups, layout, paths, quorum, status, url,
        verify, version,
    };

    /// Defines the probed Kubernetes state and the Kubernetes part of a decision.
    pub mod kube {
        pub use crate::old_paths::kube::*;
        pub use rrecover_model::kube::{certificates, decision, paths, status};
    }
}

/// Defines the error that every command returns, and its exit code.
pub mod error {
    pub use rrecover_ssh::error::*;
}

/// Extends Ansible's inventory with the edits that mark hosts as broken.
pub mod inventory {
    pub use rrecover_inventory::Edit;
    pub use rrecover_playbook::inventory::*;
}

/// Runs a throw-away cluster of real hosts on this machine.
pub mod lab {
    pub use rrecover_lab::{
        ContainerdRelease, DataDirectory, EtcdVersion, Fault, Finished, Groups, Host, HostStatus,
        Kubernetes, KubernetesRelease, KubernetesVersion, Kubespray, Lab, LabError, Layout,
        Operation, Power, RIGHTS, Role, Runtime, Spec, Writer, etcd_programs, host_image,
        kubernetes_programs, render_status,
    };
}

/// Registers the modules that playbooks can call: Ansible's modules and the recovery steps.
pub mod modules {
    pub use rrecover_playbook::modules::*;
    pub use rrecover_steps::modules::{REGISTRY, find};
}

/// Has the playbook language and the built-in playbooks.
pub mod playbook {
    pub use rrecover_playbook::playbook::*;
    pub use rrecover_recovery::catalog::{
        Modules, built_in_names, built_in_text, built_in_texts, built_in_title, export,
    };
}

/// Runs playbooks in rounds: probe, decide, plan, confirm, act, verify.
pub mod recovery {
    pub use rrecover_recovery::{
        Answer, EVENTS, Operator, Run, RunOptions, Selection, Session, journal, session,
    };
}

/// Formats events, decisions and diagnoses for the operator.
pub mod report {
    pub use rrecover_report::{
        Human, Json, Reporter, Results, Style, Terminal, decision, diagnosis, in_short, kubernetes,
        seen, spoken, summary, table,
    };
}
