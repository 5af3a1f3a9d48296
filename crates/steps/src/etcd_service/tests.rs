use crate::testing::task;
use crate::{Args, Context};
use rrecover_testing::etcd::{Elsewhere, context};
use serde_json::json;
use std::path::Path;
use std::sync::Arc;

/// No process on this machine serves there, so none is taken for the pod's.
const MANIFEST: &str = "spec:\n  containers:\n  - command:\n    - etcd\n    \
    - --advertise-client-urls=https://198.51.100.9:2379\n    image: etcd:9.9.9-0\n";

#[tokio::test]
async fn a_manifest_in_another_place_goes_where_the_plan_says() {
    let directory = tempfile::tempdir().unwrap();
    let (manifests, state) = (directory.path().join("manifests"), directory.path().join("state"));
    std::fs::create_dir(&manifests).unwrap();
    std::fs::write(manifests.join("etcd.yaml"), MANIFEST).unwrap();
    let args = json!({"state": "stopped", "stacked": true, "manifest_dir": manifests});
    let module = crate::modules::find("etcd_service").unwrap();
    let plan = module.preview(&Args(args.as_object().unwrap().clone()));
    let [_, from, to] = plan[0].split(' ').collect::<Vec<_>>()[..] else { panic!("{plan:?}") };
    assert_eq!(Path::new(from), manifests.join("etcd.yaml"));

    let kept = Path::new("/var/lib/rrecover");
    let connection = Arc::new(Elsewhere::new(kept, &state));
    let context = Context { connection, ..context("node1", directory.path()) };
    assert!(task(&context, "etcd_service", args.clone()).await.unwrap().changed);
    assert!(!Path::new(from).exists());
    let moved = state.join(Path::new(to).strip_prefix(kept).unwrap()).join("etcd.yaml");
    assert_eq!(std::fs::read_to_string(moved).unwrap(), MANIFEST);
    assert!(!task(&context, "etcd_service", args).await.unwrap().changed);
}

#[test]
fn a_plan_that_knows_no_directory_names_none() {
    let module = crate::modules::find("etcd_service").unwrap();
    for state in ["started", "stopped"] {
        let args = json!({"state": state, "stacked": true});
        let plan = module.preview(&Args(args.as_object().unwrap().clone())).concat();
        assert!(plan.contains("(the kubelet's manifests)"), "{plan}");
    }
}
