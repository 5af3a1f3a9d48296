//! The stories: which cluster lives through which steps. A step leaves a working cluster, unless it is the last.

use crate::{
    application, authority, balanced, bootstrapped, diagnosed, external_ca, faults, followed,
    grown, killed, like_peers, lone_control_plane, lone_worker, maintained, moved, networked,
    other_port, owners, packaged, recovered, removed, renewed, repaired, sandbox, scaled,
    scheduled, sites, stacked, tidied, undone, worst_day,
};
use rrecover::lab::{DataDirectory, Kubernetes, Runtime, Spec};

/// kubeadm's defaults, with the manual's inventory of names and addresses.
fn kubeadm(control_plane: usize, workers: usize) -> Spec {
    let kubernetes = Kubernetes { control_plane, workers, stacked_etcd: true, haproxy: false };
    Spec { kubernetes: Some(kubernetes), plain_kubeadm: true, ..Spec::stacked("") }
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

story!(ci kubeadm_has_its_worst_day: kubeadm(1, 1) =>
    worst_day::the_inventory_is_discovered,
    sandbox::the_cluster_gets_encryption_and_a_shop,
    worst_day::a_backup_is_taken_and_verified,
    worst_day::changes_are_followed,
    worst_day::a_deleted_namespace_is_restored,
    worst_day::a_lost_manifest_is_repaired,
    worst_day::the_bundle_has_both_runs,
    worst_day::the_lost_control_plane_returns_to_the_last_write,
);

story!(slow kubeadm_gets_objects_back: kubeadm(1, 0) =>
    sandbox::the_cluster_gets_encryption_and_a_shop,
    sandbox::a_backup_is_read_like_a_cluster_and_leaves_nothing_behind,
    sandbox::a_rehearsal_says_whether_a_backup_would_save_the_cluster,
    sandbox::a_deleted_namespace_comes_back_and_nothing_else_changes,
    owners::the_next_apply_does_what_it_would_have_done_without_the_restore,
    external_ca::a_control_plane_joins_with_certificates_that_were_signed_elsewhere,
    followed::the_second_control_plane_becomes_the_first,
);

story!(slow kubeadm_is_maintained: kubeadm(1, 1) =>
    maintained::the_cluster_is_ready_for_an_upgrade,
    maintained::a_wait_for_the_api_server_does_not_blame_its_host,
    maintained::a_half_way_upgrade_is_rolled_back,
    maintained::a_file_and_a_missing_image_come_from_the_backup,
    renewed::only_a_known_node_gets_its_certificate,
    maintained::a_raised_quota_reaches_kubeadms_configuration,
);

story!(slow kubeadm_is_rolled_back: kubeadm(1, 1) =>
    undone::after_the_undo_of_a_rollback_every_object_is_as_before,
    tidied::what_a_restored_snapshot_does_not_know_is_found_and_cleared,
);

story!(slow kubeadm_gets_a_new_ca_and_moves: kubeadm(1, 1) =>
    authority::the_authority_is_replaced_and_pods_keep_running,
    moved::all_hosts_move_to_new_addresses,
);

story!(slow kubeadm_grows_behind_a_load_balancer: with_load_balancer(kubeadm(2, 0)) =>
    grown::a_worker_joins,
    grown::the_load_balancer_forgets_an_old_server,
    grown::a_control_plane_is_replaced,
    grown::the_worker_leaves,
);

story!(slow kubeadm_has_two_control_planes: kubeadm(2, 0) =>
    renewed::a_stacked_etcd_comes_back_with_its_certificates,
    stacked::a_survivor_whose_kubelet_has_reached_no_api_server_is_restored,
    stacked::a_control_plane_whose_member_cannot_join_weakens_nobody,
    moved::all_hosts_move_to_new_addresses,
);

story!(slow kubeadm_has_three_control_planes: kubeadm(3, 0) =>
    stacked::members_are_replaced_without_their_control_planes,
    repaired::a_host_is_repaired_and_then_one_address_brings_two_control_planes_back,
    balanced::the_virtual_address_serves_the_old_secret_after_all_are_replaced,
);

story!(slow kubeadm_was_configured_by_others: kubeadm(3, 0) =>
    sites::it_is_healthy,
    sites::two_control_planes_are_replaced,
    sites::its_certificates_are_renewed,
    sites::it_comes_back_from_its_backup,
);

story!(slow kubespray_with_stacked_etcd_shrinks: Spec::stacked("") =>
    stacked::control_planes_and_their_members_come_back_and_leave_together,
);

story!(slow kubespray_is_rolled_back_and_moves: kubespray(1, 1) =>
    maintained::the_cluster_is_ready_for_an_upgrade,
    undone::after_the_undo_of_a_rollback_every_object_is_as_before,
    tidied::what_a_restored_snapshot_does_not_know_is_found_and_cleared,
    authority::the_authority_is_replaced_and_pods_keep_running,
    moved::all_hosts_move_to_new_addresses,
);

story!(slow kubespray_has_one_control_plane: kubespray(1, 1) =>
    sandbox::the_cluster_gets_encryption_and_a_shop,
    sandbox::a_rehearsal_says_whether_a_backup_would_save_the_cluster,
    sandbox::a_deleted_namespace_comes_back_and_nothing_else_changes,
    renewed::only_a_known_node_gets_its_certificate,
    faults::all_certificates_expire_and_then_a_worker_goes_off,
);

story!(slow kubespray_has_one_worker: kubespray(1, 1) =>
    scheduled::a_cronjob_takes_a_backup,
    lone_control_plane::its_api_server_gets_another_etcd,
    lone_worker::a_worker_gets_an_api_proxy_although_no_other_worker_is_left,
);

story!(slow kubespray_is_rebuilt_and_hardened: kubespray(1, 1) =>
    bootstrapped::a_cluster_comes_back_from_its_backup_alone,
    like_peers::a_new_control_plane_is_like_its_hardened_peer_and_broken_dns_is_not_verified,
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
    recovered::control_planes_come_back_whichever_and_however_many_are_lost,
);

story!(slow kubespray_gets_a_new_ca_and_shrinks: with_load_balancer(kubespray(3, 2)) =>
    authority::the_authority_is_replaced_and_pods_keep_running,
    removed::nodes_leave_one_after_the_other_until_one_control_plane_is_left,
);

story!(slow kubespray_has_packaged_binaries: Spec { etcd: 3, ..kubespray(2, 1) } =>
    renewed::a_cluster_comes_back_after_all_its_certificates_ended,
    packaged::it_is_recovered_scaled_shrunk_and_gets_a_new_ca,
);

story!(slow kubespray_has_another_port: kubespray(2, 0) =>
    other_port::a_lost_quorum_is_recovered_with_the_port_of_the_inventory,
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

story!(slow applications_survive_maintenance: Spec { addons: true, ..kubespray(1, 1) } =>
    application::a_deleted_application_reads_its_old_data,
    networked::a_client_calls_a_service,
    networked::calls_continue_while_the_ca_is_replaced,
    networked::calls_continue_while_addresses_change,
);

story!(slow applications_survive_lost_control_planes: Spec { addons: true, ..kubespray(3, 1) } =>
    networked::a_client_calls_a_service,
    networked::calls_continue_while_a_control_plane_is_replaced,
    networked::calls_recover_when_a_dns_pod_is_lost_with_a_control_plane,
    networked::a_run_that_breaks_dns_is_not_verified,
);

story!(slow runs_are_killed_with_two_workers: kubespray(1, 2) =>
    killed::a_join_is_finished_that_was_cut_off_within_its_task,
    killed::killed_while_a_worker_leaves_and_joins,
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

story!(slow runs_are_killed_after_a_total_loss: kubespray(3, 1) =>
    killed::killed_while_a_cluster_comes_back_from_its_backup_alone,
    moved::all_hosts_move_to_new_addresses,
);
