//! Tests where a restore gets the binaries that its host lacks.

use super::lab::{Lab, three};
use super::refusal;
use super::restore::{restored, tools};
use rrecover_state::status::{EtcdHost, Tools};

#[test]
fn a_missing_tool_is_brought_from_a_host_that_has_it() {
    let restored_with = |there| {
        let lab = three().version("3.6.1").wiped("node2").dead("node3").moved("node3");
        lab.etcd("node1", |etcd| etcd.tools = tools("3.6.1", Some("3.6.1"), None))
            .etcd("node2", |etcd| etcd.tools = tools("3.6.4", None, Some(there)))
    };
    let restore = restored(&restored_with("3.6.4"));
    let source = restore.tool_from.unwrap();
    assert_eq!((source.host.as_str(), source.path.as_str()), ("node2", "/opt/etcdutl"));
    assert_eq!(restore.tool, "etcdutl");
    assert_eq!(refusal(&restored_with("3.5.4")).rule, "I-11", "another version's");
}

/// The only survivor runs etcd's image, and has no binary of its own.
fn without_binaries() -> Lab {
    let runs = Some("registry.test:5000/etcd:3.6.1-0@sha256:00".to_owned());
    let lab = three().version("3.6.1").wiped("node2").dead("node3").moved("node3");
    let none = || Tools { etcd: Some("none".into()), ..Tools::default() };
    lab.etcd("node2", |etcd| etcd.tools = none())
        .etcd("node1", |etcd| etcd.tools = Tools { runs, ..none() })
}

#[test]
fn a_host_without_etcds_image_gets_the_binaries_from_a_peer_or_else_the_backup() {
    let complete = || tools("3.6.4", Some("3.6.4"), Some("3.6.4"));
    let of_peer = restored(&without_binaries().etcd("node2", |etcd| etcd.tools = complete()));
    let source = of_peer.tool_from.unwrap();
    assert_eq!((&*source.host, &*source.version, &*of_peer.tool), ("node2", "3.6.1", "etcdutl"));
    assert!(source.image.unwrap().starts_with("registry.test:5000/etcd:3.6.1-0"));

    let mut alone = without_binaries();
    let refused = refusal(&alone);
    assert_eq!(refused.rule, "I-11");
    alone.wanted.saved_binaries = vec!["/backup/images.tar".into()];
    let alone = alone.etcd("node2", |it| it.tools = tools("3.5.9", Some("3.5.9"), Some("3.5.9")));
    let source = restored(&alone).tool_from.unwrap();
    assert_eq!((&*source.host, &*source.archives[0]), ("", "/backup/images.tar"));
}

#[test]
fn binaries_that_are_only_expected_in_the_image_have_a_fallback() {
    let expected = || {
        let in_image = |it: &mut EtcdHost| it.tools = it.tools.clone().with_those_of_image();
        without_binaries().etcd("node1", in_image)
    };
    assert_eq!(restored(&expected()).tool_from, None, "the host is no source for itself");

    let complete = || tools("3.6.4", Some("3.6.4"), Some("3.6.4"));
    let mut lab = expected().etcd("node2", |etcd| etcd.tools = complete());
    lab.wanted.saved_binaries = vec!["/backup/images.tar".into()];
    let source = restored(&lab).tool_from.unwrap();
    assert_eq!((&*source.host, &*source.archives[0]), ("node2", "/backup/images.tar"));
    assert_eq!(source.image, None, "the host has the image");
}
