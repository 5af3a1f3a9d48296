//! The columns of the support matrix, and the tests that count for each.

use crate::distribution::Distribution;

/// A test as `docs/versions.md` names it, without its tier or etcd version, and the operations that it runs successfully,
/// separated by commas.
type Test = (&'static str, &'static str);

/// A distribution, as the tests run it.
pub(super) struct Column {
    pub(super) title: &'static str,
    pub(super) distribution: Distribution,
    /// Whether kubeadm runs etcd.
    pub(super) stacked: bool,
    /// Whether the tests run the distribution's real binaries, and not a stand-in.
    pub(super) real: bool,
    pub(super) tests: &'static [Test],
}

const fn real(title: &'static str, distribution: Distribution, tests: &'static [Test]) -> Column {
    Column { title, distribution, stacked: false, real: true, tests }
}

const fn stand_in(title: &'static str, of: Distribution, tests: &'static [Test]) -> Column {
    Column { real: false, ..real(title, of, tests) }
}

pub(super) const COLUMNS: [Column; 9] = [
    real("Kubespray", Distribution::Kubespray, KUBESPRAY),
    Column { stacked: true, ..real("kubeadm", Distribution::Kubespray, KUBEADM) },
    real("k3s", Distribution::K3s, K3S),
    real("k0s", Distribution::K0s, K0S),
    stand_in("RKE2", Distribution::Rke2, &[]),
    stand_in("RKE 1", Distribution::Rke1, RKE1),
    stand_in("OpenShift 4", Distribution::OpenShift4, OPENSHIFT4),
    stand_in("OKD 3", Distribution::Okd3, OKD3),
    stand_in("MicroShift", Distribution::MicroShift, MICROSHIFT),
];

/// What runs on each cluster that Kubespray itself has built.
const STORY: &str =
    "recover-control-plane, scale, remove-node, backup create, bootstrap-from-backup";

const KUBESPRAY: &[Test] = &[
    ("kubernetes authority::runs_that_die_finish_when_they_are_resumed", "replace-ca, retire-ca"),
    (
        "kubernetes bootstrapped::a_cluster_comes_back_from_its_backup_alone",
        "backup create, bootstrap-from-backup",
    ),
    ("kubernetes diagnosed::each_failure_of_a_cluster_is_named", "diagnose"),
    (
        "kubernetes followed::whoever_counts_on_others_follows_them",
        "grow-etcd, replace-etcd, repair-peer-urls, sync-etcd-endpoints, restart-api-proxy, \
         promote-first-control-plane",
    ),
    ("kubernetes kubespray::needs_checkout_of_kubespray::a_hardened_cluster", STORY),
    ("kubernetes kubespray::needs_checkout_of_kubespray::the_default_cluster", STORY),
    ("kubernetes moved::three_control_planes_move_to_new_addresses", "change-addresses"),
    (
        "kubernetes packaged::it_is_recovered_scaled_shrunk_and_gets_a_new_ca",
        "recover-control-plane, scale, remove-node, replace-ca",
    ),
    (
        "kubernetes recovered::quorum_is_lost_and_two_control_planes_are_new",
        "recover-control-plane",
    ),
    (
        "kubernetes renewed::a_cluster_comes_back_after_all_its_certificates_ended",
        "recover-certificates, approve-csrs",
    ),
    (
        "kubernetes scaled::a_cluster_recovers_grows_and_exchanges_a_control_plane",
        "scale, add-control-plane, replace-control-plane",
    ),
    (
        "kubernetes tidied::what_a_restored_snapshot_does_not_know_is_found_and_cleared",
        "restore-cluster-state, tidy-after-restore",
    ),
    (
        "kubernetes sandbox::a_rehearsal_says_whether_a_backup_would_save_the_cluster",
        "backup rehearse",
    ),
    (
        "kubernetes undone::after_the_undo_of_a_rollback_every_object_is_as_before",
        "restore-cluster-state, recover-certificates, undo",
    ),
    // These operations need only etcd.
    (
        "recovery backup::etcd_comes_back_on_new_hosts_and_files_go_back_to_where_they_were",
        "restore-files",
    ),
    (
        "recovery full::one_command_has_it_take_writes_again_and_names_what_fills_it",
        "maintain-etcd",
    ),
    (
        "recovery undone::an_old_run_is_undone_from_its_snapshot_on_a_host_and_later_runs_are_named",
        "remove-etcd",
    ),
    ("recovery updated::members_that_an_upgrade_would_bring_back_are_named", "check-upgrade"),
];

const KUBEADM: &[Test] = &[
    (
        "kubernetes bootstrapped::a_cluster_with_kubeadms_etcd_comes_back_from_its_backup_alone",
        "backup create, bootstrap-from-backup",
    ),
    ("kubernetes kubespray::needs_checkout_of_kubespray::a_cluster_with_kubeadms_etcd", STORY),
    ("kubernetes moved::control_planes_move_with_the_etcd_of_kubeadm", "change-addresses"),
    ("kubernetes renewed::a_stacked_etcd_comes_back_with_its_certificates", "recover-certificates"),
    (
        "kubernetes stacked::a_control_plane_whose_member_cannot_join_weakens_nobody",
        "add-control-plane",
    ),
    (
        "kubernetes stacked::control_planes_and_their_members_come_back_and_leave_together",
        "diagnose, recover-control-plane, remove-node",
    ),
    (
        "kubernetes sandbox::a_deleted_namespace_comes_back_and_nothing_else_changes",
        "backup restore-objects",
    ),
];

const K3S: &[Test] = &[
    ("recovery k3s::all_servers_of_k3s_are_lost", "backup create, bootstrap-from-backup"),
    ("recovery k3s::of_two_servers_of_k3s_one_leaves", "remove-etcd"),
    (
        "recovery k3s::servers_of_k3s_come_back",
        "diagnose, recover-control-plane, recover-certificates, restore-cluster-state",
    ),
];

const K0S: &[Test] = &[(
    "recovery k0s::controllers_of_k0s_come_back",
    "diagnose, recover-control-plane, recover-certificates, restore-cluster-state, remove-etcd, backup create, \
     bootstrap-from-backup",
)];

const RKE1: &[Test] = &[
    (
        "recovery rke1::its_certificates_ended_and_are_signed_again_in_its_state_file_too",
        "recover-certificates",
    ),
    (
        "recovery rke1::members_in_containers_of_rke_come_back",
        "diagnose, recover-control-plane, backup create, bootstrap-from-backup",
    ),
];

const OPENSHIFT4: &[Test] = &[
    (
        "kubernetes openshift::nodes_and_members_come_and_go",
        "recover-certificates, approve-csrs, remove-node",
    ),
    (
        "recovery openshift4::all_machines_are_lost_with_stand_in_scripts",
        "backup create, bootstrap-from-backup",
    ),
    (
        "recovery openshift4::quorum_is_lost_with_stand_in_scripts",
        "diagnose, recover-control-plane, restore-cluster-state",
    ),
];

const OKD3: &[Test] = &[
    ("recovery openshift3::all_certificates_ended_and_are_signed_again", "recover-certificates"),
    (
        "recovery openshift3::all_masters_are_lost_and_come_back_from_a_backup",
        "bootstrap-from-backup",
    ),
    (
        "recovery other_installers::openshift_3_gets_its_files_back_and_lets_a_member_go",
        "backup create, restore-files, remove-etcd",
    ),
    (
        "recovery other_installers::openshift_3_gets_its_members_back_and_its_masters_follow",
        "diagnose, recover-control-plane",
    ),
    ("recovery other_installers::openshift_3_retires_a_node_and_its_first_master", "remove-node"),
    (
        "recovery other_installers::openshift_3_tells_flannel_who_the_members_are",
        "sync-etcd-endpoints",
    ),
];

const MICROSHIFT: &[Test] = &[(
    "recovery microshift::microshift_comes_back",
    "diagnose, recover-control-plane, backup create",
)];
