//! Tests what the end of a run and `diagnose` say about a cluster that differs from before.

use super::{API, Scene, failing, healthy, lost, with_lines};
use rrecover_decisions::before::Before;
use rrecover_decisions::{assess, decide, verify};
use rrecover_diagnosis::chain::{Conclusion, conclude};
use rrecover_state::goal::Goal;
use rrecover_state::kube::last_ran::Identity;
use rrecover_state::kube::status::Outage;

fn concluded(Scene { wanted, status }: &Scene) -> Conclusion {
    conclude(wanted, status, &assess(wanted, status))
}

/// Returns the findings of a run that repairs `broken`, and ends with `after`.
fn findings(broken: &Scene, after: &Scene) -> String {
    let mut before = Before::new(&broken.wanted, &broken.status);
    before.planned(&decide(&broken.wanted, &broken.status).unwrap(), &broken.status);
    before.findings(&after.wanted, &after.status).join("; ")
}

#[test]
fn a_pod_has_to_run_what_the_plan_said() {
    let text = with_lines(API, "    - --profiling=false");
    let (broken, mut after) = (lost(API).with_mirror(&text), Scene::of("nothing"));
    after.status.hosts[0].etcd.clone_from(&broken.status.hosts[0].etcd);
    assert_eq!(
        findings(&broken, &after),
        "kube-apiserver on node1 does not run what it ran before: - --profiling=false"
    );
    assert_eq!(findings(&broken, &after.with_manifest("kube-apiserver.yaml", &text)), "");
}

#[test]
fn etcd_has_to_keep_its_history_and_reach_the_newest_revision() {
    let broken = lost("etcd").with_data("/new", 1 << 40).with_mirror(&super::etcd_on("/new"));
    assert!(findings(&broken, &Scene::of("nothing")).contains("but /new on node1 was at"));
    let mut other = Scene::of("nothing");
    let view = other.status.hosts[0].etcd.as_mut().unwrap().own_view.as_mut().unwrap();
    view.members.as_mut().unwrap()[0].id += 1;
    view.cluster_id += 1;
    assert!(findings(&Scene::of("nothing"), &other).contains("another history"));
}

#[test]
fn a_repaired_node_is_ready_only_by_a_new_heartbeat() {
    let mut scene = Scene::of("nothing");
    for (heartbeat, is_ready) in [(99, false), (101, true)] {
        let facts = &mut scene.host("node2").facts;
        (facts.kubelet.started, facts.evidence.heartbeat) = (Some(100), Some(heartbeat));
        assert_eq!(concluded(&scene).sentence.contains("every node is ready"), is_ready);
    }
}

#[test]
fn no_goal_is_verified_while_kubernetes_does_not_work() {
    let mut scene = Scene::of("nothing");
    let decision = decide(&scene.wanted, &scene.status).unwrap();
    let api = scene.host("node1").api.as_mut().unwrap().as_mut().unwrap();
    let outage = Outage {
        name: "kube-scheduler".into(),
        reason: "does not renew its lease".into(),
        since: None,
    };
    api.components.as_mut().unwrap().outages.push(outage);
    for goal in [Goal::ReplaceAuthority, Goal::Tidy, Goal::Scale] {
        scene.wanted.goal = goal;
        let findings = verify(&decision, &scene.status, &scene.wanted).findings;
        assert!(findings[0].starts_with("Kubernetes does not work"), "{findings:?}");
    }
}

#[test]
fn next_has_the_names_of_all_hosts() {
    let mut scene = Scene::of("kubelet with an unknown flag");
    let (state, service) = (scene.host("node1").kubelet, scene.facts().kubelet.clone());
    let worker = scene.host("node2");
    (worker.kubelet, worker.facts.kubelet) = (state, service);
    worker.facts.kubelet.unknown_flags = vec!["second".into()];
    let next = concluded(&scene).next;
    assert!(next[0].contains("-e rr_repair=no-such-flag,second"), "{next:?}");
}

#[test]
fn changes_are_listed_since_the_host_last_worked() {
    let scene = failing(&with_lines(API, "    - --new-port=1"), "failed").with_backup();
    let changes = concluded(&scene).causes.remove(0).changes;
    assert!(
        changes[0].starts_with("since it last worked, at ")
            && changes[0].ends_with(": + --new-port=1"),
        "{changes:?}"
    );
}

#[test]
fn a_refusal_shows_the_diff_and_no_decision_has_a_secret() {
    let text = with_lines(API, "    - --typo=1\n    - --oidc-secret=hunter2");
    let scene = failing(&text, "unknown flag: --typo").with_mirror(&healthy(API));
    assert_eq!(
        decide(&scene.wanted, &scene.status).unwrap_err().evidence.last().unwrap(),
        "  + --oidc-secret=***"
    );
    let Scene { wanted, status } = lost(API).with_mirror(&text);
    let decision = decide(&wanted, &status).unwrap();
    assert!(decision.repairs[0].content.as_ref().unwrap().contains("hunter2"));
    assert!(!serde_json::json!([decision, status, scene.status]).to_string().contains("hunter2"));
}

#[test]
fn no_host_is_reset_to_join_through_an_address_that_is_only_for_ssh() {
    let mut scene = Scene::of("nothing");
    scene.wanted.goal = Goal::Scale;
    let worker = scene.host("node2");
    (worker.node, worker.kubelet_server, worker.kubelet) = (None, None, super::Unit::Absent);
    scene.host("node1").api.as_mut().unwrap().as_mut().unwrap().nodes.as_mut().unwrap().truncate(1);
    scene.wanted.nodes[0].api_server = Some("192.0.2.1:6443".into());
    for (name, is_refused) in [("192.0.2.1", false), ("10.0.0.11", true)] {
        let identity = Identity { names: vec![name.into()], ..Identity::default() };
        scene.facts().inputs.files["/etc/kubernetes/pki/apiserver.crt"].identities = vec![identity];
        let refusal = decide(&scene.wanted, &scene.status).err();
        assert_eq!(
            refusal.map(|it| it.way_out[0].contains("`ip=10.0.0.11`")),
            is_refused.then_some(true)
        );
    }
}

#[test]
fn a_refusal_advises_a_repair_once() {
    let Scene { wanted, status } = lost("etcd");
    let ways = decide(&wanted, &status).unwrap_err().way_out;
    assert_eq!(ways.iter().filter(|way| way.contains("rr_repair=")).count(), 1, "{ways:?}");
}
