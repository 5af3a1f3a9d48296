//! Tests the guard with seeded records, and with candidates that have known flaws.

use super::*;
use fastrand::Rng;
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::status::DataTime;
use serde_json::{Value, json};

const SEEDS: u64 = 600;

/// What the guard has to demand, from least to most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Covered,
    ByName,
    Never,
}

/// A candidate's manifest, and the rest of its effect.
struct Candidate {
    pod: Value,
    settings: Settings,
    start: Start,
    effect: Effect,
}

impl Candidate {
    fn field(&mut self, name: &str) -> &mut Value {
        &mut self.pod["spec"]["containers"][0][name]
    }

    fn flags(&mut self) -> &mut Vec<Value> {
        self.field("args").as_array_mut().unwrap()
    }

    fn finds(&mut self, revision: i64, at: i64) {
        self.start.found.iter_mut().for_each(|all| all.push(directory("/other", revision, at)));
    }
}

type Flaw = (Verdict, fn(&mut Candidate));

#[rustfmt::skip]
const FLAWS: &[Flaw] = &[
    (Verdict::ByName, |it| drop(it.flags().remove(0))),
    (Verdict::ByName, |it| it.flags().push("--listen-peer-urls=https://10.0.0.9:2380".into())),
    (Verdict::ByName, |it| it.field("env")[0]["value"] = "another password".into()),
    (Verdict::ByName, |it| it.field("volumeMounts")[0]["readOnly"] = true.into()),
    (Verdict::ByName, |it| it.field("securityContext")["runAsUser"] = 0.into()),
    (Verdict::ByName, |it| it.field("resources")["limits"]["memory"] = "1Gi".into()),
    (Verdict::ByName, |it| it.pod["spec"]["volumes"][0]["hostPath"]["path"] = "/old".into()),
    (Verdict::ByName, |it| it.settings.doubt = Some("stale")),
    (Verdict::ByName, |it| (it.settings.is_latest, it.settings.present) = (false, vec!["--added-since=1".into()])),
    (Verdict::ByName, |it| (it.settings.error, it.settings.present) = (Some("timed out".into()), vec!["--unrelated=1".into()])),
    (Verdict::ByName, |it| it.effect.installed[0].not_after = Some(it.effect.now - 1)),
    (Verdict::ByName, |it| it.effect.installed[0].issuer_key_id = Some("other".into())),
    (Verdict::ByName, |it| it.effect.installed.push(certificate("front-ca", "front-ca", "other"))),
    (Verdict::ByName, |it| it.effect.keys = Some((vec!["old".into()], Some(vec!["new".into()])))),
    (Verdict::ByName, |it| it.effect.keys = Some((vec!["old".into()], None))),
    (Verdict::ByName, |it| it.effect.decisions.push(("kubelet".into(), "masked".into()))),
    (Verdict::ByName, |it| it.effect.unread.push(("kubelet".into(), "/config".into()))),
    (Verdict::ByName, |it| it.finds(2000, 2000)),
    (Verdict::ByName, |it| it.finds(10, 2000)),
    (Verdict::ByName, |it| { it.finds(2000, 10); it.start.last = Some("/other".into()); }),
    (Verdict::Never, |it| it.start.on.push("/empty".into())),
    (Verdict::Never, |it| it.flags().push("--force-new-cluster".into())),
    (Verdict::Never, |it| *it.field("image") = "example/etcd:3.4.13-0".into()),
    (Verdict::Never, |it| it.effect.halves = Some(("new".into(), "old".into()))),
];

fn directory(path: &str, revision: i64, at: i64) -> DataDirectory {
    DataDirectory {
        path: path.into(),
        revision: Some(revision),
        written: Some(DataTime { at, from_content: true }),
    }
}

fn certificate(subject: &str, issuer: &str, key_id: &str) -> Identity {
    let [key_id, issuer_key_id] = [key_id, issuer].map(|it| Some(it.to_owned()));
    Identity {
        subject: subject.into(),
        issuer: issuer.into(),
        key_id,
        issuer_key_id,
        not_after: Some(5000),
        ..Identity::default()
    }
}

/// Returns a candidate that runs the same as a random record, but is spelt differently, on a host with older data too.
fn faithful(rng: &mut Rng) -> Candidate {
    let mut flags: Vec<String> =
        (0..rng.usize(3..9)).map(|at| format!("--flag{at}={}", rng.u8(..))).collect();
    let mut pod = json!({"kind": "Pod", "metadata": {"name": "etcd"}, "spec": {
        "containers": [{
            "image": format!("example/etcd:3.{}.{}-0", rng.u8(5..8), rng.u8(..30)),
            "command": ([vec!["etcd".to_owned()], flags.clone()].concat()),
            "env": [{"name": "PASSWORD", "value": rng.u64(..).to_string()}],
            "volumeMounts": [{"name": "data", "mountPath": "/var/lib/etcd"}],
        }],
        "volumes": [{"name": "data", "hostPath": {"path": "/data"}}],
    }});
    let last = Some(PodSpec::new(pod.clone()).unwrap().masked().settings());
    rng.shuffle(&mut flags);
    pod["spec"]["containers"][0]["command"] = json!(["etcd"]);
    pod["spec"]["containers"][0]["args"] = json!(flags);
    let found = vec![
        directory("/old", rng.i64(1..3000), rng.i64(..1000)),
        directory("/data", 1000, 1000),
        directory("/copy", 1000, 3000),
    ];
    let effect = Effect {
        halves: Some(("new".into(), "new".into())),
        installed: vec![certificate("server", "ca", "server")],
        kept: vec![certificate("ca", "ca", "ca"), certificate("client", "front-ca", "client")],
        now: rng.i64(0..5000),
        keys: Some((vec!["new".into(), "old".into()], Some(vec!["new".into()]))),
        ..Effect::default()
    };
    let start = Start {
        on: vec!["/data".into()],
        last: rng.bool().then(|| "/data".into()),
        found: Some(found),
    };
    Candidate {
        pod,
        settings: Settings { last, is_latest: rng.bool(), ..Settings::default() },
        start,
        effect,
    }
}

fn verdict(rules: &[Rule], Candidate { pod, settings, start, effect }: Candidate) -> Verdict {
    let settings = Some(Settings { result: PodSpec::new(pod).map(|it| it.settings()), ..settings });
    let effect = Effect { settings, start: Some(start), ..effect };
    let all = rules.iter().filter_map(|rule| rule(&effect)).flatten();
    all.map(|it| if it == Objection::Forbidden { Verdict::Never } else { Verdict::ByName })
        .max()
        .unwrap_or(Verdict::Covered)
}

/// Returns the first seed whose candidate, with up to two flaws, these rules misjudge.
fn misjudged(rules: &[Rule]) -> Option<u64> {
    (0..SEEDS).find(|seed| {
        let rng = &mut Rng::with_seed(*seed);
        let (mut candidate, mut expected) = (faithful(rng), Verdict::Covered);
        for _ in 0..rng.usize(..3) {
            let (demanded, flaw) = rng.choice(FLAWS).unwrap();
            flaw(&mut candidate);
            expected = expected.max(*demanded);
        }
        verdict(rules, candidate) != expected
    })
}

#[test]
fn yes_covers_exactly_the_candidates_without_a_flaw() {
    assert_eq!(misjudged(&RULES), None);
}

#[test]
fn without_any_one_rule_a_flaw_gets_through() {
    for at in 0..RULES.len() {
        assert!(misjudged(&[&RULES[..at], &RULES[at + 1..]].concat()).is_some(), "rule {at}");
    }
}

#[test]
fn whatever_is_unknown_needs_a_name() {
    let unknowns: [fn(&mut Candidate); 3] =
        [|it| it.settings.last = None, |it| it.pod = Value::Null, |it| it.start.found = None];
    for forget in unknowns {
        let mut candidate = faithful(&mut Rng::with_seed(0));
        forget(&mut candidate);
        assert_eq!(verdict(&RULES, candidate), Verdict::ByName);
    }
}

#[test]
fn a_setting_that_was_removed_since_the_record_comes_back_only_by_name() {
    let lines = |text: &str| text.split(',').map(str::to_owned).collect::<Vec<_>>();
    for (present, error, is_covered) in [
        ("maxPods: many,readOnlyPort: 10255", "maxPods is no number", true),
        ("maxPosd: 110,readOnlyPort: 10255", "unknown field maxPosd", true),
        ("maxPods: many", "maxPods is no number", false),
    ] {
        let last = Some(lines("maxPods: 110,readOnlyPort: 10255"));
        let (present, error) = (lines(present), Some(error.to_owned()));
        let settings =
            Some(Settings { result: last.clone(), last, present, error, ..Settings::default() });
        assert_eq!(objections(&Effect { settings, ..Effect::default() }).is_empty(), is_covered);
    }
}
