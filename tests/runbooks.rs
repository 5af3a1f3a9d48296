//! Every procedure of the runbooks that rrecover replaces, with its command and the test that runs it. The page
//! `docs/evidence/procedures.md` is made from this: `RRECOVER_WRITE=1 cargo test --test runbooks`.

use std::path::{Path, PathBuf};

/// A procedure, the command that does it, and the `FILE::TEST` that covers it. Without a command it
/// is not there yet, or never will be, and the reason stands in the place of the test.
type Procedure = (&'static str, &'static str, &'static str);

const KUBESPRAY: &[Procedure] = &[
    (
        "recover a control plane of which some hosts are broken",
        "play recover-control-plane",
        "recovered::control_planes_come_back_whichever_and_however_many_are_lost",
    ),
    (
        "recover from a lost quorum",
        "play recover-control-plane",
        "quorum_lost::two_of_three_dead_and_the_survivor_is_listed_last",
    ),
    (
        "recover from another snapshot",
        "play recover-control-plane -e etcd_snapshot=FILE",
        "snapshot::a_snapshot_is_restored_and_bad_ones_are_refused",
    ),
    (
        "back up etcd and the control plane",
        "backup create",
        "backup::a_backup_is_taken_proved_and_gone_back_to_and_gives_no_secret_away",
    ),
    (
        "recover when all control planes are lost",
        "play bootstrap-from-backup --at latest --identity FILE",
        "bootstrapped::a_cluster_comes_back_from_its_backup_alone",
    ),
    (
        "remove the first control plane",
        "play promote-first-control-plane -e node=NAME",
        "followed::whoever_counts_on_others_follows_them",
    ),
    ("refresh the facts", "play facts", "followed::whoever_counts_on_others_follows_them"),
    (
        "add a worker",
        "play scale",
        "scaled::a_cluster_recovers_grows_and_exchanges_a_control_plane",
    ),
    (
        "remove a node, even one that is off",
        "play remove-node -e node=NAME",
        "removed::nodes_leave_one_after_the_other_until_one_control_plane_is_left",
    ),
    (
        "add or replace a control plane",
        "play replace-control-plane -e node=NAME",
        "scaled::a_cluster_recovers_grows_and_exchanges_a_control_plane",
    ),
    (
        "replace the CA and the service account key",
        "play replace-ca",
        "authority::the_authority_is_replaced_and_pods_keep_running",
    ),
    (
        "move control planes to new addresses",
        "play change-addresses",
        "moved::three_control_planes_move_to_new_addresses",
    ),
    (
        "restart the API proxies",
        "play restart-api-proxy",
        "followed::whoever_counts_on_others_follows_them",
    ),
];

const SCRIPTS: &str = "openshift4::quorum_is_lost_with_stand_in_scripts";

const MACHINES: &str = "openshift::nodes_and_members_come_and_go";

const OPENSHIFT4: &[Procedure] = &[
    ("find out which procedure is the right one", "diagnose", SCRIPTS),
    ("restore the quorum on a remaining control plane", "play recover-control-plane", SCRIPTS),
    (
        "restore a backup on a remaining control plane",
        "play recover-control-plane -e etcd_snapshot=FILE",
        SCRIPTS,
    ),
    (
        "roll back to an earlier state of the cluster",
        "play restore-cluster-state -e etcd_snapshot=FILE",
        SCRIPTS,
    ),
    (
        "back up etcd and the static pods' resources",
        "backup create",
        "openshift4::quorum_is_lost_with_stand_in_scripts",
    ),
    ("approve the certificates of new control planes", "play approve-csrs", MACHINES),
    ("add the other members", "play recover-control-plane", MACHINES),
    ("remove a permanently lost member", "play recover-control-plane", MACHINES),
    ("correct DNS records and load balancers", "", "they are outside of the cluster's hosts"),
    (
        "recover when all control planes are lost",
        "play bootstrap-from-backup --at latest --identity FILE",
        "openshift4::all_machines_are_lost_with_stand_in_scripts",
    ),
    ("recover from expired certificates", "play recover-certificates", MACHINES),
    ("recover the kubelets", "play recover-certificates", MACHINES),
    (
        "add members with a signer, on 4.1 to 4.3",
        "",
        "out of scope: no release after 4.3 has one, and these reached end of life in 2021",
    ),
];

const CONTAINERS: &str = "rke1::members_in_containers_of_rke_come_back";

const RKE1: &[Procedure] = &[
    ("check the state of etcd", "diagnose", CONTAINERS),
    (
        "save how containers are started",
        "backup create",
        "containers::containers_are_started_anew_as_they_were",
    ),
    (
        "rebuild a host from a backup",
        "play bootstrap-from-backup --at latest --identity FILE",
        CONTAINERS,
    ),
    (
        "recover from a lost quorum, with a new cluster of one member",
        "play recover-control-plane",
        CONTAINERS,
    ),
    (
        "recover from expired certificates",
        "play recover-certificates",
        "rke1::its_certificates_ended_and_are_signed_again_in_its_state_file_too",
    ),
    (
        "add new hosts, and remove the first one again",
        "",
        "`rke up` does it, also on a restored etcd: without the lost hosts in `cluster.yml`, then with the new ones",
    ),
    (
        "take certificates from the cluster's state",
        "",
        "`rke up` does it: they are in `cluster.rkestate`, and a backup has them, too",
    ),
];

const MASTERS: &str = "other_installers::openshift_3_gets_its_members_back_and_its_masters_follow";
const FILES: &str = "other_installers::openshift_3_gets_its_files_back_and_lets_a_member_go";

const OPENSHIFT3: &[Procedure] = &[
    (
        "back up masters, nodes and etcd with their configuration and packages",
        "backup create",
        FILES,
    ),
    (
        "restore the configuration of a master or a node, and restart its services",
        "play restore-files -e backup=DIRECTORY -e files=PATHS",
        FILES,
    ),
    (
        "restore a certificate that the system trusts",
        "play restore-files -e backup=DIRECTORY -e files=PATHS",
        FILES,
    ),
    ("restore etcd's data on one host and add the others", "play recover-control-plane", MASTERS),
    ("replace an etcd host", "play recover-control-plane", MASTERS),
    ("issue the certificates of a new etcd host", "play recover-control-plane", MASTERS),
    ("update the masters' etcd endpoints", "play sync-etcd-endpoints", MASTERS),
    ("remove an etcd host", "play remove-etcd -e node=NAME", FILES),
    (
        "the same where etcd is a static pod, on masters of 3.10 and 3.11",
        "play recover-control-plane",
        "other_installers::openshift_3_has_etcd_in_static_pods",
    ),
    (
        "retire a master or a node",
        "play remove-node -e node=NAME",
        "other_installers::openshift_3_retires_a_node_and_its_first_master",
    ),
    (
        "recover when all masters are lost",
        "play bootstrap-from-backup --at latest --identity FILE",
        "openshift3::all_masters_are_lost_and_come_back_from_a_backup",
    ),
    (
        "recover from expired certificates",
        "play recover-certificates",
        "openshift3::all_certificates_ended_and_are_signed_again",
    ),
    (
        "update Flannel's etcd endpoints",
        "play sync-etcd-endpoints",
        "other_installers::openshift_3_tells_flannel_who_the_members_are",
    ),
    (
        "back up and restore etcd v2 data",
        "play restore-etcd-v2 -e backup=DIRECTORY",
        "other_installers::openshift_3_gets_data_of_etcds_version_2_back",
    ),
    ("migrate data from version 2 to 3", "", "out of scope: no release after 3.7 has any"),
    ("reserve resources of a node", "", "out of scope: nothing is broken"),
];

const K3S: &[Procedure] = &[
    ("check the state of etcd", "diagnose", "k3s::servers_of_k3s_come_back"),
    (
        "back up etcd with the servers' token and certificates",
        "backup create",
        "k3s::servers_of_k3s_come_back",
    ),
    (
        "reset a server whose quorum is lost, and let the others join",
        "play recover-control-plane",
        "k3s::servers_of_k3s_come_back",
    ),
    (
        "restore a snapshot",
        "play restore-cluster-state -e etcd_snapshot=FILE",
        "k3s::servers_of_k3s_come_back",
    ),
    (
        "remove a server permanently",
        "play remove-etcd -e node=NAME",
        "k3s::servers_of_k3s_come_back",
    ),
    (
        "recover from expired certificates",
        "play recover-certificates",
        "k3s::servers_of_k3s_come_back",
    ),
    (
        "recover when all servers are lost",
        "play bootstrap-from-backup --at latest --identity FILE",
        "k3s::all_servers_of_k3s_are_lost",
    ),
];

const SINGLE: &[Procedure] = &[
    ("an API server that crashes", "diagnose", "diagnosed::each_failure_of_a_cluster_is_named"),
    (
        "a host that was shut down",
        "play recover-single-node",
        "stopped::two_of_three_are_only_stopped",
    ),
    (
        "storage that is lost",
        "play recover-single-node -e etcd_snapshot=FILE",
        "snapshot::a_snapshot_is_restored_and_bad_ones_are_refused",
    ),
    ("a partitioned host", "diagnose", "diagnosed::each_failure_of_a_cluster_is_named"),
    (
        "the same on MicroShift",
        "play recover-single-node -e etcd_snapshot=FILE",
        "microshift::microshift_comes_back",
    ),
];

const K0S: &[Procedure] = &[
    ("check the state of etcd", "diagnose", "k0s::controllers_of_k0s_come_back"),
    (
        "back up etcd with the controllers' certificates",
        "backup create",
        "k0s::controllers_of_k0s_come_back",
    ),
    (
        "start controllers that are stopped, and replace lost members",
        "play recover-control-plane",
        "k0s::controllers_of_k0s_come_back",
    ),
    (
        "start a new cluster from a surviving controller, and let the others join",
        "play recover-control-plane",
        "k0s::controllers_of_k0s_come_back",
    ),
    (
        "restore a snapshot",
        "play restore-cluster-state -e etcd_snapshot=FILE",
        "k0s::controllers_of_k0s_come_back",
    ),
    (
        "remove a member permanently",
        "play remove-etcd -e node=NAME",
        "k0s::controllers_of_k0s_come_back",
    ),
    (
        "recover from expired certificates",
        "play recover-certificates",
        "k0s::controllers_of_k0s_come_back",
    ),
    (
        "recover when all controllers are lost",
        "play bootstrap-from-backup --at latest --identity FILE",
        "k0s::controllers_of_k0s_come_back",
    ),
];

/// The sections of the page: title, what its tests run on, and procedures.
const SECTIONS: [(&str, &str, &[Procedure]); 7] = [
    (
        "Kubespray and kubeadm",
        "real etcd. All but those of rows 2 to 4 also run on real Kubernetes",
        KUBESPRAY,
    ),
    ("OpenShift 4", "stand-ins", OPENSHIFT4),
    ("OKD and OpenShift 3", "stand-ins", OPENSHIFT3),
    ("RKE 1", "a stand-in", RKE1),
    ("k3s and RKE2", "real k3s. None runs on RKE2", K3S),
    (
        "A single control plane",
        "real etcd, and on a stand-in for MicroShift. Only the test of `diagnose` runs on real Kubernetes",
        SINGLE,
    ),
    ("k0s", "real k0s", K0S),
];

const HEAD: &str = "# Procedures and their tests

Each row is a procedure that operators otherwise do by hand or with other tools, with the command that replaces it and the test that
covers it. [Tested versions](../versions.md) has each test's latest result. In an outage, use [the guides](../guides/diagnose.md).
";

fn page() -> String {
    let mut text = HEAD.to_owned();
    let mut number = 0;
    for (title, tested_on, procedures) in SECTIONS {
        text += &format!("\n## {title}\n\nThese tests run on {tested_on}.\n\n");
        text +=
            "| no. | procedure | command | test, or why there is no command |\n|---|---|---|---|\n";
        for (what, command, test) in procedures {
            number += 1;
            let (command, test) = match *command {
                "" => (String::new(), (*test).to_owned()),
                command => (format!("`rrecover {command}`"), format!("`{test}`")),
            };
            text += &format!("| {number} | {what} | {command} | {test} |\n");
        }
    }
    text
}

fn root(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

#[test]
fn the_page_is_what_the_tables_say() {
    let place = root("docs/evidence/procedures.md");
    if std::env::var_os("RRECOVER_WRITE").is_some() {
        std::fs::write(&place, page()).unwrap();
    }
    assert_eq!(std::fs::read_to_string(place).unwrap(), page());
}

#[test]
fn the_tests_that_pages_name_are_there() {
    let tests = ["tests", "src", "crates"].map(|folder| text_below(&root(folder))).concat();
    for page in ["docs/evidence/reliability.md", "docs/evidence/security.md"] {
        let text = std::fs::read_to_string(root(page)).unwrap();
        let column = text.lines().filter_map(|line| line.strip_suffix(" |")?.rsplit("| ").next());
        let names: Vec<&str> = column.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
        assert!(names.len() > 10, "{page}: {names:?}");
        for name in names {
            assert!(tests.contains(&format!("fn {name}(")), "{page}: no test is called {name}");
        }
    }
}

/// All source code of a folder.
#[cfg(test)]
fn text_below(folder: &Path) -> String {
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let text = |path: PathBuf| match path.extension() {
        _ if path.is_dir() => text_below(&path),
        Some(kind) if kind == "rs" => std::fs::read_to_string(path).unwrap(),
        _ => String::new(),
    };
    entries.map(text).collect()
}

#[test]
fn each_command_and_each_test_is_there() {
    for (what, command, test) in SECTIONS.iter().flat_map(|(_, _, procedures)| *procedures) {
        if command.is_empty() {
            continue;
        }
        if let Some(playbook) = command.strip_prefix("play ") {
            let name = playbook.split(' ').next().unwrap();
            assert!(root(&format!("playbooks/{name}.yml")).exists(), "{what}: {name}");
        }
        let (file, function) = test.split_once("::").unwrap();
        let places =
            ["recovery", "kubernetes", "etcd"].map(|kind| format!("tests/{kind}/{file}.rs"));
        let text = places.iter().find_map(|place| std::fs::read_to_string(root(place)).ok());
        assert!(text.unwrap_or_default().contains(&format!("fn {function}(")), "{what}: {test}");
    }
}
