//! `peer_pods`: gives a new control plane the static pods of its peer that kubeadm does not write, such as kube-vip.

use super::peer_copy::{look, read, write};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::translation::Translation;

pub(super) struct PeerPods;

/// The pods that kubeadm writes.
const OF_KUBEADM: [&str; 4] =
    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];
/// The manifests of a worker's API proxy, which a control plane does not need.
const OF_WORKERS: [&str; 3] = ["nginx-proxy.yml", "nginx-proxy.yaml", "haproxy.yml"];

const PARAMETERS: &[Parameter] = &[
    Parameter::required("from"),
    Parameter::required("node"),
    Parameter::optional("address"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("manifest_dir"),
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for PeerPods {
    signature!("peer_pods", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let from = args.required_text("from")?;
        let peer = context.on(&from).await?;
        let (theirs, ours) =
            tokio::try_join!(kube_layout(&peer, args), kube_layout(context, args))?;
        let address = args.text("address")?.unwrap_or_default();
        let translation = Translation::new(&theirs, &ours, &args.required_text("node")?, &address);
        let mut written = Vec::new();
        for pod in theirs.distinct_pods().filter(|pod| pod.error.is_none() && pod.stem().is_some())
        {
            if OF_KUBEADM.contains(&pod.name.as_str()) || OF_WORKERS.contains(&file_name(&pod.path))
            {
                continue;
            }
            let Some(file) = look(&peer, &pod.path).await? else { continue };
            let text = translation.manifest(&read(&peer, &pod.path).await?);
            if ours
                .pods
                .iter()
                .any(|own| own.path == pod.path && own.text.trim_end() == text.trim_end())
            {
                continue;
            }
            if !context.check {
                write(context, &pod.path, text, &file).await?;
            }
            written.push(pod.name.as_str());
        }
        let verb = if context.check { "would add" } else { "added" };
        Ok(match written.as_slice() {
            [] => Outcome::ok(format!("has the static pods of `{from}`")),
            pods => Outcome::changed(format!("{verb} the static pods {}", pods.join(", "))),
        })
    }
}
