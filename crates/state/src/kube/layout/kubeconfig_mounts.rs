//! Finds the static pods that mount one of the kubeconfigs that a renewal writes.

use super::kube_layout::KubeLayout;
use crate::kube::adapt::file_name;
use crate::kube::last_ran::PodSpec;

/// The kubeconfigs in the configuration's directory. The administrator's is the first.
const KUBECONFIGS: [&str; 5] =
    ["admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf", "kubelet.conf"];

/// The pods that are restarted by name, each in its turn.
const CONTROL_PLANE: [&str; 4] =
    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];

impl KubeLayout {
    /// Returns the pod, its mount point and the file on the host, for each kubeconfig that a static pod other than the
    /// control plane's mounts. Of a mounted directory, those count that the manifest names, or else `admin.conf`.
    /// A pod that would stay down after it has been stopped is left out.
    pub fn kubeconfig_mounts(&self) -> Vec<[String; 3]> {
        let files = KUBECONFIGS.map(|name| format!("{}/{name}", self.config_dir));
        let mut found = Vec::new();
        let others = self.distinct_pods().filter(|pod| !CONTROL_PLANE.contains(&&*pod.name));
        for pod in others.filter(|pod| pod.spec.as_ref().is_none_or(PodSpec::always_restarts)) {
            for (point, source) in &pod.mounts {
                let Some(source) = source.as_deref().map(|it| it.trim_end_matches('/')) else {
                    continue;
                };
                let mut read: Vec<&String> = files.iter().filter(|file| *file == source).collect();
                if source == &*self.config_dir {
                    read.extend(
                        files.iter().filter(|it| pod.text.contains(&format!("/{}", file_name(it)))),
                    );
                    read.extend(files.first().filter(|_| read.is_empty()));
                }
                let point = point.trim_end_matches('/');
                found.extend(
                    read.into_iter().map(|file| [pod.name.clone(), point.to_owned(), file.clone()]),
                );
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kube::manifest::PodManifest;

    #[test]
    fn a_pod_reads_the_kubeconfig_that_it_mounts_or_names() {
        let pod = |name: &str, source: &str, text: &str| PodManifest {
            name: name.to_owned(),
            path: format!("/etc/kubernetes/manifests/{name}.yaml"),
            mounts: [("/in".to_owned(), Some(format!("/etc/{source}")))].into(),
            text: text.to_owned(),
            ..PodManifest::default()
        };
        let job = "{kind: Pod, metadata: {name: job}, spec: {restartPolicy: OnFailure, containers: [{image: a}]}}";
        let pods = vec![
            PodManifest { spec: PodSpec::parse(job), ..pod("job", "kubernetes", "") },
            pod("kube-vip", "kubernetes/super-admin.conf", ""),
            pod("named", "kubernetes/", "--kubeconfig=/in/kubelet.conf"),
            pod("unnamed", "kubernetes", ""),
            pod("haproxy", "haproxy/admin.conf", ""),
            pod("kube-scheduler", "kubernetes/scheduler.conf", ""),
        ];
        let found = KubeLayout { pods, ..*KubeLayout::usual() }.kubeconfig_mounts();
        let found: Vec<_> = found.iter().map(|[pod, _, file]| (&**pod, file_name(file))).collect();
        assert_eq!(
            found,
            [
                ("kube-vip", "super-admin.conf"),
                ("named", "kubelet.conf"),
                ("unnamed", "admin.conf")
            ]
        );
    }
}
