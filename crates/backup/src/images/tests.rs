//! Tests the export of images with a real containerd.

use super::contents::Contents;
use super::{Export, Host};
use bytes::Bytes;
use rrecover_clients::IMAGES;
use rrecover_shell::PREAMBLE;
use rrecover_ssh::LocalConnection;
use rrecover_testing::containerd::{Containerd, Registry};
use std::sync::Arc;

const ETCD: &str = "registry.test/etcd:1";
const PROXY: &str = "registry.test/proxy:1";
const WEB: &str = "registry.test/web:1";

fn host() -> Host {
    Host { connection: Arc::new(LocalConnection::new("here")), run_as: None }
}

async fn archive(export: &Export<'_>) -> Result<Vec<u8>, String> {
    let (into, mut pieces) = tokio::sync::mpsc::channel(100_000);
    export.send(into).await?;
    Ok(std::iter::from_fn(|| pieces.try_recv().ok()).collect::<Vec<Bytes>>().concat())
}

async fn saved(export: &Export<'_>) -> Vec<String> {
    Contents::read(&mut &*archive(export).await.unwrap()).unwrap().names().into_iter().collect()
}

#[tokio::test]
async fn discarded_layers_are_fetched_and_the_image_stays_as_it_is() {
    let (registry, host) = (Registry::start(), host());
    let (old, new) = (Containerd::start(&registry), Containerd::start(&registry));
    let etcd = registry.push("etcd", "first");
    old.run(ETCD);
    let pinned = format!("registry.test/etcd@{}", etcd.manifest);
    old.sh(&format!(
        "ctr -n k8s.io images label {ETCD} pinned=yes && ctr -n k8s.io images tag {ETCD} {pinned}"
    ));
    old.discard(&etcd);
    let list = "ctr -n k8s.io images list | awk '{ print $1, $3, $NF }'";
    let before = old.sh(list);
    registry.push("etcd", "second");

    let export = Export::with(&host, old.script(ETCD), true).await.unwrap();
    assert_eq!(export.lost_essentials(), None);
    assert_eq!(old.sh(list), before);
    registry.clear();
    std::fs::write(new.directory.path().join("images.tar"), archive(&export).await.unwrap())
        .unwrap();
    let loaded = new.sh("load <images.tar && ctr -n k8s.io images check");
    assert!(loaded.contains(&format!("{} complete", etcd.manifest)), "{loaded}");
}

#[tokio::test]
async fn an_image_that_cannot_be_saved_is_named_and_the_others_are_saved() {
    let (registry, host) = (Registry::start(), host());
    let node = Containerd::start(&registry);
    let [etcd, _, web] = ["etcd", "proxy", "web"].map(|name| registry.push(name, name));
    for image in [ETCD, PROXY, WEB] {
        node.run(image);
    }
    node.discard(&web);
    registry.clear();
    let export = Export::with(&host, node.script(ETCD), true).await.unwrap();
    assert_eq!(saved(&export).await, [ETCD, PROXY]);
    assert_eq!(export.lost_essentials(), None);
    let others = export.lost_others().unwrap();
    assert!(
        others
            .starts_with("registry.test/web:1 (containerd has discarded its layers, and fetching"),
        "{others}"
    );

    // Only an export finds this damage.
    node.sh(&format!(
        ": >root/io.containerd.content.v1.content/blobs/{}",
        etcd.layer.replace(':', "/")
    ));
    let mut export = Export::with(&host, node.script(ETCD), true).await.unwrap();
    archive(&export).await.unwrap_err();
    assert!(export.drop_failing().await.unwrap());
    assert_eq!(saved(&export).await, [PROXY]);
    assert!(
        export
            .lost_essentials()
            .unwrap()
            .starts_with("the control plane needs registry.test/etcd:1 (")
    );
}

#[tokio::test]
async fn an_image_with_a_compatible_second_platform_makes_the_round_trip() {
    let (registry, host) = (Registry::start(), host());
    let (old, new) = (Containerd::start(&registry), Containerd::start(&registry));
    registry.push_index("web", "1", &[("one", b"1"), ("two", b"2")]);
    old.run(WEB);
    registry.clear();
    let saved = archive(&Export::with(&host, old.script(WEB), true).await.unwrap()).await.unwrap();
    std::fs::write(new.directory.path().join("images.tar"), &saved).unwrap();
    let digest = "ctr -n k8s.io images list | awk '{ print $1, $3 }'";
    assert_eq!(new.sh(&format!("load <images.tar >&2 && {digest}")), old.sh(digest));

    let contents = Contents::read(&mut &*saved).unwrap();
    assert_eq!(contents.faults(Some(std::env::consts::ARCH)), [""; 0]);
    assert_eq!(contents.faults(None), [""; 0]);
    assert_eq!(contents.faults(Some("s390x")), [format!("{WEB} has no variant for s390x")]);
    let compatible = if cfg!(target_arch = "x86_64") { "386" } else { "arm" };
    assert!(contents.faults(Some(compatible))[0].contains("lacks its manifest"));
    let without_layer = "tar -tvf images.tar | sort -nk 3 | awk 'END { print $NF }' | xargs tar --delete -f images.tar";
    new.sh(without_layer);
    let mut damaged = std::fs::File::open(new.directory.path().join("images.tar")).unwrap();
    let faults = Contents::read(&mut damaged).unwrap().faults(Some(std::env::consts::ARCH));
    assert!(faults[0].contains("lacks a layer"), "{faults:?}");
}

/// crictl is a stand-in, and so is the lack of other clients.
#[tokio::test]
async fn cri_o_without_skopeo_says_what_to_install() {
    let script = format!(
        r#"client= runtime=crio pod_images={ETCD}
        {PREAMBLE}{IMAGES}
        command() {{ [ "$2" = crictl ]; }}
        cri() {{ printf 'ID: 1\nRepoTags: {ETCD}\n'; }}
        "#
    );
    let host = host();
    let export = Export::with(&host, script.clone(), true).await.unwrap();
    assert!(archive(&export).await.unwrap().is_empty());
    let lost = export.lost_essentials().unwrap();
    assert!(lost.contains(ETCD) && lost.contains("`skopeo` for CRI-O"), "{lost}");
    assert_eq!(Export::with(&host, script, false).await.unwrap().lost_essentials(), None);
}
