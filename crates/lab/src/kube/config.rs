//! Renders the configuration of kubeadm, the kubelet and nginx, and the inventory's Kubernetes variables.

use super::release::Release;
use crate::container::{BALANCER_NAME, here_document};
use crate::state::{Host, Role};
use crate::{ContainerdRelease, Kubernetes, LabError, Runtime, Spec};
use rrecover_base::redact::Secret;
use rrecover_playbook::template::{Scope, Whitespace};
use serde_json::{Value, json};
use std::path::Path;

/// The addresses that Kubernetes gives out: Kubespray's own.
struct Networks {
    services: &'static str,
    pods: &'static str,
    /// The length of a node's part of them.
    node: u8,
    everywhere: &'static str,
}

const IPV4: Networks =
    Networks { services: "10.233.0.0/18", pods: "10.233.64.0/18", node: 24, everywhere: "0.0.0.0" };
const IPV6: Networks = Networks {
    services: "fd85:ee78:d8a6:8607::1000/116",
    pods: "fd85:ee78:d8a6:8607::1:0/112",
    node: 120,
    everywhere: "::",
};

impl Networks {
    fn of(ipv6: bool) -> &'static Self {
        if ipv6 { &IPV6 } else { &IPV4 }
    }
}

/// Where things are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// As Kubespray puts them.
    Kubespray,
    /// As kubeadm does by itself.
    Kubeadm,
}

impl Layout {
    /// Kubespray's own etcd is external, and it installs no packages.
    pub(super) fn of(spec: &Spec) -> Self {
        if spec.is_stacked() || spec.is_packaged() { Self::Kubeadm } else { Self::Kubespray }
    }

    /// Where Kubernetes' certificates are.
    pub(super) fn certificates(self) -> &'static str {
        match self {
            Self::Kubespray => "/etc/kubernetes/ssl",
            Self::Kubeadm => "/etc/kubernetes/pki",
        }
    }

    /// Shell that makes the directories before kubeadm does.
    pub(super) fn prepare(self) -> &'static str {
        match self {
            Self::Kubespray => {
                "mkdir -p /etc/kubernetes/ssl /etc/kubernetes/manifests
                 ln -sfn /etc/kubernetes/ssl /etc/kubernetes/pki"
            }
            Self::Kubeadm => "mkdir -p /etc/kubernetes/manifests",
        }
    }
}

/// A cluster that is to be made.
#[derive(Debug)]
pub(super) struct Cluster<'a> {
    pub(super) kubernetes: &'a Kubernetes,
    pub(super) layout: Layout,
    pub(super) runtime: Runtime,
    pub(super) release: &'a Release,
    pub(super) hosts: &'a [Host],
    /// The tag of the etcd image.
    pub(super) etcd: &'a str,
    pub(super) token: Secret,
    pub(super) certificate_key: Secret,
    pub(super) ipv6: bool,
    /// See [`crate::Flavour::is_plain_kubeadm`].
    pub(super) plain: bool,
    /// See [`Spec::packaged`].
    pub(super) packaged: bool,
    /// The shared endpoint of a packaged lab, if it has one.
    pub(super) shared_endpoint: Option<String>,
    /// Where API servers find the second etcd; empty where there is none.
    pub(super) events: String,
}

impl Cluster<'_> {
    /// The hosts of that role, in order.
    pub(super) fn of_role(&self, role: Role) -> Vec<&Host> {
        self.hosts.iter().filter(|host| host.role == role).collect()
    }

    /// Where a host of that role reaches an API server; empty to keep kubeadm's choice.
    pub(super) fn server(&self, role: Role) -> String {
        match role {
            _ if self.plain => String::new(),
            _ if self.kubernetes.haproxy => format!("https://{BALANCER_NAME}:6443"),
            Role::ControlPlane => "https://127.0.0.1:6443".to_owned(),
            _ => "https://localhost:6443".to_owned(),
        }
    }

    /// Where hosts join: the shared endpoint, the load balancer, or without either the first control plane.
    fn endpoint(&self) -> String {
        if let Some(endpoint) = &self.shared_endpoint {
            return endpoint.clone();
        }
        if self.kubernetes.haproxy {
            return format!("{BALANCER_NAME}:6443");
        }
        let first = self.hosts.iter().find(|host| host.role == Role::ControlPlane);
        first.map_or_else(String::new, |host| format!("{}:6443", host.in_url()))
    }

    /// `kubeadm-config.yaml` of a control-plane host.
    pub(super) fn init(&self, host: &Host) -> Result<String, LabError> {
        self.kubeadm(host, false)
    }

    /// What a further control-plane host or a worker joins with.
    pub(super) fn join(&self, host: &Host) -> Result<String, LabError> {
        self.kubeadm(host, true)
    }

    fn kubeadm(&self, host: &Host, joins: bool) -> Result<String, LabError> {
        let Release { version, api, registry, taint, .. } = self.release;
        let layout = self.layout;
        let networks = Networks::of(self.ipv6);
        let members = self.hosts.iter().filter(|host| host.member);
        let variables = json!({
            "joins": joins,
            "plain": self.plain,
            "packaged": self.packaged,
            "has_endpoint": !self.packaged || self.shared_endpoint.is_some() || self.kubernetes.control_plane > 1,
            "controls": host.role == Role::ControlPlane,
            "node": host.name,
            "address": host.address,
            "version": version,
            "api": api,
            "registry": registry,
            "taint": taint,
            "runtime": self.runtime.socket(),
            "token": self.token.expose(),
            "certificate_key": self.certificate_key.expose(),
            "endpoint": self.endpoint(),
            "certificates": layout.certificates(),
            "members": members.map(Host::in_url).collect::<Vec<_>>(),
            "etcd": self.etcd,
            "events": self.events,
            "names": self.names(),
            "services": networks.services,
            "pods": networks.pods,
            "node_mask": networks.node,
            "node_mask_name": if self.ipv6 { "node-cidr-mask-size-ipv6" } else { "node-cidr-mask-size" },
            "everywhere": networks.everywhere,
            "kubelet": kubelet_configuration(layout, self.release, self.runtime)?,
        });
        render("kubeadm.yaml.j2", include_str!("../templates/kubeadm.yaml.j2"), variables)
    }

    /// Every name and address at which an API server is asked.
    fn names(&self) -> Vec<&str> {
        let fixed = ["kubernetes", "kubernetes.default", "kubernetes.default.svc"];
        let more = ["kubernetes.default.svc.cluster.local", "localhost", "127.0.0.1"];
        let balancer = self.hosts.iter().filter(|host| host.role == Role::Balancer);
        let asked = self.of_role(Role::ControlPlane).into_iter().chain(balancer);
        let mut names: Vec<&str> = [&fixed[..], &more, &[BALANCER_NAME]].concat();
        names.extend(asked.flat_map(|host| [host.name.as_str(), host.address.as_str()]));
        names
    }
}

/// `/etc/kubernetes/kubelet-config.yaml`.
pub(super) fn kubelet_configuration(
    layout: Layout,
    release: &Release,
    runtime: Runtime,
) -> Result<String, LabError> {
    let variables = json!({ "certificates": layout.certificates(), "api": release.api, "runtime": runtime.socket() });
    let text = include_str!("../templates/kubelet-config.yaml.j2");
    render("kubelet-config.yaml.j2", text, variables)
}

/// Renders one of the lab's templates.
pub(super) fn render(name: &str, text: &str, variables: Value) -> Result<String, LabError> {
    let Value::Object(variables) = variables else { return Ok(text.to_owned()) };
    let scope = Scope::default().extend_data(variables);
    scope
        .render_file(Path::new(name), text, Whitespace::default())
        .map_err(|error| LabError::invalid(format!("`{name}`: {error}")))
}

/// `/etc/containerd/config.toml`.
pub(super) fn containerd(spec: &Spec) -> String {
    let (text, plugin) = if spec.containerd_release() == ContainerdRelease::V2 {
        (include_str!("../scripts/kube/containerd-2.toml"), "io.containerd.cri.v1.images")
    } else {
        (include_str!("../scripts/kube/containerd-1.toml"), "io.containerd.grpc.v1.cri")
    };
    let Release { registry, pause, .. } = spec.release();
    let text = text.replace("PAUSE", &format!("{registry}/pause:{pause}"));
    if !spec.is_packaged() {
        return text;
    }
    // The pod network's configuration is placed by hand, so containerd gets no template for it.
    let is_kept = |line: &&str| !line.contains("conf_template") && !line.contains("# Rendered");
    let kept: String = text.split_inclusive('\n').filter(is_kept).collect();
    format!(
        "{kept}\n[plugins.\"{plugin}\".registry]\n  config_path = \"/etc/containerd/certs.d\"\n"
    )
}

/// `/etc/kubernetes/kubelet.env` of a host.
pub(super) fn kubelet_environment(host: &Host, release: &Release, runtime: Runtime) -> String {
    let Host { name, address, .. } = host;
    // Later ones have it in their own settings.
    let runtime = match release.api {
        "v1beta2" => {
            let socket = runtime.socket();
            format!(" --container-runtime=remote --container-runtime-endpoint={socket}")
        }
        _ => String::new(),
    };
    format!(
        "KUBE_LOG_LEVEL=\"--v=2\"\n\
         KUBELET_ADDRESS=\"--node-ip={address}\"\n\
         KUBELET_HOSTNAME=\"--hostname-override={name}\"\n\
         KUBELET_ARGS=\"--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \
         --config=/etc/kubernetes/kubelet-config.yaml --kubeconfig=/etc/kubernetes/kubelet.conf{runtime}\"\n"
    )
}

/// `/etc/nginx/nginx.conf` of a worker: every API server behind localhost:6443.
pub(super) fn nginx(hosts: &[Host]) -> String {
    let servers = hosts
        .iter()
        .filter(|host| host.role == Role::ControlPlane)
        .map(|host| format!("    server {}:6443;\n", host.in_url()))
        .collect::<Vec<_>>()
        .concat();
    let ipv6 = hosts.iter().any(|host| host.address.contains(':'));
    let health = if ipv6 { "listen 8081;\n    listen [::]:8081" } else { "listen 8081" };
    format!(
        "error_log stderr notice;\n\
         worker_processes 2;\n\
         worker_shutdown_timeout 10s;\n\n\
         events {{\n  worker_connections 1024;\n}}\n\n\
         stream {{\n  upstream kube_apiserver {{\n    least_conn;\n{servers}  }}\n\n  \
           server {{\n    listen        127.0.0.1:6443;\n    proxy_pass    kube_apiserver;\n    \
             proxy_timeout 10m;\n    proxy_connect_timeout 1s;\n  }}\n}}\n\n\
         http {{\n  access_log off;\n\n  server {{\n    {health};\n    \
           location /healthz {{\n      return 200;\n    }}\n  }}\n}}\n"
    )
}

/// Shell that gives a host its part of the pods' network. containerd makes that from what the cluster says; for other
/// runtimes a network plugin does, which a lab has none of.
pub(crate) fn pod_network(spec: &Spec, host: &Host) -> String {
    let has_template =
        spec.runtime == Runtime::Containerd && spec.kubespray.is_none() && !spec.runs_rke();
    if spec.kubernetes.is_none() || has_template || host.role.is_in_front() {
        return String::new();
    }
    let number = host.number % 64;
    let subnet = if spec.ipv6 {
        format!("fd85:ee78:d8a6:8607::1:{number:x}00/120")
    } else {
        format!("10.233.{}.0/24", 64 + number)
    };
    let network = pod_network_template(spec.ipv6).replace("{{.PodCIDR}}", &subnet);
    here_document("/etc/cni/net.d/10-pods.conflist", &network)
}

/// Returns the template from which containerd generates the pod network's configuration.
pub(super) fn pod_network_template(ipv6: bool) -> String {
    let network = include_str!("../scripts/kube/pod-network.conflist");
    if ipv6 {
        return network
            .replace("0.0.0.0/0", "::/0")
            .replace("\"ipMasq\": true", "\"ipMasq\": false");
    }
    network.to_owned()
}

/// `group_vars/k8s_cluster.yml` of the inventory.
pub(crate) fn inventory_variables(spec: &Spec) -> String {
    let certificates = Layout::of(spec).certificates();
    let version = spec.release().version;
    let Networks { services, pods, node, .. } = Networks::of(spec.ipv6);
    let six = if spec.ipv6 { "_ipv6" } else { "" };
    let runtime = match spec.runtime {
        Runtime::Containerd => "containerd",
        Runtime::Crio => "crio",
        Runtime::Docker => "docker",
    };
    let (plugin, no_proxy, dns) =
        if spec.addons { ("flannel", false, "coredns") } else { ("cni", true, "none") };
    format!(
        "---\n\
         kube_version: v{version}\n\
         container_manager: {runtime}\n\
         kube_network_plugin: {plugin}\n\
         kube_config_dir: /etc/kubernetes\n\
         kube_cert_dir: {certificates}\n\
         kube_manifest_dir: /etc/kubernetes/manifests\n\
         kube_service_addresses{six}: {services}\n\
         kube_pods_subnet{six}: {pods}\n\
         kube_network_node_prefix{six}: {node}\n\
         kube_proxy_remove: {no_proxy}\n\
         dns_domain: cluster.local\n\
         dns_mode: {dns}\n"
    )
}
