use super::*;
use serde_json::json;

fn node() -> Node {
    let taint = |text: &str| match WantedTaint::read(text).unwrap() {
        WantedTaint::There(taint) => taint,
        other @ WantedTaint::Gone(..) => panic!("{other:?}"),
    };
    let mut old = taint("old:NoExecute");
    old.rest.insert("timeAdded".into(), json!("2026-01-01T00:00:00Z"));
    Node {
        name: "w1".into(),
        uid: "u".into(),
        unschedulable: false,
        labels: json!({"zone": "a", "old": ""}).as_object().unwrap().clone(),
        annotations: Map::new(),
        taints: vec![old, taint("gpu=yes:NoSchedule")],
        addresses: Vec::new(),
        kubelet_version: String::new(),
        condition: String::new(),
        reason: String::new(),
        heartbeat: None,
        seen: jiff::Timestamp::UNIX_EPOCH,
    }
}

fn wanted(args: &Value) -> Result<WantedNode, ModuleError> {
    WantedNode::read(&Args(args.as_object().unwrap().clone()))
}

fn change(args: &Value) -> Option<Change> {
    wanted(args).unwrap().change(&node())
}

#[test]
fn what_is_so_already_is_no_change() {
    for args in [
        json!({"labels": {"zone": "a"}}),
        json!({"labels": {"absent": null}, "annotations": {"absent": null}}),
        json!({"taints": ["gpu=yes:NoSchedule", "old:NoExecute"]}),
        json!({"taints": ["none-", "gpu:NoExecute-"]}),
        json!({}),
    ] {
        assert_eq!(change(&args), None, "{args}");
    }
    assert_eq!(WantedNode::uncordoned().unwrap().change(&node()), None);
}

#[test]
fn a_patch_names_only_what_changes() {
    let got = change(&json!({
        "labels": {"zone": "b", "rank": 3, "spare": true, "old": null},
        "annotations": {"note": "x=y"},
    }))
    .unwrap();
    assert_eq!(
        got.fields.unwrap(),
        json!({"metadata": {
            "labels": {"zone": "b", "rank": "3", "spare": "true", "old": null},
            "annotations": {"note": "x=y"},
        }})
    );
    assert_eq!(got.taints, None);
    assert_eq!(
        got.said,
        "annotation note=x=y, label rank=3, label spare=true, label zone=b, no label old=, \
         no label zone=a"
    );
    assert!(got.diff.contains("-label zone=a\n") && got.diff.contains("+label zone=b\n"));
}

#[test]
fn taints_that_are_not_named_stay_with_all_they_have() {
    let old = json!({"key": "old", "effect": "NoExecute", "timeAdded": "2026-01-01T00:00:00Z"});
    let gpu = |value: &str| json!({"key": "gpu", "value": value, "effect": "NoSchedule"});
    let cases = [
        (json!(["gpu=no:NoSchedule"]), json!([old, gpu("no")])),
        (json!(["gpu:NoSchedule-"]), json!([old])),
        (json!(["old-", "gpu-"]), json!([])),
        (
            json!(["gpu=yes:NoExecute"]),
            json!([old, gpu("yes"), {"key": "gpu", "value": "yes", "effect": "NoExecute"}]),
        ),
    ];
    for (taints, want) in cases {
        let got = change(&json!({"taints": taints})).unwrap();
        let patch = json!([
            {"op": "test", "path": "/spec/taints", "value": [old, gpu("yes")]},
            {"op": "add", "path": "/spec/taints", "value": want},
        ]);
        assert_eq!((got.taints, got.fields), (Some(patch), None), "{taints}");
    }
    assert_eq!(replace_taints(&[], &node().taints)[0]["value"], Value::Null);
}

#[test]
fn cordoning_and_the_taint_of_a_machine_that_is_off() {
    let got = WantedNode::cordoned().change(&node()).unwrap();
    assert_eq!((got.taints, got.fields), (None, Some(json!({"spec": {"unschedulable": true}}))));
    assert_eq!(got.said, "cordoned");

    let got = WantedNode::out_of_service().unwrap().change(&node()).unwrap();
    assert_eq!(got.fields.unwrap()["spec"]["unschedulable"], true);
    assert_eq!(got.taints.unwrap()[1]["value"][2]["value"], "nodeshutdown");

    let mut off = node();
    off.unschedulable = true;
    WantedNode::out_of_service().unwrap().taints[0].apply(&mut off.taints);
    assert_eq!(off.taints.len(), 3);
    let got = WantedNode::uncordoned().unwrap().change(&off).unwrap();
    assert_eq!(got.fields, Some(json!({"spec": {"unschedulable": null}})));
    assert_eq!(got.taints.as_ref().unwrap()[1]["value"].as_array().unwrap().len(), 2);
    assert!(got.said.starts_with("not cordoned, no taint node.kubernetes.io/out-of"), "{got:?}");
}

#[test]
fn what_cannot_be_read_is_an_argument_that_is_wrong() {
    for args in [
        json!({"taints": ["key"]}),
        json!({"taints": ["key=value"]}),
        json!({"taints": ["key:Never"]}),
        json!({"taints": [":NoSchedule"]}),
        json!({"labels": ["a=b"]}),
        json!({"labels": {"a": {}}}),
    ] {
        assert!(matches!(wanted(&args), Err(ModuleError::Argument { .. })), "{args}");
    }
}

#[test]
fn a_removed_label_is_reported_whatever_its_value() {
    let before = ["label state=cordoned", "not cordoned"].map(str::to_owned);
    assert_eq!(difference(&before, &["cordoned".to_owned()]), "cordoned, no label state=cordoned");
}
