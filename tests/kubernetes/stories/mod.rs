//! The stories: which cluster lives through which steps. A step leaves a working cluster, unless it is the last.

mod small;

use crate::versions;
use crate::{
    authority, balanced, bootstrapped, diagnosed, external_etcd, followed, from_packages,
    handed_over, killed, kubeconfig_readers, maintained, misfit, moved, networked, packaged,
    recovered, removed, renewed, repaired, sandbox, scaled, sites, stacked, tidied, undone,
    worst_day,
};
use rrecover_lab::KubernetesRelease::{V1_29, V1_31, V1_33, V1_36};
use rrecover_lab::{Choices, Flavour, Topology};
use rrecover_lab::{DataDirectory, Kubernetes, Runtime, Spec};

/// kubeadm's defaults, with the manual's inventory of names and addresses.
fn plain(control_plane: usize, workers: usize) -> Spec {
    let kubernetes = Kubernetes { control_plane, workers, stacked_etcd: true, haproxy: false };
    Spec { kubernetes: Some(kubernetes), flavour: Flavour::Kubeadm, ..Spec::stacked("") }
}

/// The same, with the versions that the seed selects.
fn kubeadm(control_plane: usize, workers: usize) -> Spec {
    versions::between(V1_29, V1_36, plain(control_plane, workers))
}

/// kubeadm's defaults on hosts that are installed from packages, and pull their images.
pub(crate) fn from_packages(control_plane: usize, workers: usize) -> Spec {
    Spec { flavour: Flavour::Packaged, ..plain(control_plane, workers) }
}

/// A control plane, a worker, and three etcd hosts as kubeadm's documentation sets them up.
fn external_pods() -> Spec {
    let choices = Choices { topology: Topology::Pods, ..Choices::default() };
    versions::between(V1_29, V1_36, from_packages(1, 1).with_choices(choices))
}

/// Kubespray's layout and inventory, with an etcd member under systemd on each control plane.
fn kubespray(control_plane: usize, workers: usize) -> Spec {
    let kubernetes = Kubernetes { control_plane, workers, stacked_etcd: false, haproxy: false };
    Spec { kubernetes: Some(kubernetes), etcd: control_plane, ..Spec::kubernetes("") }
}

fn with_load_balancer(spec: Spec) -> Spec {
    Spec {
        kubernetes: spec.kubernetes.clone().map(|one| Kubernetes { haproxy: true, ..one }),
        ..spec
    }
}

story!(ci kubeadm_has_its_worst_day: versions::between(V1_33, V1_33, from_packages(1, 1)) =>
    worst_day::the_inventory_is_discovered,
    sandbox::the_cluster_gets_encryption_and_a_shop,
    worst_day::a_backup_is_taken_and_verified,
    worst_day::changes_are_followed,
    worst_day::a_deleted_namespace_is_restored,
    worst_day::a_lost_manifest_is_repaired,
    worst_day::the_bundle_has_both_runs,
    worst_day::the_lost_control_plane_returns_to_the_last_write,
);

story!(slow kubeadm_from_packages_grows_and_is_upgraded:
    Spec { upgradable: true, ..versions::between(V1_29, V1_33, from_packages(1, 1)) } =>
    from_packages::a_plain_init_is_discovered,
    from_packages::the_only_control_plane_is_replaced,
    from_packages::it_grows_to_three_control_planes,
    from_packages::the_first_of_the_three_is_removed,
    from_packages::it_gets_a_shared_endpoint,
    from_packages::kubeadm_upgrades_it,
);

story!(slow kubeadm_from_packages_keeps_its_virtual_address:
    versions::between(V1_29, V1_36, from_packages(3, 1)) =>
    from_packages::a_virtual_address_is_discovered,
    from_packages::two_of_three_control_planes_are_recovered_on_bare_hosts,
    from_packages::the_worker_reaches_the_api_without_the_last_old_host,
);

story!(slow kubeadm_from_packages_hands_its_virtual_address_over:
    versions::between(V1_29, V1_36, from_packages(2, 0)) =>
    handed_over::the_only_holder_is_not_removed,
    handed_over::a_host_behind_a_firewall_does_not_hold_the_address,
    handed_over::the_new_host_takes_over,
);

story!(slow kubeadm_with_external_etcd_is_maintained: external_pods() =>
    external_etcd::leftovers_of_a_stacked_etcd_count_for_nothing,
    maintained::the_cluster_is_ready_for_an_upgrade,
    renewed::only_a_known_node_gets_its_certificate,
    kubeconfig_readers::pods_that_share_a_pid_namespace_get_a_new_kubeconfig,
    kubeconfig_readers::an_application_with_the_name_of_a_component_keeps_running,
    external_etcd::a_members_file_comes_from_the_backup,
    external_etcd::a_wrong_peer_url_is_repaired,
    external_etcd::the_binaries_of_a_pod_are_not_updated,
    undone::after_the_undo_of_a_rollback_every_object_is_as_before,
    tidied::what_a_restored_snapshot_does_not_know_is_found_and_cleared,
    external_etcd::a_full_database_gets_a_higher_quota,
    external_etcd::a_second_control_plane_joins_and_becomes_the_first,
    external_etcd::a_point_in_time_is_rehearsed_without_etcds_hosts,
);

story!(slow kubeadm_with_external_etcd_gets_a_new_ca_and_moves: external_pods() =>
    authority::the_authority_is_replaced_and_pods_keep_running,
    moved::all_hosts_move_to_new_addresses,
);

story!(slow kubeadm_has_three_control_planes: kubeadm(3, 0) =>
    misfit::another_service_account_key_is_replaced_by_the_majoritys,
    misfit::a_host_that_became_another_cluster_joins_again,
    stacked::members_are_replaced_without_their_control_planes,
    repaired::a_host_is_repaired_and_then_one_address_brings_two_control_planes_back,
    balanced::the_virtual_address_serves_the_old_secret_after_all_are_replaced,
);

// The sites edit kubeadm's configuration as v1beta4.
story!(slow kubeadm_was_configured_by_others: versions::between(V1_31, V1_36, plain(3, 0)) =>
    sites::it_is_healthy,
    sites::two_control_planes_are_replaced,
    sites::its_certificates_are_renewed,
    sites::it_comes_back_from_its_backup,
);

story!(slow kubespray_with_stacked_etcd_shrinks: Spec::stacked("") =>
    stacked::control_planes_and_their_members_come_back_and_leave_together,
);

story!(slow kubespray_grows: Spec { etcd: 3, ..kubespray(2, 1) } =>
    scaled::a_control_plane_recovers_and_a_worker_joins,
    followed::whoever_counts_on_others_follows_them,
    followed::the_second_control_plane_becomes_the_first,
    scaled::a_control_plane_is_exchanged,
    followed::a_playbook_of_the_operator_installs_a_worker,
);

story!(slow kubespray_loses_control_planes: kubespray(3, 1) =>
    recovered::quorum_is_lost_and_two_control_planes_are_new,
    diagnosed::each_failure_of_a_cluster_is_named,
    recovered::the_first_control_plane_is_lost_and_then_the_etcd_of_two,
);

story!(slow kubespray_shrinks: with_load_balancer(kubespray(3, 2)) =>
    removed::nodes_leave_one_after_the_other_until_one_control_plane_is_left,
);

story!(slow kubespray_has_packaged_binaries: Spec { etcd: 3, ..kubespray(2, 1) } =>
    renewed::a_cluster_comes_back_after_all_its_certificates_ended,
    packaged::it_is_recovered_scaled_shrunk_and_gets_a_new_ca,
);

story!(slow kubespray_has_hosts_that_hang:
    Spec { spare: 5, data: DataDirectory::Sized("256m".to_owned()), ..kubespray(3, 2) } =>
    diagnosed::hosts_that_hang_hide_no_failure,
);

story!(slow cri_o_on_ipv6_is_rebuilt: Spec { runtime: Runtime::Crio, ipv6: true, ..kubespray(2, 1) } =>
    bootstrapped::a_cluster_comes_back_from_its_backup_alone,
);

story!(slow docker_with_an_etcd_for_events_is_rebuilt: Spec { runtime: Runtime::Docker, events: true, ..kubespray(2, 1) } =>
    bootstrapped::a_cluster_comes_back_from_its_backup_alone,
);

story!(slow applications_survive_lost_control_planes: Spec { addons: true, ..kubespray(3, 1) } =>
    networked::a_client_calls_a_service,
    networked::calls_continue_while_a_control_plane_is_replaced,
    networked::calls_recover_when_a_dns_pod_is_lost_with_a_control_plane,
    networked::a_run_that_breaks_dns_is_not_verified,
);

story!(slow runs_are_killed_with_two_control_planes: kubespray(2, 1) =>
    killed::killed_while_a_control_plane_leaves_and_is_recovered,
    authority::runs_that_die_finish_when_they_are_resumed,
    authority::a_cluster_comes_back_after_its_authority_expired,
);

story!(slow runs_are_killed_without_quorum: kubespray(3, 1) =>
    killed::killed_while_the_survivor_serves_first,
    moved::a_cluster_comes_back_that_was_moved_already,
);

story!(slow runs_are_killed_with_stacked_etcd: kubeadm(2, 0) =>
    killed::a_run_that_dies_while_the_kubelet_is_paused_is_resumed,
    killed::killed_while_a_stacked_survivor_is_restored,
);

story!(slow runs_are_killed_after_a_total_loss: kubespray(2, 1) =>
    killed::killed_while_a_cluster_comes_back_from_its_backup_alone,
    moved::all_hosts_move_to_new_addresses,
);
