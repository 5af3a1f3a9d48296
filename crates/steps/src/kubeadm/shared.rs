//! Copies the files that control planes share and kubeadm does not create: CAs, keys, etcd's certificates, and files
//! that the administrator configured.

use super::external_ca::is_signed_elsewhere;
use crate::peer_copy::{FILES_AT_ONCE, carry, directories, look, look_at_all, read, write};
use crate::{Args, Context, ModuleError, Outcome};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use rrecover_clients::kube_layout::{inspect, kube_layout};
use rrecover_probe::parts::Inspector;
use rrecover_state::kube::translation::Translation;

pub(super) struct Shared {
    pub(super) cert_dir: String,
    /// The directory of kubeadm's patches, if there are any.
    pub(super) patches: Option<String>,
    paths: Vec<String>,
    /// The files that other static pods mount.
    of_pods: Vec<String>,
}

/// The policy for shared files that already exist on the receiving host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Whole {
    /// Keep an existing file only if it is identical; overwrite it otherwise.
    Same,
    /// Keep any existing file, because it may be specific to the host.
    Any,
}

impl Shared {
    /// Lists the shared files on a control plane. A joining worker only needs kubeadm's patches.
    pub(super) async fn of(
        api: &Context,
        args: &Args,
        control_plane: bool,
    ) -> Result<Self, ModuleError> {
        let (external, layout) = (is_signed_elsewhere(args)?, kube_layout(api, args).await?);
        let list = |host: &Inspector<'_>| {
            let lists =
                control_plane.then(|| (host.shared_files(external), host.files_of_other_pods()));
            host.can_share_files().then(|| lists.unwrap_or_default())
        };
        let Some((paths, of_pods)) = inspect(api, &layout, Some("shared files"), list).await?
        else {
            let (host, certificates) = (api.connection.host(), &layout.kube_cert_dir);
            let why = format!("`{host}` has no API server manifest, or no {certificates}/ca.crt");
            return Err(ModuleError::Failed(why));
        };
        Ok(Self {
            cert_dir: layout.kube_cert_dir.value,
            patches: (!layout.patches.is_empty()).then_some(layout.patch_dir.value),
            paths: paths.into_iter().chain(layout.patches).collect(),
            of_pods: Vec::from_iter(of_pods),
        })
    }

    /// Copies the files that the host lacks, and returns their paths. In check mode, nothing is copied.
    pub(super) async fn bring(
        &self,
        from: &Context,
        to: &Context,
        whole: Whole,
    ) -> Result<Vec<String>, ModuleError> {
        let mut brought = Vec::new();
        let (ours, theirs) =
            tokio::try_join!(look_at_all(to, &self.paths), look_at_all(from, &self.paths))?;
        for ((path, ours), theirs) in self.paths.iter().zip(ours).zip(theirs) {
            if ours.is_some() && whole == Whole::Any {
                continue;
            }
            let Some(theirs) = theirs else {
                let host = from.connection.host();
                return Err(ModuleError::Refused {
                    reason: format!("`{host}` has no {path}, which every control plane needs"),
                    hint: "restore the file from another control plane or a backup, then run again"
                        .to_owned(),
                });
            };
            if ours.is_some_and(|ours| ours.digest == theirs.digest) {
                continue;
            }
            brought.push((path.as_str(), theirs));
        }
        let paths: Vec<&str> = brought.iter().map(|(path, _)| *path).collect();
        if !to.check {
            directories(from, to, &paths).await?;
            let copies = brought.iter().map(|(path, seen)| carry((from, path), to, path, seen));
            let copies: Vec<_> = copies.collect();
            stream::iter(copies).buffer_unordered(FILES_AT_ONCE).try_collect::<Vec<_>>().await?;
        }
        Ok(paths.into_iter().map(str::to_owned).collect())
    }

    /// Copies the files of other static pods, unless the host has its own. Those of the endpoint are adapted.
    pub(super) async fn bring_for_pods(
        &self,
        (from, to): (&Context, &Context),
        translation: &Translation,
    ) -> Result<(), ModuleError> {
        for path in &self.of_pods {
            let (None, Some(file)) = (look(to, path).await?, look(from, path).await?) else {
                continue;
            };
            directories(from, to, &[path]).await?;
            let is_of_endpoint =
                ["keepalived", "haproxy", "nginx"].iter().any(|it| path.contains(it));
            if is_of_endpoint && [".conf", ".cfg", ".sh"].iter().any(|end| path.ends_with(end)) {
                write(to, path, translation.configuration(&read(from, path).await?), &file).await?;
            } else {
                carry((from, path), to, path, &file).await?;
            }
        }
        Ok(())
    }
}

/// Copies the shared files to a control plane that lacks some of them, or to a future control plane.
pub(super) async fn supply(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    let api = context.on(&args.required_text("api_host")?).await?;

    // On a host that is not a node, existing files belong to another cluster.
    let own = kube_layout(context, args).await?;
    let whole = if own.has_joined { Whole::Any } else { Whole::Same };
    let mut shared = Shared::of(&api, args, true).await?;
    // A node has done without the CA keys that none of its pods reads.
    let is_needed = |path: &String| !path.ends_with("ca.key") || own.paths_of_pods().contains(path);
    shared.paths.retain(|path| !own.has_joined || is_needed(path));
    let brought = shared.bring(&api, context, whole).await?;
    if brought.is_empty() {
        return Ok(Outcome::ok("has all shared control plane files"));
    }
    let would = if context.check { "would copy" } else { "copied" };
    Ok(Outcome::changed(format!("{would} {}", brought.join(", "))))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An API server whose admission configuration is mounted over the directory of all configuration, with an external
    /// etcd in kubeadm's layout.
    const MANIFEST: &str = "\
kind: Pod
metadata: {name: kube-apiserver}
spec:
  containers:
  - command:
    - kube-apiserver
    - --admission-control-config-file=/inside/admission.yaml
    - --audit-log-path=ROOT/audit.log
    - --authorization-config=/inside/authorization.yaml
    - --client-ca-file=ROOT/pki/ca.crt
    - --etcd-cafile=ROOT/pki/etcd/ca.crt
    - --etcd-keyfile=ROOT/pki/apiserver-etcd-client.key
    - '--oidc-ca-file=ROOT/pki/oidc.crt'
    - --tls-cert-file=ROOT/pki/apiserver.crt
    image: kube-apiserver
    volumeMounts:
    - mountPath: /inside
      name: admission
    - name: authorization
      mountPath: /inside/authorization.yaml
    - mountPath: ROOT/audit.log
      name: audit
    - mountPath: ROOT
      name: same
  volumes:
  - hostPath:
      path: ROOT/admission/
      type: DirectoryOrCreate
    name: admission
  - name: authorization
    hostPath:
      path: ROOT/authorization-v1.yaml
  - hostPath:
      path: ROOT/audit.log
    name: audit
  - hostPath:
      path: ROOT
    name: same
";

    #[tokio::test]
    async fn files_are_found_through_volumes_and_through_the_files_that_name_them() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().display().to_string();
        let shared = [
            ("admission/admission.yaml", "- path: /inside/security.yaml\n- path: rate.yaml"),
            ("admission/rate.yaml", ""),
            ("admission/security.yaml", ""),
            ("authorization-v1.yaml", "kubeConfigFile: \"ROOT/webhook.conf\"\n"),
            ("patches/kube-apiserver0+strategic.yaml", ""),
            ("pki/apiserver-etcd-client.key", ""),
            ("pki/ca.crt", ""),
            ("pki/etcd/ca.crt", ""),
            ("pki/oidc.crt", ""),
            ("pki/webhook.key", ""),
            ("webhook.conf", "client-key: pki/webhook.key\nkubeconfig: ROOT/scheduler.conf"),
        ];
        let own =
            ["audit.log", "kubelet.conf", "kubelet.env", "scheduler.conf", "pki/apiserver.crt"];
        let others = own.map(|name| (name, "")).into_iter();
        for (name, text) in others.chain(shared).chain([("kube-apiserver.yaml", MANIFEST)]) {
            let path = directory.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text.replace("ROOT", &root)).unwrap();
        }
        let args = Args(
            ["kube_config_dir", "manifest_dir"]
                .iter()
                .map(|it| (it.to_string(), (&*root).into()))
                .collect(),
        );
        let found =
            Shared::of(&rrecover_testing::etcd::context("a", directory.path()), &args, true)
                .await
                .unwrap();
        assert_eq!(
            [found.cert_dir, found.patches.unwrap()],
            ["pki", "patches"].map(|it| format!("{root}/{it}"))
        );
        let listed = found.paths.iter().filter(|path| std::path::Path::new(path).is_file());
        let mut listed: Vec<&str> = listed.map(|path| &path[root.len() + 1..]).collect();
        listed.sort_unstable();
        assert_eq!(listed, shared.map(|(name, _)| name));
    }
}
