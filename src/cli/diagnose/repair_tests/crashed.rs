//! Tests the causes and repairs of what a crash leaves behind: torn state, a lost runtime, kills and wrong clocks.

use super::super::sweep_tests::recorded_on;
use super::{API, NOTHING, Scene, failing, healthy, with_lines};
use rrecover_decisions::decision::Action;
use rrecover_decisions::{assess, decide};
use rrecover_diagnosis::chain::{Conclusion, conclude, is_settling, is_stuck};
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::goal::Goal;
use rrecover_state::kube::own_state::{Kind, RuntimeDatabase, StateFile, Stops};
use rrecover_state::kube::saved::HostArchive;
use rrecover_state::kube::service::{AT_MEMORY_LIMIT, Exit, HOST_OUT_OF_MEMORY};
use rrecover_state::status::{LogSign, Salvage, Unit};
use rrecover_state::wanted::{Consent, WantedCluster};

const PODS: [&str; 4] = ["etcd", API, "kube-controller-manager", "kube-scheduler"];
const DAY: i64 = 86_400;

fn concluded(Scene { wanted, status }: &Scene) -> Conclusion {
    conclude(wanted, status, &assess(wanted, status))
}

/// Returns the only cause, with its evidence and the next step.
#[track_caller]
fn cause(scene: &Scene) -> String {
    let Conclusion { causes, next, .. } = concluded(scene);
    let [only] = &causes[..] else { panic!("{causes:#?}") };
    format!("{}: {}; next: {}", only.summary, only.evidence.join("; "), next[0])
}

#[track_caller]
fn assert_says(scene: &Scene, parts: &[&str]) {
    let said = cause(scene);
    assert!(parts.iter().all(|part| said.contains(part)), "{said}");
}

/// No static pod runs, and the kubelet logs this error for each.
fn unstarted(error: &str) -> Scene {
    let mut scene = Scene::of("kubelet with a missing resolv.conf");
    let line = |pod| format!("Error syncing pod, skipping: kube-system/{pod}-node1: {error}");
    scene.facts().pods.kubelet_errors = PODS.map(line).into();
    scene
}

fn with_checkpoint(name: &str, is_torn: bool, error: &str) -> Scene {
    let mut scene = Scene::of("kubelet with an unknown flag");
    let facts = scene.facts();
    facts.kubelet.exit = Some(Exit { status: None, error: Some(error.into()) });
    facts.inputs.state_files.clear();
    facts
        .inputs
        .state_files
        .insert(format!("/k/{name}"), StateFile { kind: Kind::Checkpoint, is_torn });
    scene
}

#[test]
fn a_checkpoint_that_is_torn_or_rejected_is_moved_aside() {
    for (is_torn, error) in [(true, "EOF"), (false, "delete the file \"/k/cpu_manager_state\"")] {
        let scene = with_checkpoint("cpu_manager_state", is_torn, error);
        assert_says(&scene, &["/k/cpu_manager_state is"]);
        assert_eq!(scene.confirming(&[]), ["move /k/cpu_manager_state aside"]);
    }
    for (name, is_torn) in [("cpu_manager_state", false), ("kubelet_internal_checkpoint", true)] {
        assert!(!cause(&with_checkpoint(name, is_torn, "another error")).contains(name));
    }
}

#[test]
fn a_checkpoint_needs_its_name_if_containers_may_hold_resources_or_the_policy_is_new() {
    let mut held = with_checkpoint("dra_manager_state", true, "");
    assert_eq!(held.confirming(&[]).len(), 1);
    held.facts().cri.has_containers = true;
    assert_eq!(held.confirming(&[]), NOTHING);
    assert_eq!(held.confirming(&["/k/dra_manager_state"]).len(), 1);
    let error = "configured policy \"static\" differs: delete \"/k/cpu_manager_state\"";
    assert_eq!(with_checkpoint("cpu_manager_state", false, error).confirming(&[]), NOTHING);
}

#[test]
fn a_torn_certificate_of_the_kubelet_is_moved_aside_with_its_key() {
    let mut scene = with_checkpoint("cpu_manager_state", false, "no PEM data");
    for (path, is_torn) in [("/k/kubelet.crt", true), ("/k/kubelet.key", false)] {
        scene
            .facts()
            .inputs
            .state_files
            .insert(path.into(), StateFile { kind: Kind::Cache, is_torn });
    }
    assert_eq!(scene.confirming(&[]), ["move /k/kubelet.crt aside", "move /k/kubelet.key aside"]);
}

#[test]
fn a_credential_of_a_server_is_moved_aside_only_if_its_datastore_can_supply_it() {
    let is_moved = |has_token, is_torn, error: &str| {
        let (wanted, mut status) = recorded_on("sqlite-1", "nothing");
        let facts = &mut status.hosts[0].kube.as_mut().unwrap().as_mut().unwrap().facts;
        facts
            .inputs
            .state_files
            .insert("/s/passwd".into(), StateFile { kind: Kind::Stored, is_torn });
        let server = facts.server.as_mut().unwrap();
        (server.state, server.service.restarts, server.has_token) =
            (Unit::Activating, 3, has_token);
        server.service.exit = Some(Exit { status: None, error: Some(error.into()) });
        let scene = Scene {
            wanted: WantedCluster {
                consent: Consent { unattended: true, ..wanted.consent.clone() },
                ..wanted
            },
            status,
        };
        assert_says(&scene, &["/s/passwd"]);
        [scene.confirming(&[]).len(), scene.confirming(&["/s/passwd"]).len()]
    };
    assert_eq!(is_moved(true, true, ""), [1, 1]);
    assert_eq!(is_moved(true, false, "/s/passwd newer than datastore"), [0, 1]);
    assert_eq!(is_moved(false, true, ""), [0, 0]);
}

#[test]
fn the_database_of_containerd_needs_its_name() {
    let mut scene = unstarted("");
    scene.host("node1").runtime = Some(("containerd".into(), Unit::Activating));
    let [path, root, state, error] = ["/c/meta.db", "/c", "/run/c", "panic"].map(String::from);
    let database = RuntimeDatabase { path, root, state, error, others: Vec::new() };
    scene.facts().cri.runtime_database = Some(database.clone());
    assert_says(&scene, &["cannot read /c/meta.db", "-e rr_repair=/c/meta.db"]);
    assert_eq!(scene.confirming(&[]), NOTHING);
    assert!(scene.confirming(&["/c/meta.db"])[0].contains("databases and images aside"));
    assert!(
        rrecover_diagnosis::chain::lacks_programs(&scene.status),
        "the run needs the backup's images afterwards"
    );

    scene.facts().cri.has_containers = true;
    scene.facts().cri.runtime_database =
        Some(RuntimeDatabase { others: vec!["moby".into()], ..database });
    let names = ["/c/meta.db", "containers/node1", "moby/node1"];
    assert_says(&scene, &[&names.join(",")]);
    assert_eq!(scene.confirming(&names[..2]), NOTHING);
    assert_eq!(scene.confirming(&names).len(), 1);
}

#[test]
fn missing_images_are_one_cause_and_come_from_a_peer() {
    let mut scene = unstarted("CreatePodSandboxError: failed to pull image");
    scene.facts().cri.lacks_sandbox_image = Some("pause:3".into());
    assert_says(&scene, &["images are missing on node1", "pause:3"]);
    assert_eq!(scene.confirming(&[]), ["copy the missing images from node2"]);
}

#[test]
fn without_a_source_of_its_images_etcd_is_not_started() {
    let mut scene = unstarted("ErrImagePull");
    let facts = scene.facts();
    facts.cri.lacks_images = facts.pods.manifests.iter().map(|it| it.image.clone()).collect();
    assert_says(&scene, &["kube-scheduler:", "next: let node1 reach the registry"]);
    assert_eq!(decide(&scene.wanted, &scene.status).unwrap_err().rule, "I-03");
    let mut scene = scene.with_backup();
    scene.wanted.saved_files.as_mut().unwrap().images =
        [("cp1".into(), "/images.tar".into())].into();
    assert!(scene.confirming(&[])[0].starts_with("import the images that it lacks"));
    let other = HostArchive { machine: Some("s390x".into()), ..HostArchive::default() };
    scene.wanted.saved_files.as_mut().unwrap().programs = vec![other];
    assert_eq!(decide(&scene.wanted, &scene.status).unwrap_err().rule, "I-03");
}

#[test]
fn an_unknown_error_of_every_sandbox_is_the_fault_of_the_runtime() {
    let scene = unstarted("CreatePodSandboxError: a new error");
    assert_says(&scene, &["cannot start containers", "a new error", "journalctl -u containerd"]);
}

#[test]
fn runc_comes_from_a_peer_and_needs_its_name_without_a_known_version() {
    let (path, mut scene) = ("/usr/sbin/runc", unstarted("CreatePodSandboxError: runc: not found"));
    scene.facts().runtime.helpers = vec!["runc".into()];
    for host in ["node1", "node2"] {
        scene.host(host).facts.inputs.changed.retain(|path, _| !path.ends_with("/runc"));
    }
    let peer = &mut scene.host("node2").facts;
    peer.runtime.helpers = vec![path.into()];
    peer.inputs.changed.insert(path.into(), 1);
    peer.system.versions.insert("runc".into(), "1.1.5".into());
    assert_says(&scene, &["runc is missing", "-e rr_repair=/usr/sbin/runc"]);
    let with = |version: &str| {
        let mut scene = scene.clone().with_backup();
        scene.archive().files.retain(|path| !path.ends_with("/runc"));
        let record = scene.archive().record.as_mut().unwrap();
        record.versions.insert("runc".into(), version.into());
        scene.confirming(&[])
    };
    assert_eq!(with("1.1.5"), ["restore /usr/sbin/runc from node2"]);
    assert_eq!(with("1.2.0"), NOTHING);
}

#[test]
fn a_binary_that_the_probe_does_not_find_is_no_fault_without_further_evidence() {
    let mut scene = Scene::of("nothing");
    scene.facts().runtime.helpers = vec!["runc".into()];
    scene.facts().cri.has_containers = true;
    assert_eq!(concluded(&scene).causes, []);
}

fn killed(status: &str) -> Scene {
    let limit = "resources: {limits: {memory: 80Mi}}\n    command:\n";
    let mut scene = failing(&healthy(API).replace("command:\n", limit), "");
    scene.facts().pods.exits.insert(API.into(), Exit { status: Some(status.into()), error: None });
    scene
}

#[test]
fn a_memory_limit_is_named_and_removed_only_if_it_has_never_worked() {
    let mut scene = killed(AT_MEMORY_LIMIT);
    assert_says(&scene, &["`resources.limits.memory 80Mi`", "next: raise or remove"]);
    assert!(is_stuck(&scene.wanted, &scene.status));
    let own = scene.facts().manifests_of(API).next().unwrap().text.clone();
    assert_eq!(scene.clone().with_mirror(&own).confirming(&[]), NOTHING);
    assert_eq!(scene.with_mirror(&healthy(API)).confirming(&[]).len(), 1);
}

#[test]
fn a_host_without_memory_is_one_cause_and_no_limit_is_blamed() {
    let mut scene = killed(HOST_OUT_OF_MEMORY);
    let exit = scene.facts().pods.exits[API].clone();
    scene.facts().pods.exits.insert("kube-scheduler".into(), exit);
    scene.host("node1").processes.shift_remove("kube-scheduler");
    assert_says(&scene, &["node1 is out of memory", "kube-apiserver and kube-scheduler"]);
    assert_eq!(scene.with_mirror(&healthy(API)).confirming(&[]), NOTHING);
}

#[test]
fn a_kill_without_a_reason_is_not_called_an_error() {
    assert_says(&killed("signal KILL"), &["a memory limit of 80Mi", "find out what kills it"]);
}

#[test]
fn a_failing_probe_is_named_also_while_its_process_works() {
    let stops = |count, failure: Option<&str>| {
        let failure = failure.map(str::to_owned);
        [(API.to_owned(), Stops { count, has_last: true, failure, logged: None })].into()
    };
    let mut down = killed("signal KILL");
    down.facts().pods.stops = stops(3, None);
    assert_says(&down, &["stopped 3 times in a row", "correct the probes"]);
    let mut working = Scene::of("nothing");
    working.facts().system.now += 100;
    working.facts().pods.stops = stops(1, None);
    assert_eq!(concluded(&working).causes, []);
    working.facts().pods.stops = stops(1, Some("https://a/livez returns 401"));
    assert_says(&working, &["killed again and again", "returns 401"]);
}

/// The API is down, and the certificates with this end of their path become valid tomorrow.
fn issued_tomorrow(end: &str) -> Scene {
    let mut scene = failing(&healthy(API), "x509: certificate has expired or is not yet valid");
    let now = scene.facts().system.now;
    for one in scene.host("node1").certificates.iter_mut().filter(|it| it.path.ends_with(end)) {
        one.not_before = now + DAY;
    }
    scene
}

#[test]
fn a_certificate_from_the_future_is_issued_again_unless_it_is_a_ca() {
    let scene = issued_tomorrow("/apiserver-etcd-client.crt");
    assert_says(&scene, &["are not valid yet", "a clock was ahead", "play recover-certificates"]);
    let wanted = WantedCluster { goal: Goal::Renew { days: 30 }, ..scene.wanted.clone() };
    assert_eq!(decide(&wanted, &scene.status).unwrap().action, Action::Renew);
    assert!(is_stuck(&scene.wanted, &scene.status));
    assert_says(&issued_tomorrow("/pki/ca.crt"), &["next: wait until"]);
}

#[test]
fn a_member_with_a_certificate_from_the_future_is_not_shown_as_expired() {
    let shown = |end| {
        let Scene { wanted, status } = issued_tomorrow(end);
        let mut diagnosis = assess(&wanted, &status);
        diagnosis.findings[0].verdict = MemberVerdict::CertExpired;
        rrecover_report::diagnosis(&diagnosis, &status, rrecover_report::Style::Plain)
    };
    assert!(shown("none").contains("certificate expired"));
    let early = shown("/apiserver-etcd-client.crt");
    assert!(early.contains("certificate not valid") && !early.contains("expired"), "{early}");
}

#[test]
fn a_renewal_that_would_find_nothing_is_not_advised() {
    assert!(!cause(&issued_tomorrow("none")).contains("recover-certificates"));
}

#[test]
fn a_clock_is_compared_with_the_other_hosts_and_with_this_machine() {
    let with = |offsets: [i64; 2]| {
        let mut scene = Scene::of("nothing");
        for (host, seconds) in ["node1", "node2"].into_iter().zip(offsets) {
            scene.status.hosts[host].clock_offset_ms = Some(seconds * 1000);
        }
        let Conclusion { sentence, next, .. } = concluded(&scene);
        format!("{sentence}; {}", next.join("; "))
    };
    for (offsets, expected) in [
        ([0, -400 * DAY], "the clock of node2 is wrong"),
        ([400 * DAY; 2], "is not that of this machine"),
        ([0, 600], "set the clock of node2, which differs"),
        ([7200; 2], "differs from this machine's by more than an hour"),
    ] {
        assert!(with(offsets).contains(expected), "{}", with(offsets));
    }
    assert!(!with([600; 2]).contains("clock"));
}

#[test]
fn a_certificate_that_has_expired_only_by_this_machines_clock_is_no_cause() {
    let mut scene = Scene::of("nothing");
    let later = scene.facts().system.now + 400 * DAY;
    scene.status.observed_at = jiff::Timestamp::from_second(later).unwrap().to_string();
    for host in scene.status.hosts.values_mut() {
        host.clock_offset_ms = Some(-400 * DAY * 1000);
    }
    let Conclusion { causes, next, .. } = concluded(&scene);
    assert!(causes.iter().all(|it| !it.summary.contains("expired")), "{causes:?}");
    assert!(next.iter().any(|it| it.contains("[clock-differs]")), "{next:?}");
}

#[test]
fn an_edit_of_etcds_manifest_is_not_reverted_for_damaged_data() {
    let offered = |flag: &str, error: &str, signs: &[LogSign]| {
        let edited = with_lines("etcd", &format!("    - {flag}"));
        let mut scene = Scene::of("etcd with an unknown flag")
            .with_manifest("etcd.yaml", &edited)
            .with_mirror(&healthy("etcd"))
            .with_backup()
            .exiting("etcd", error);
        let etcd = scene.status.hosts["node1"].etcd.as_mut().unwrap();
        (etcd.log.crash, etcd.log.signs) = (Some(error.into()), signs.into());
        scene.offered().is_some()
    };
    let (quota, damage) = ("--quota-backend-bytes=4294967296", &[LogSign::DiskBroken]);
    assert!(offered(quota, "a new error", &[]));
    assert!(!offered(quota, "walpb: crc mismatch", damage));
    assert!(offered(quota, "invalid value for -quota-backend-bytes", damage));
    assert!(offered("--wal-dir=/var/lib/etcd/other", "wal: snapshot not found", damage));
}

#[test]
fn a_repair_is_not_waited_for_once_etcd_fails_on_damaged_data() {
    let Scene { mut wanted, mut status } = Scene::of("etcd with an unknown flag");
    wanted.progress.repaired.extend(Scene::of("etcd with an unknown flag").offered());
    assert!(is_settling(&wanted, &status));
    let salvage = Salvage { damage: vec!["a page is lost".into()], ..Salvage::default() };
    status.hosts["node1"].etcd.as_mut().unwrap().stored.salvage = Some(salvage.into());
    assert!(!is_settling(&wanted, &status));
}

#[test]
fn a_run_waits_for_a_crash_loop_only_after_a_change() {
    let mut scene = failing(&healthy(API), "a new error");
    scene.host("node1").logs[API].restarts = 3;
    assert!(is_stuck(&scene.wanted, &scene.status));
    let mut edited = scene.clone();
    edited.facts().pods.logged_pods.insert(API.into(), (String::new(), 0));
    assert!(!is_stuck(&edited.wanted, &edited.status));
    scene.wanted.progress.started.push("node1".into());
    assert!(!is_stuck(&scene.wanted, &scene.status));
}
