//! Reads from the static pods where the API server listens, where the certificates are, and which credential to use.

use super::kube_layout::KubeLayout;
use super::located::{Located, Origin};
use super::sources::{Command, Reader};
use crate::directory::parent;
use crate::kube::adapt::file_name;
use crate::kube::last_ran::{PodSpec, damaged};
use crate::kube::manifest::PodManifest;
use crate::url::{bracketed, host_of};
use std::net::IpAddr;

const API_SERVER: &str = "kube-apiserver";
/// The files that kubeadm keeps directly in its certificate directory. A site may have moved some of them.
const CERTIFICATES: [&str; 5] =
    ["ca.crt", "sa.key", "sa.pub", "apiserver.crt", "front-proxy-ca.crt"];
const OF_ROOT: &str = "/root/.kube/config";
/// Where a run moves etcd's manifest to stop the pod.
const STOPPED_ETCD: &str = "/var/lib/rrecover/stopped/etcd.yaml";

impl KubeLayout {
    pub(super) fn read_control_plane(&mut self, reader: &mut Reader<'_>) {
        let mut server = Command::default();
        if let Some(pod) = self.pod(API_SERVER) {
            server.add(pod.flags.clone(), Origin::File, &pod.path);
            self.api_manifest = Located::new(&pod.path, Origin::File, &self.manifest_dir);
        }
        reader.add_process(&mut server, API_SERVER);
        if server.flags.is_empty() {
            self.read_local_endpoint(reader);
        }
        self.take_server(&server);
        self.find_certificates();
        self.find_credential(reader);
        self.find_etcd(reader);
        self.patch_dir.offer_path(
            reader.yaml(&format!("{}/kubeadm-*.yaml", self.config_dir)).get("/patches/directory"),
        );
        self.patches =
            reader.files(&format!("{}/*", self.patch_dir)).iter().map(|it| it.0.clone()).collect();
        let controllers = ["kube-controller-manager", "kube-scheduler"]
            .into_iter()
            .filter_map(|name| self.pod(name));
        self.without_lease =
            controllers.filter(|pod| !has_lease(pod, reader)).map(|pod| pod.name.clone()).collect();
    }

    /// Takes the address and port at which the API server will listen once it runs with `manifest`.
    pub fn expect_server(&mut self, manifest: &PodManifest) {
        let mut server = Command::default();
        server.add(manifest.flags.clone(), Origin::Process, &manifest.path);
        self.api_host = Self::usual().api_host;
        self.take_server(&server);
    }

    fn take_server(&mut self, server: &Command) {
        let is_specific = |it: &Located| it.parse::<IpAddr>().is_ok_and(|ip| !ip.is_unspecified());
        self.api_port.offer(server.flag("secure-port").into_iter().filter(is_port));
        let addresses =
            |flag| Some(server.flag(flag)).filter(|all| all.last().is_some_and(is_specific));
        if let Some(bound) = addresses("bind-address") {
            self.api_host.offer(bound.iter().map(|it| it.with(bracketed(it))));
        }
        if let Some(advertised) = addresses("advertise-address") {
            // The kubelet may have another address, which is no disagreement.
            self.node_address = Located::default();
            self.node_address.offer(advertised);
        }
    }

    /// For a lost manifest: kubeadm points the scheduler at the host's own API server. The URL may also be that of a load
    /// balancer on this host, so it does not overrule the inventory.
    fn read_local_endpoint(&mut self, reader: &mut Reader<'_>) {
        let path = format!("{}/scheduler.conf", self.config_dir);
        let Some(url) = reader.kubeconfig(&path, "server").and_then(|mut all| all.pop()) else {
            return;
        };
        if self.api_port.origin == Origin::Default
            && self.addresses.iter().any(|it| it == host_of(url))
        {
            self.api_port.offer(
                url.rsplit(':')
                    .next()
                    .map(|it| Located::new(it, Origin::File, &path))
                    .filter(is_port),
            );
        }
    }

    /// Takes the directory that most flags name, so that one wrong or moved file does not count.
    fn find_certificates(&mut self) {
        let pods =
            [API_SERVER, "kube-controller-manager"].into_iter().filter_map(|name| self.pod(name));
        let of_pods = pods.flat_map(|pod| {
            pod.inputs_on_host().map(|path| Located::new(path, Origin::File, &pod.path))
        });
        let files = std::iter::once(self.kubelet_ca.clone()).chain(of_pods);
        let all: Vec<_> = files
            .filter(|it| CERTIFICATES.contains(&file_name(it)))
            .map(|it| it.with(parent(&it)))
            .collect();
        let most =
            all.iter().max_by_key(|one| all.iter().filter(|it| it.value == one.value).count());
        self.kube_cert_dir.offer_path(most.cloned());
    }

    /// Root's own kubeconfig counts only if it has a certificate, and no other cluster. The controller manager may read
    /// everything, which is enough for a diagnosis.
    fn find_credential(&mut self, reader: &mut Reader<'_>) {
        const CA: &str = "certificate-authority-data";
        let is_ours = reader.kubeconfig(OF_ROOT, CA)
            == reader.kubeconfig(&self.kubelet_kubeconfig, CA)
            && reader
                .kubeconfig(OF_ROOT, "client-certificate-data")
                .is_some_and(|all| all.len() == 1);
        let [admin, super_admin, controller] = ["admin", "super-admin", "controller-manager"]
            .map(|it| format!("{}/{it}.conf", self.config_dir));
        let server = reader.kubeconfig(&admin, "server").into_iter().flatten().next();
        self.admin_endpoint.offer(server.map(|url| Located::new(url, Origin::File, &admin)));
        for path in
            [Some(&*controller), is_ours.then_some(OF_ROOT), Some(&super_admin), Some(&admin)]
                .into_iter()
                .flatten()
        {
            self.kubeconfig.offer(
                reader
                    .kubeconfig(path, "server")
                    .map(|_| Located::new(path, Origin::File, parent(path))),
            );
        }
    }

    /// A run or an operator may have moved the manifest aside. One with a misplaced line still tells where the data is.
    fn find_etcd(&mut self, reader: &mut Reader<'_>) {
        let own = self
            .pods
            .iter()
            .filter(|pod| pod.stem() == Some("etcd"))
            .map(|it| (&it.path, &it.text));
        let moved = [
            reader.files(STOPPED_ETCD),
            reader.files(&format!("{}/etcd.yaml*", parent(&self.manifest_dir))),
        ];
        self.etcd_pod = own.chain(moved.concat()).next().map(|(path, text)| {
            let is_pod = |text: &String| PodSpec::parse(text).is_some();
            let corrected = if is_pod(text) {
                None
            } else {
                damaged::corrections(text).into_iter().find(is_pod)
            };
            (reader.sources.manifest)(path, corrected.as_ref().unwrap_or(text))
        });
    }
}

fn is_port(value: &Located) -> bool {
    value.parse::<u16>().is_ok_and(|port| port > 0)
}

/// Whether a controller elects its leader with the usual Lease. A flag overrides the scheduler's configuration file.
fn has_lease(pod: &PodManifest, reader: &mut Reader<'_>) -> bool {
    let file = reader
        .yaml(&pod.flags.get("config").and_then(|path| pod.on_host(path)).unwrap_or_default());
    let usual = [
        ("", "leaderElect", "true"),
        ("-resource-name", "resourceName", &pod.name),
        ("-resource-namespace", "resourceNamespace", "kube-system"),
    ];
    usual.into_iter().all(|(flag, field, usual)| {
        let configured = file.get(&format!("/leaderElection/{field}")).pop().map(|it| it.value);
        let value = pod.flags.get(&format!("leader-elect{flag}")).or(configured.as_ref());
        value.is_none_or(|it| it.is_empty() || it.eq_ignore_ascii_case(usual))
    })
}
