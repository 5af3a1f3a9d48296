use super::{Archive, Runtime, Supply};
use crate::Outcome;
use crate::host_script::HostScript;
use rrecover_clients::IMAGES;
use rrecover_clients::images::{Images, whole};
use rrecover_shell::PREAMBLE;
use rrecover_testing::containerd::{Containerd, Registry};
use rrecover_testing::etcd::context;
use serde_json::json;
use std::path::Path;
use std::process::{Command, Output};

/// An image without a file in it, as an archive that skopeo reads.
const IMAGE: &str = r#"
tar -cf layer.tar -T /dev/null
digest=$(sha256sum layer.tar | cut -d ' ' -f 1)
printf '{"architecture":"amd64","os":"linux","config":{},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$digest" >config.json
printf '[{"Config":"config.json","RepoTags":["localhost/a:1"],"Layers":["layer.tar"]}]' >manifest.json
tar -cf image.tar manifest.json config.json layer.tar
"#;

/// A host with a real storage of images that is its own, and a crictl that shows what is put down.
struct Host(tempfile::TempDir);

impl Host {
    fn new() -> Self {
        let host = Self(tempfile::tempdir().unwrap());
        let place = host.0.path().display();
        let storage = format!(
            "[storage]\ndriver = \"vfs\"\nrunroot = \"{place}/run\"\ngraphroot = \"{place}/graph\"\n"
        );
        std::fs::write(host.0.path().join("storage.conf"), storage).unwrap();
        let crictl = format!(
            "#!/bin/sh\ncase $5 in images) cat {place}/shown ;; pull) echo $6 >>{place}/pulled ;; esac\n"
        );
        rrecover_testing::write_script(host.0.path().join("crictl"), &crictl);
        host
    }

    fn run(&self, script: &str) -> Output {
        let place = self.0.path();
        let script = format!(
            "set -e\nbin_dir={0} manifest_dir={0} client=skopeo\n{PREAMBLE}{IMAGES}\ncd {0}\n{script}",
            place.display()
        );
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).env("CONTAINERS_STORAGE_CONF", place.join("storage.conf"));
        let output = shell.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output
    }

    fn file(&self, name: &str) -> String {
        Path::join(self.0.path(), name).display().to_string()
    }
}

/// CRI-O itself is no package of Debian's: its storage is real here, and what shows it to the host is not.
#[test]
fn images_go_from_one_cri_o_to_another() {
    let (from, to) = (Host::new(), Host::new());
    let copy =
        "skopeo --insecure-policy copy -q docker-archive:image.tar containers-storage:localhost";
    from.run(&format!(
        "{IMAGE}{copy}/a:1\n{copy}/b:2\nprintf 'ID: x\\nRepoTags: %s\\n' localhost/a:1 localhost/b:2 >shown"
    ));
    let shown = String::from_utf8(from.run("look").stdout).unwrap();
    assert_eq!(Images::read(&shown).present, ["localhost/a:1", "localhost/b:2"]);
    from.run("save localhost/a:1 localhost/b:2 >all.tar");
    to.run(&format!("load localhost/a:1 localhost/b:2 <{}", from.file("all.tar")));
    to.run("skopeo inspect containers-storage:localhost/a:1 && skopeo inspect containers-storage:localhost/b:2");

    let [mut all, mut rest] =
        [std::fs::File::open(from.file("all.tar")), std::fs::File::create(to.file("rest.tar"))]
            .map(Result::unwrap);
    let names =
        super::missing::copy_missing(&mut all, &mut rest, &|it| it == "localhost/a:1").unwrap();
    assert_eq!(names, ["localhost/b:2"]);
    Host::new().run(&format!(
        "load localhost/b:2 <{} && skopeo inspect containers-storage:localhost/b:2",
        to.file("rest.tar")
    ));
}

/// `save` is a stand-in that counts its calls.
#[tokio::test]
async fn hosts_that_need_the_same_images_share_one_export() {
    let directory = tempfile::tempdir().unwrap();
    let calls = directory.path().join("calls");
    let runtime = HostScript::default()
        .set("calls", calls.to_str().unwrap())
        .then(r#"save() { echo "$1" >>"$calls"; printf %s "$1"; }"#);
    let from = context("peer", directory.path());
    let export = async |name: &str| {
        Archive::export((&from, &from), ("ctr", &runtime), &[name.to_owned()]).await.unwrap()
    };
    let (first, second, other) = tokio::join!(export("a"), export("a"), export("b"));
    let read = |path: &Path| std::fs::read_to_string(path).unwrap();
    assert_eq!(export("a").await.path(), first.path());
    assert_eq!(read(&calls).lines().count(), 2);
    assert_eq!(read(&other.path()), "b");
    let path = second.path();
    drop(first);
    assert_eq!(read(&path), "a");
    drop(second);
    assert!(!path.exists());
}

/// `ctr` is a stand-in that lists an index without its second platform, and an image that shares its layer.
#[test]
fn images_are_read_from_the_content_store_only_if_it_has_all_their_layers() {
    const STORE: &str = r#"
        client=ctr runtime_root=$PWD store=io.containerd.content.v1.content/blobs/sha256 r=containerd.io/gc.ref.content
        mkdir -p $store && (cd $store && touch index a b config layer other)
        layer=,$r.l.0=sha256:layer
        save() { touch exported && tar -cf - exported; }
        ctr() {
            [ $3 = content ] || { echo 'a:1 type sha256:index'; echo 'b:1 type sha256:b'; return; }
            echo "sha256:index 1B 1 hour $r.m.0=sha256:a,$r.m.1=sha256:arm"
            for one in a b; do echo "sha256:$one 1B 1 hour $r.config=sha256:config$layer"; done
        }"#;
    for (change, files) in [
        (":", "a b config index index.json layer oci-layout\n"),
        ("layer=", "exported\n"),
        ("rm $store/layer", "exported\n"),
    ] {
        let list = "send a:1 b:1 | tar -tf - | sed 's,.*/,,' | sort | xargs";
        let output = Host::new().run(&[include_str!("send.sh"), STORE, change, list].join("\n"));
        assert_eq!(String::from_utf8(output.stdout).unwrap(), files, "{change}");
    }
}

const ETCD: &str = "registry.test/etcd:1";

/// Supplies a joining control plane, which `wants` these images too. Each host is the start of its scripts.
async fn supply(peer: &str, host: &str, wants: &[&str]) -> Outcome {
    let directory = tempfile::tempdir().unwrap();
    // Exports are shared by the name of their host.
    let from = context(&directory.path().display().to_string(), directory.path());
    let to = context("new", directory.path());
    let theirs = Runtime::read(&from, HostScript::default().then(peer)).await.unwrap();
    let ours = Runtime::read(&to, HostScript::default().then(host)).await.unwrap();
    let (wanted, required) =
        (wants.iter().map(|it| whole(it)).collect(), theirs.images.essential(true));
    let supply = Supply { peer: from, theirs, ours, wanted, required, pulls_first: true };
    supply.run(&to, "peer").await.unwrap()
}

#[tokio::test]
async fn what_the_peer_has_pulled_is_pulled_by_its_digest_or_else_copied() {
    let registry = Registry::start();
    let peer = Containerd::start(&registry);
    let [etcd, web] = ["etcd", "web"].map(|name| registry.push(name, name).manifest);
    // The kubelet's pulls leave both names. `web` has only its tag, like an image that was imported.
    for image in [ETCD, &format!("registry.test/etcd@{etcd}"), "registry.test/web:1"] {
        peer.run(image);
    }
    for name in ["etcd", "web"] {
        registry.push(name, "moved");
    }
    for pulled in [json!([ETCD]), json!([])] {
        let host = Containerd::start(&registry);
        let outcome = supply(&peer.script(ETCD), &host.script(""), &["registry.test/web:1"]).await;
        assert_eq!(outcome.values["pulled"], pulled, "{outcome:?}");
        let digests = host.sh("ctr -n k8s.io images list | awk '$1 ~ /:1$/ { print $3 }'");
        assert_eq!(digests, format!("{etcd}\n{web}\n"));
        registry.clear();
    }
}

#[test]
fn an_import_moves_no_tag_that_the_host_has() {
    let registry = Registry::start();
    let (old, host) = (Containerd::start(&registry), Containerd::start(&registry));
    for name in ["pause", "app"] {
        registry.push(name, "old");
        old.run(&format!("registry.test/{name}:1"));
    }
    let current = registry.push("app", "current").manifest;
    host.run("registry.test/app:1");
    let files = [(); 2].map(|()| tempfile::NamedTempFile::new().unwrap());
    let [saved, reduced] = [&files[0], &files[1]].map(|it| it.path().display());
    old.sh(&format!("save registry.test/pause:1 registry.test/app:1 >{saved}"));
    let reduce = |has: &dyn Fn(&str) -> bool| {
        let [mut from, mut to] = [&files[0], &files[1]].map(|it| it.reopen().unwrap());
        super::missing::copy_missing(&mut from, &mut to, has).unwrap().is_empty()
    };
    assert!(reduce(&|_| true));
    assert!(!reduce(&|name| name == "registry.test/app:1"));
    let listed = host
        .sh(&format!("load <{reduced} >&2; ctr -n k8s.io images list | awk '{{ print $1, $3 }}'"));
    assert!(listed.contains(&format!("app:1 {current}")) && listed.contains("pause:1"), "{listed}");
}

/// Several images are read from the content store, and a single one is exported.
#[tokio::test]
async fn images_with_a_compatible_second_platform_are_copied() {
    let registry = Registry::start();
    let peer = Containerd::start(&registry);
    let images = ["registry.test/haproxy:1", "registry.test/pause:1"];
    for (name, image) in ["haproxy", "pause"].into_iter().zip(images) {
        registry.push_index(name, "1", &[("base", b"1"), (name, b"2")]);
        peer.run(image);
    }
    registry.clear();
    for wanted in [&images[..], &images[..1]] {
        let host = Containerd::start(&registry);
        let outcome = supply(&peer.script(""), &host.script(""), wanted).await;
        assert_eq!(outcome.values["images"], json!(wanted), "{outcome:?}");
    }
}

#[test]
fn a_compressed_export_fails_with_the_export() {
    let send = r#"save() { echo layers; [ "$1" = whole ]; }
        send_compressed whole | gzip -d; send_compressed damaged >/dev/null || echo failed"#;
    let output = Host::new().run(&[include_str!("send.sh"), send].join("\n"));
    assert_eq!(String::from_utf8(output.stdout).unwrap(), "layers\nfailed\n");
}

#[tokio::test]
async fn an_image_with_a_tag_and_a_digest_is_copied() {
    let registry = Registry::start();
    let (peer, host) = (Containerd::start(&registry), Containerd::start(&registry));
    let digest = registry.push("cilium", "agent").manifest;
    let stored = format!("registry.test/cilium@{digest}");
    peer.run(&stored);
    registry.clear();
    let in_pod = format!("registry.test/cilium:1@{digest}");
    let outcome = supply(&peer.script(""), &host.script(""), &[&in_pod]).await;
    assert_eq!(host.sh("ctr -n k8s.io images list -q").trim(), stored, "{outcome:?}");
    assert!(!supply(&peer.script(""), &host.script(""), &[&in_pod]).await.changed);
}

#[tokio::test]
async fn an_image_of_the_control_plane_without_its_layers_is_pulled_or_fails_the_step() {
    let registry = Registry::start();
    let (peer, host) = (Containerd::start(&registry), Containerd::start(&registry));
    let [etcd, web, _] = ["etcd", "web", "proxy"].map(|name| registry.push(name, name));
    let others = ["registry.test/proxy:1", "registry.test/web:1"];
    for image in [ETCD, others[0], others[1]] {
        peer.run(image);
    }
    peer.discard(&etcd);
    peer.discard(&web);
    registry.clear();
    // No container of the second static pod has ever existed.
    let scripts = (peer.script(&format!("{ETCD} registry.test/mistyped:1")), host.script(""));

    let failed = supply(&scripts.0, &scripts.1, &others).await;
    assert!(failed.failed && failed.changed, "{failed:?}");
    assert!(
        failed
            .msg
            .starts_with("`new` needs the image registry.test/etcd:1, which could be neither"),
        "{failed:?}"
    );

    registry.push("etcd", "etcd");
    let done = supply(&scripts.0, &scripts.1, &others).await;
    assert!(
        !done.failed && done.msg.contains("the kubelet will pull them: registry.test/web:1 ("),
        "{done:?}"
    );
    assert_eq!(host.sh("ctr -n k8s.io images list -q"), format!("{ETCD}\n{}\n", others[0]));
}

/// crictl is a stand-in, and so is the lack of other clients.
#[tokio::test]
async fn cri_o_pulls_without_skopeo_and_what_has_only_a_digest() {
    for (installed, image, listed) in [
        ("crictl", ETCD, "RepoTags: registry.test/etcd:1"),
        ("skopeo", "registry.test/etcd:1@sha256:00", "RepoDigests: registry.test/etcd@sha256:00"),
    ] {
        let (peer, host) = (Host::new(), Host::new());
        std::fs::write(peer.file("shown"), format!("ID: x\n{listed}\n")).unwrap();
        let script = |host: &Host, client: &str| {
            let (directory, only) =
                (host.file(""), format!("command() {{ [ \"$2\" = {installed} ]; }}"));
            format!(
                "bin_dir={directory} runtime=crio client={client} pod_images={image}\n{PREAMBLE}{IMAGES}{only}"
            )
        };
        let outcome = supply(&script(&peer, ""), &script(&host, installed), &[]).await;
        assert_eq!(outcome.values["pulled"], json!([whole(image)]), "{outcome:?}");
        assert_eq!(std::fs::read_to_string(host.file("pulled")).unwrap().trim(), whole(image));
    }
}
