//! Stories with one control plane, or two and no worker. They mostly wait, so the runner starts several at a time.

use super::{kubeadm, kubespray, with_load_balancer};
use crate::{
    application, authority, bootstrapped, crashed, edited, external_ca, faults, followed, grown,
    killed, like_peers, lone_control_plane, lone_worker, maintained, misfit, moved, networked,
    other_port, owners, renewed, salvaged, sandbox, scheduled, stacked, tidied, undone, unharmed,
};
use rrecover_lab::Spec;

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
    crashed::a_torn_checkpoint_is_moved_aside,
    crashed::runc_comes_from_the_worker,
    crashed::containerd_starts_again_without_its_database,
    renewed::only_a_known_node_gets_its_certificate,
    maintained::a_raised_quota_reaches_kubeadms_configuration,
);

story!(slow kubeadm_is_repaired_without_harm: kubeadm(1, 0) =>
    unharmed::a_mirror_pod_needs_a_name_if_a_webhook_may_change_pods,
    unharmed::a_kubelet_is_not_restarted_with_a_fatal_edit,
    unharmed::a_rollback_needs_the_key_of_its_data,
    unharmed::what_could_not_start_again_is_not_stopped,
    unharmed::no_secret_of_the_configuration_leaks,
    unharmed::a_repair_that_stops_the_kubelet_is_rolled_back,
);

story!(slow kubeadm_shows_that_it_works: kubeadm(1, 0) =>
    edited::a_canary_runs_and_leaves_nothing_behind,
    edited::a_quota_leaves_the_canary_unchecked,
    edited::an_application_that_cannot_run_is_no_fault,
    edited::a_disabled_controller_is_found_by_kubeadms_manifest,
);

story!(slow kubeadm_is_salvaged: kubeadm(1, 0) =>
    salvaged::every_write_comes_back_from_the_log,
    salvaged::with_holes_the_controllers_wait_for_the_report,
);

story!(slow kubeadm_is_rolled_back: kubeadm(1, 1) =>
    misfit::a_node_that_registered_again_gets_its_role_and_taint,
    misfit::a_scheduler_with_a_replaced_kubeconfig_is_restarted,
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
    stacked::a_survivor_whose_kubelet_has_reached_no_api_server_is_restored,
    stacked::a_control_plane_whose_member_cannot_join_weakens_nobody,
    moved::all_hosts_move_to_new_addresses,
);

story!(slow kubespray_is_rolled_back: kubespray(1, 1) =>
    maintained::the_cluster_is_ready_for_an_upgrade,
    undone::after_the_undo_of_a_rollback_every_object_is_as_before,
    tidied::what_a_restored_snapshot_does_not_know_is_found_and_cleared,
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

story!(slow kubespray_has_another_port: kubespray(2, 0) =>
    other_port::a_lost_quorum_is_recovered_with_the_port_of_the_inventory,
);

story!(slow applications_survive_maintenance: Spec { addons: true, ..kubespray(1, 1) } =>
    application::a_deleted_application_reads_its_old_data,
    networked::a_client_calls_a_service,
    networked::calls_continue_while_the_ca_is_replaced,
    networked::calls_continue_while_addresses_change,
);

story!(slow runs_are_killed_with_two_workers: kubespray(1, 2) =>
    killed::a_join_is_finished_that_was_cut_off_within_its_task,
    killed::killed_while_a_worker_leaves_and_joins,
);
