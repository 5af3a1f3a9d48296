//! Tests which run is undone and from which data, using journals that the tests write.

use super::History;
use super::data::asides;
use super::kept::{ItemKind, Kept};
use rrecover_playbook::journal::{Invocation, Journal, Record, Step, list};
use serde_json::{Value, json};
use tempfile::TempDir;

fn id(number: u8) -> String {
    format!("01JD00000000000000000000{number:02}")
}

/// A decision about three members with these verdicts. `etcd` has what differs from the defaults.
fn decision(action: &str, verdicts: [&str; 3], etcd: &Value) -> Value {
    let finding = |(number, verdict): (u8, &str)| {
        json!({
            "host": format!("node{number}"), "id": null, "name": "", "peer_urls": [], "verdict": verdict,
            "declared_broken": false, "reasons": [],
        })
    };
    let findings: Vec<Value> = (1..).zip(verdicts).map(finding).collect();
    let mut details = json!(rrecover_decisions::decision::EtcdDecision::default());
    details.as_object_mut().unwrap().extend(etcd.as_object().unwrap().clone());
    let quorum = json!({ "voters": 3, "needed": 2, "healthy": 3, "present": true });
    json!({
        "diagnosis": { "verdict": "ok", "sentence": "", "quorum": quorum, "findings": findings, "next": "" },
        "action": action, "etcd": details, "warnings": [], "confirm": [],
    })
}

/// A rollback to the snapshot with this digest.
fn rollback(digest: &str, verdicts: [&str; 3]) -> Value {
    use rrecover_base::etcd_data::SnapshotFile;
    use rrecover_decisions::decision::Restore;
    let snapshot = Some(SnapshotFile { sha256: digest.to_owned(), ..SnapshotFile::default() });
    decision("restore", verdicts, &json!({ "restore": Restore { snapshot, ..Restore::default() } }))
}

const HEALTHY: [&str; 3] = ["healthy"; 3];

struct Journals(TempDir);

impl Journals {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// A run that made this decision, started one step, and ended with `code` or was killed.
    fn add(&self, number: u8, playbook: &str, decision: Value, code: Option<u8>) {
        let playbooks = vec![playbook.to_owned()];
        let call = Invocation { run: id(number), playbooks, ..Invocation::default() };
        let journal = Journal::create(self.0.path(), &call, std::sync::Arc::default()).unwrap();
        journal.append(Record::Decided { decision }).unwrap();
        let step = Step { id: "01-01".into(), host: "node1".into(), item: None, attempt: 1 };
        journal.append(Record::StepStarted { step }).unwrap();
        if let Some(exit_code) = code {
            journal.append(Record::RunFinished { stats: [].into(), exit_code }).unwrap();
        }
    }

    fn history(&self) -> History {
        History::of(list(self.0.path()).unwrap())
    }

    fn undone(&self, run: Option<u8>) -> Result<String, String> {
        let history = self.history();
        let undo = history.undo(run.map(id).as_deref());
        undo.map(|undo| undo.id().to_owned()).map_err(|failure| failure.to_string())
    }
}

#[test]
fn a_rollback_and_the_runs_that_finish_it_are_undone_together() {
    let journals = Journals::new();
    journals.add(1, "restore-cluster-state", rollback("a", HEALTHY), Some(5));
    journals.add(2, "restore-cluster-state", rollback("a", HEALTHY), None);
    assert_eq!(journals.history().unfinished(), [id(1), id(2)]);
    let joining = json!({ "retire": ["node2"] });
    journals.add(3, "recover-control-plane", decision("repair", HEALTHY, &joining), Some(0));
    assert_eq!(journals.undone(None), Ok(id(1)));
    assert_eq!(journals.undone(Some(3)), Ok(id(1)));
    assert!(journals.history().unfinished().is_empty());

    journals.add(4, "restore-cluster-state", rollback("a", HEALTHY), Some(2));
    assert_eq!(journals.undone(None), Ok(id(4)), "the first one had ended");
    journals.add(5, "restore-cluster-state", rollback("b", HEALTHY), Some(0));
    assert_eq!(journals.undone(None), Ok(id(5)), "it is another snapshot");
}

#[test]
fn a_run_that_cannot_be_undone_is_not_skipped_for_an_older_one() {
    let journals = Journals::new();
    journals.add(1, "restore-cluster-state", rollback("a", HEALTHY), Some(0));
    journals.add(2, "tidy-after-restore", decision("tidy", HEALTHY, &json!({})), Some(0));
    assert_eq!(journals.undone(None), Ok(id(1)));
    let dead =
        json!({ "dead": [{ "id": "1", "name": "etcd3", "peer_urls": [], "host": "node3" }] });
    journals.add(3, "remove-etcd", decision("remove", HEALTHY, &dead), Some(0));
    let refusal = journals.undone(None).unwrap_err();
    for text in ["node3", "`rrecover play grow-etcd`", &format!("`rrecover undo {}`", id(1))] {
        assert!(refusal.contains(text), "{refusal}");
    }
}

#[test]
fn restores_by_a_distribution_and_of_events_are_not_offered_for_undo() {
    let member = json!({ "host": "node1", "name": "etcd1-events", "peer_url": "", "client_url": "", "learner": false });
    let mut events = rollback("a", HEALTHY);
    events["etcd"]["promised"] = json!([member]);
    let of = |distribution: &str, etcd| {
        let mut decision = decision("restore", HEALTHY, &etcd);
        decision["distribution"] = json!(distribution);
        decision
    };
    for (decision, named) in [
        (events, "events"),
        (of("ocp4", json!({ "by_installer": { "host": "node1", "stop": [] } })), "OpenShift"),
    ] {
        let journals = Journals::new();
        journals.add(1, "recover-control-plane", decision, Some(0));
        assert!(journals.undone(None).unwrap_err().contains(named));
        assert_eq!(journals.history().advice(&id(1)), None);
    }
}

#[test]
fn only_data_of_the_cluster_from_before_the_first_restore_is_read() {
    let journals = Journals::new();
    let verdicts = ["healthy", "healthy", "foreign_cluster"];
    for number in 1..=3 {
        journals.add(number, "restore-cluster-state", rollback("a", verdicts), None);
    }
    let aside = |run| format!("item rrecover 4 /var/lib/etcd.rrecover-{}\n", id(run));
    let mut kept = Kept::default();
    // The second attempt put a restore in place, so the third one set restored data aside.
    kept.add("node1", &format!("{}{}restored k8s-rr-{}", aside(2), aside(1), id(2)));
    kept.add("node2", &aside(3));
    kept.add("node3", &aside(1));
    let history = journals.history();
    let operation = history.find(&id(1)).unwrap();
    let found = asides(operation, operation.main().decision.as_ref().unwrap(), &kept);
    let found: Vec<_> = found.iter().map(|item| (item.host.as_str(), item.run.clone())).collect();
    assert_eq!(found, [("node1", id(1))]);
}

#[test]
fn a_path_that_does_not_end_in_a_run_is_not_ours() {
    let (mut kept, run) = (Kept::default(), id(1));
    let listing = format!(
        "item rrecover 4 /var/lib/etcd.rrecover-mine\nitem rrecover 4 /var/lib/etcd.rrecover-{run}.bak\n\
         item new 8 /my disk/new-{run}\nitem snapshot 1 /var/lib/rrecover/{run}/etcd-snapshot.db"
    );
    kept.add("node1", &listing);
    let found: Vec<_> = kept.items.iter().map(|item| (item.kind, item.bytes, &item.run)).collect();
    assert_eq!(found, [(ItemKind::Unused, 8192, &run), (ItemKind::Snapshot, 1024, &run)]);
}
