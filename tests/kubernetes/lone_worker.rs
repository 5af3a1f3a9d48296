//! The only worker is lost: the new one has nobody to copy its API proxy from.

use crate::cut_off::kill_at;
use crate::rehearsal::Rehearsal;
use rrecover_lab::{Fault, Groups};

pub(crate) async fn a_worker_gets_an_api_proxy_although_no_other_worker_is_left(
    cluster: &mut Rehearsal,
) {
    cluster.clear().await;
    let image = cluster.keep_proxy_image("node1", "node2");
    cluster.inflict("node2", Fault::Kill).await.unwrap();
    cluster.remove("node2").exits(0).says("VERIFIED");
    assert_eq!(cluster.add().await.unwrap(), "node3");
    let groups = Groups { kube_node: vec!["node3".to_owned()], ..cluster.groups().clone() };
    cluster.set_groups(groups).unwrap();
    // As Kubespray leaves the first control plane.
    let own = format!("https://{}:6443", cluster.host("node1").unwrap().address);
    cluster
        .on("node1", &format!("sed -i 's,server: .*,server: {own},' /etc/kubernetes/kubelet.conf"))
        .await;
    let scale = [
        &["scale", "-enode_images=all", "-eloadbalancer_apiserver_localhost=true"][..],
        &image.each_ref().map(|one| &one[..]),
    ]
    .concat();
    // The proxy runs by then, and nobody asks it yet.
    assert!(kill_at(cluster, &scale, "let-its-kubelet-ask-the-proxy"));
    cluster.here(&["resume"]).exits(0).says("VERIFIED");

    cluster
        .on("node3", "grep -q 'server: https://localhost:6443' /etc/kubernetes/kubelet.conf")
        .await;
    let server = format!("grep -q 'server {}:6443;'", cluster.host("node1").unwrap().address);
    cluster.on("node3", &format!("{server} /etc/nginx/nginx.conf && pgrep -x nginx")).await;
    cluster.wait_ready(&["node1", "node3"]).await.unwrap();
    cluster.runs_pod("node1", "after", "node3").await;
    assert!(
        cluster
            .rrecover(&[&["play"], &scale[..]].concat())
            .exits(0)
            .said
            .contains("no changes needed")
    );
}

impl Rehearsal {
    /// Lets a control plane have the image of a worker's API proxy, as those that carry workloads do: no registry is
    /// reached here. Gives the variables that name it.
    pub(crate) fn keep_proxy_image(&self, plane: &str, worker: &str) -> [String; 2] {
        let (name, tag) = ("docker.io/library/nginx", "1.22.1");
        let (from, images) = (format!("from={worker}"), format!("images={name}:{tag}"));
        let copy = ["exec", plane, "-b", "-m", "container_images", "--", &from, &images];
        let inventory = self.inventory_path().display().to_string();
        self.here(&[&copy[..1], &["-i", &inventory], &copy[1..]].concat()).exits(0);
        [format!("-enginx_image_repo={name}"), format!("-enginx_image_tag={tag}")]
    }
}
