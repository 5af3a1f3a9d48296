//! Has kubeadm create a lost file again, from the cluster's configuration and what is known about the host.

use super::Task;
use super::restore::install;
use crate::ModuleError;
use crate::kubeadm::stored::Stored;
use crate::peer_copy::{Seen, read};
use rrecover_base::yaml;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_probe::for_init;
use rrecover_ssh::Input;
use rrecover_state::kube::adapt::other_half;
use rrecover_state::layout::parent;
use rrecover_state::repair::Regeneration;
use serde_json::{Value, json};

pub(super) async fn regenerate(
    task: Task<'_>,
    path: &str,
    how: &Regeneration,
) -> Result<(), ModuleError> {
    let Task { context, args } = task;
    let stored = Stored {
        context: &context.on(&how.read_on).await?,
        args,
        database: how.database.as_deref(),
    };
    let host = kube_layout(context, args).await?;
    if how.phase == Regeneration::KUBELET_CONFIG {
        let shared = stored.config_map("kubelet-config", "kubelet").await?;
        let instance = read(context, &format!("{}/instance-config.yaml", parent(path)))
            .await
            .unwrap_or_default();

        let resolved = "systemctl is-active --quiet systemd-resolved".to_owned();
        let has_resolved = context.must("checking systemd-resolved", resolved).await.is_ok();
        let text = for_node(&shared, &instance, &host.cri_endpoint, has_resolved)?;
        return install(task, path, text, &Seen::of_root("0644")).await;
    }
    let cluster =
        for_host(&stored.config_map("kubeadm-config", "ClusterConfiguration").await?, how)?;
    let configuration = for_init(&host, &cluster, (&how.node, &how.api_server));
    let companion =
        other_half(path).filter(|_| how.phase.starts_with("certs ")).unwrap_or_default();
    let script = task
        .script()?
        .then(&rrecover_shell::for_kubernetes(&host))
        .set("phase", &how.phase)
        .set("target", path)
        .set("companion", &companion)
        .set("server", how.server.as_deref().unwrap_or_default());
    let (what, command) = (format!("creating {path}"), format!("kubeadm init phase {}", how.phase));
    let input = Input::Bytes(configuration.into());
    script
        .then(include_str!("regenerate.sh"))
        .run_with(context, &what, &command, input)
        .await
        .map(drop)
}

fn parse(text: &str) -> Result<Value, ModuleError> {
    let value = yaml::parse("", text).ok().and_then(|all| Some(all.first()?.value()));
    value.filter(Value::is_object).ok_or_else(|| {
        ModuleError::Failed(
            "kubeadm's stored configuration is not valid YAML; nothing was changed".to_owned(),
        )
    })
}

fn format(value: &Value) -> String {
    yaml::write(value, &yaml::Layout { flow: Some(false), ..Default::default() })
}

/// Adds to the kubelets' `shared` configuration what kubeadm sets for each node: the runtime's endpoint, from the
/// node's `instance` configuration or else its `socket`, and the resolver behind systemd-resolved.
pub(super) fn for_node(
    shared: &str,
    instance: &str,
    socket: &str,
    has_resolved: bool,
) -> Result<String, ModuleError> {
    const ENDPOINT: &str = "containerRuntimeEndpoint";
    let (mut own, instance) = (parse(shared)?, parse(instance).unwrap_or_default());
    let endpoint = instance[ENDPOINT].as_str().unwrap_or(socket);
    // Kubelets before 1.27 do not have this field.
    if let Some(field) = own.get_mut(ENDPOINT).filter(|_| !endpoint.is_empty()) {
        *field = endpoint.into();
    }
    if has_resolved && own["resolvConf"].is_null() {
        own["resolvConf"] = "/run/systemd/resolve/resolv.conf".into();
    }
    Ok(format(&own))
}

/// Brings the `ClusterConfiguration` into line with the host's own version, data directory and certificate names.
pub(super) fn for_host(cluster: &str, how: &Regeneration) -> Result<String, ModuleError> {
    let mut cluster = parse(cluster)?;
    let mut set = |section: &str, field: &str, mut new: Value| {
        let Some(Value::Object(fields)) = cluster.pointer_mut(section).filter(|_| !new.is_null())
        else {
            return;
        };
        if let (Value::Array(new), Some(Value::Array(old))) = (&mut new, fields.get(field)) {
            new.extend(old.clone());
        }
        fields.insert(field.to_owned(), new);
    };
    set("", "kubernetesVersion", json!(how.version));
    set("/etcd/local", "dataDir", json!(how.data_dir));
    for (section, field) in [
        ("/apiServer", "certSANs"),
        ("/etcd/local", "serverCertSANs"),
        ("/etcd/local", "peerCertSANs"),
    ] {
        set(section, field, json!(how.names));
    }
    Ok(format(&cluster))
}
