use crate::Context;
use crate::testing::task;
use rrecover_testing::etcd::{Elsewhere, context};
use serde_json::json;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::sync::Arc;

/// The start of an ELF binary for SPARC.
pub(crate) const FOREIGN_BINARY: &[u8] = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\x2b\0";

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_file_comes_over_with_mode_and_owner_and_only_once() {
    let directory = tempfile::tempdir().unwrap();
    let (ours, theirs) = (directory.path().join("ours"), directory.path().join("theirs"));
    for one in [&ours, &theirs] {
        std::fs::create_dir(one).unwrap();
    }
    std::fs::write(theirs.join("etcd"), vec![7; 1 << 20]).unwrap();
    std::fs::set_permissions(theirs.join("etcd"), std::fs::Permissions::from_mode(0o755)).unwrap();
    std::os::unix::fs::chown(theirs.join("etcd"), Some(65534), Some(0)).unwrap();
    let peer = Elsewhere::new(&ours, &theirs);
    let mut context = Context { peers: Arc::new(peer), ..context("node2", directory.path()) };
    let args = json!({"from": "node1", "path": ours.join("etcd")});

    context.check = true;
    assert!(task(&context, "peer_copy", args.clone()).await.unwrap().changed);
    assert!(!ours.join("etcd").exists());
    context.check = false;
    assert!(task(&context, "peer_copy", args.clone()).await.unwrap().changed);
    assert_eq!(std::fs::read(ours.join("etcd")).unwrap(), vec![7; 1 << 20]);
    let found = std::fs::metadata(ours.join("etcd")).unwrap();
    assert_eq!((found.mode() & 0o777, found.uid()), (0o755, 65534));
    assert!(!task(&context, "peer_copy", args.clone()).await.unwrap().changed);

    // Another version is replaced.
    std::fs::write(ours.join("etcd"), "old").unwrap();
    assert!(task(&context, "peer_copy", args.clone()).await.unwrap().changed);
    assert_eq!(std::fs::metadata(ours.join("etcd")).unwrap().len(), 1 << 20);

    std::fs::write(theirs.join("etcd"), FOREIGN_BINARY).unwrap();
    let error = task(&context, "peer_copy", args).await.unwrap_err();
    assert!(error.to_string().contains("another architecture"), "{error}");
    assert_eq!(std::fs::copy(ours.join("etcd"), theirs.join("etcd")).unwrap(), 1 << 20);

    std::fs::create_dir(theirs.join("private")).unwrap();
    std::fs::set_permissions(theirs.join("private"), std::fs::Permissions::from_mode(0o700))
        .unwrap();
    std::os::unix::fs::chown(theirs.join("private"), Some(65534), None).unwrap();
    std::fs::write(theirs.join("private/key"), "key").unwrap();
    let key = json!({"from": "node1", "path": ours.join("private/key")});
    task(&context, "peer_copy", key).await.unwrap();
    let found = std::fs::metadata(ours.join("private")).unwrap();
    assert_eq!((found.mode() & 0o777, found.uid()), (0o700, 65534));

    let missing = json!({"from": "node1", "path": ours.join("etcdutl")});
    assert!(task(&context, "peer_copy", missing).await.is_err());
    let optional = json!({"from": "node1", "path": ours.join("etcdutl"), "optional": true});
    assert!(!task(&context, "peer_copy", optional).await.unwrap().changed);

    // Of several, only those that are named may be missing.
    std::fs::write(theirs.join("etcdctl"), "client").unwrap();
    let paths = ["etcd", "etcdctl", "etcdutl"].map(|name| ours.join(name));
    let several = |optional| json!({"from": "node1", "path": paths, "optional": [optional]});
    assert!(task(&context, "peer_copy", several(&paths[2])).await.unwrap().changed);
    assert_eq!(std::fs::read(&paths[1]).unwrap(), b"client");
    assert!(!task(&context, "peer_copy", several(&paths[2])).await.unwrap().changed);
    assert!(task(&context, "peer_copy", several(&paths[1])).await.is_err());
}
