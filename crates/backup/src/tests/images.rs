//! Tests whether a backup can bring back the control plane's images.

use super::*;
use crate::Silent;
use async_trait::async_trait;
use rrecover_base::error::Failure;
use serde_json::json;

#[async_trait]
impl EtcdHosts for Silent {
    async fn reached(&self) -> Result<Vec<(Host, EtcdPaths)>, Failure> {
        Ok(Vec::new())
    }
}

fn tar(path: &str, content: &[u8]) -> Bytes {
    tar_of(&[(path, content)])
}

fn tar_of(files: &[(&str, &[u8])]) -> Bytes {
    let (mut builder, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_gnu());
    for (path, content) in files {
        header.set_size(content.len() as u64);
        builder.append_data(&mut header, path, *content).unwrap();
    }
    builder.into_inner().unwrap().into()
}

/// The archive of `api:1` for amd64, as Docker writes it.
fn of_docker() -> Bytes {
    let images = br#"[{"RepoTags": ["api:1"], "Config": "c"}, {"RepoTags": null, "Config": "c"}]"#;
    tar_of(&[("manifest.json", images), ("c", br#"{"architecture": "amd64"}"#)])
}

/// The files of a control plane whose API server has this image and annotation.
fn files(image: &str, annotation: &str) -> (&'static str, Content, Bytes) {
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "kube-apiserver", "annotations": {annotation: ""}},
        "spec": {"containers": [{"name": "kube-apiserver", "image": image}]},
    });
    (
        "a",
        Content::Files,
        tar("etc/kubernetes/manifests/kube-apiserver.yaml", pod.to_string().as_bytes()),
    )
}

fn of_kubeadm(image: &str) -> (&'static str, Content, Bytes) {
    files(image, "kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint")
}

impl Site {
    /// Takes a backup with a snapshot and these parts, and returns what it lacks.
    async fn lacks(
        &self,
        id: &str,
        parts: &[(&str, Content, Bytes)],
        missing: &[Missing],
    ) -> Vec<String> {
        let parts = [parts, &[("a", Content::EtcdSnapshot, "saved".into())]].concat();
        let change =
            |it: &mut Manifest| (it.cluster_uid, it.missing) = (Some("uid".into()), missing.into());
        self.take_with(id, OURS, &["a"], &parts, change).await;
        let (store, trusted, identities) = (&self.store, &self.trusted(), &self.identities);
        let (console, hosts) = (&Silent, &Silent);
        let replay = Replay {
            store,
            trusted,
            identities,
            console,
            hosts,
            at: Point::Latest,
            base: None,
            contents: &[],
        };
        replay.lacks(&Backup::trusted(store, id, trusted).await.unwrap().manifest).await.unwrap()
    }
}

#[tokio::test]
async fn the_images_of_the_control_plane_have_to_be_in_this_backup_or_an_older_one() {
    let name = json!({"io.containerd.image.name": "docker.io/library/api:1"});
    let index = json!({"manifests": [{"digest": "sha256:1", "annotations": name}]}).to_string();
    let manifest = br#"{"config": {"digest": "sha256:2"}}"#;
    let containerd = tar_of(&[
        ("index.json", index.as_bytes()),
        ("blobs/sha256/1", manifest),
        ("blobs/sha256/2", b"{}"),
    ]);
    let docker = of_docker();
    for images in [containerd, tar("./1.tar", &docker), docker] {
        let site = Site::new();
        let none = site.lacks("a", &[of_kubeadm("api:1")], &[]).await;
        assert_eq!(
            none,
            ["no backup has the control plane's images, which the tag `programs` saves"]
        );
        let programs = [("a", Content::Programs, "saved".into()), ("a", Content::Images, images)];
        assert_eq!(site.lacks("b", &programs, &[]).await, [""; 0]);
        assert_eq!(site.lacks("c", &[of_kubeadm("api:1")], &[]).await, [""; 0]);
        let upgraded = site.lacks("d", &[of_kubeadm("api:2")], &[]).await;
        assert_eq!(
            upgraded,
            ["backup b lacks the image docker.io/library/api:2, which kube-apiserver on a runs"]
        );

        let (what, reason) = (Content::Images.words(), "the control plane needs pause".to_owned());
        let reason = BackupError::Source { host: "a".into(), what, reason }.to_string();
        site.lacks("e", &programs, &[Missing { host: "a".into(), reason }]).await;
        let sandbox = site.lacks("f", &[of_kubeadm("api:1")], &[]).await.concat();
        assert!(
            sandbox.starts_with("in backup e,") && sandbox.ends_with("needs pause"),
            "{sandbox}"
        );
    }
}

#[tokio::test]
async fn images_have_to_be_for_the_architecture_of_their_host() {
    let kubelet =
        |machine: u8| tar("usr/bin/kubelet", &[b"\x7fELF", &[0; 14][..], &[machine, 0]].concat());
    let parts = |machine| {
        [
            of_kubeadm("api:1"),
            ("a", Content::Programs, kubelet(machine)),
            ("a", Content::Images, of_docker()),
        ]
    };
    assert_eq!(Site::new().lacks("a", &parts(62), &[]).await, [""; 0]);
    let on_arm = Site::new().lacks("a", &parts(183), &[]).await;
    assert_eq!(
        on_arm[0],
        "a could not import its images in backup a: api:1 is for amd64, not arm64"
    );
}

#[tokio::test]
async fn a_rebuild_gets_no_binaries_of_a_load_balancer() {
    let (site, hosts) = (Site::new(), ["plane", "member", "lb"]);
    let parts = hosts.map(|host| (host, Content::Programs, "saved".into()));
    let addressed = |it: &mut Manifest| it.hosts[1].address = Some("10.0.0.1".into());
    site.take_with("a", OURS, &hosts, &parts, addressed).await;
    let backup = Backup::trusted(&site.store, "a", &site.trusted()).await.unwrap();
    let into = site.directory.path().join("opened");
    download(&backup, &site.identities, &into, &Silent).await.unwrap();
    let path = |host| into.join(format!("{host}.programs.tar")).display().to_string();
    assert_eq!(opened(&into).unwrap().programs, ["plane", "member"].map(path));
}

#[tokio::test]
async fn a_distribution_that_brings_its_own_images_needs_none() {
    assert_eq!(Site::new().lacks("a", &[files("api:1", "other")], &[]).await, [""; 0]);
}
