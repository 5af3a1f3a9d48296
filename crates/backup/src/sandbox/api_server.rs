//! Finds the binary, the options and the encryption keys of the API server that a sandbox imitates.

use crate::saved_files::read_archive;
use rrecover_probe::parts::Inspector;
use rrecover_shell::variables;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::encryption::FLAG;
use rrecover_state::layout::KubeLayout;
use std::io::{self, Cursor, Read as _};
use std::path::Path;
use zeroize::Zeroizing;

const NAME: &str = "kube-apiserver";
const SIBLING: &str = "kube-controller-manager";

/// The flags by which the process of a manifest is recognized.
const OWN: [&str; 2] = ["advertise-address", "etcd-servers"];

/// The flags that decide where objects are in etcd, and which kinds there are.
const SAME: [&str; 5] = [
    "etcd-prefix",
    "feature-gates",
    "runtime-config",
    "service-cluster-ip-range",
    "service-node-port-range",
];

/// Returns the shell code that sets `program`, `server_image` and `same`, and `with_keys` the path `keys`.
pub(super) fn of_host(host: &Inspector<'_>, layout: &KubeLayout, with_keys: bool) -> String {
    let pod = layout.pod(NAME).cloned().unwrap_or_default();
    let written = Vec::from_iter(pod.flags.clone());
    let own = Vec::from_iter(written.iter().filter(|it| OWN.contains(&&*it.0)));
    // Others in the host's containers belong to other clusters. Without a manifest, a unit runs it.
    let running = Vec::from_iter(host.named(NAME).filter_map(|pid| {
        let options = host.flags(pid);
        let [binary, mounts] = ["exe", "ns/mnt"].map(|it| host.link(&format!("/proc/{pid}/{it}")));
        let is_of_host = mounts == host.link("/proc/self/ns/mnt");
        let has_own = own.iter().all(|it| options.contains(it));
        if own.is_empty() { is_of_host } else { has_own }
            .then(|| (format!("/proc/{pid}/root"), binary, options))
    }));
    let (root, binary, options) =
        running.first().map_or(("", "", &written), |it| (&it.0, &it.1, &it.2));
    let in_container = |option, path: &str| {
        Some(format!("{root}{path}"))
            .filter(|it| !root.is_empty() && !path.is_empty() && host.is(option, it))
    };
    let program = in_container("-x", binary).or_else(|| {
        // An operator may have moved the manifest away to stop it.
        let path = format!("{}/{NAME}", layout.bin_dir);
        let (said, runs) = host.run("timeout 5", [&path, "--version"]);
        (runs && pod.version().is_none_or(|it| said.concat() == format!("Kubernetes v{it}")))
            .then_some(path)
    });
    let keys = options.iter().rfind(|it| with_keys && it.0 == FLAG).map(|it| &it.1);
    let keys = keys.map(|path| {
        in_container("-e", path).or_else(|| pod.on_host(path)).unwrap_or_else(|| path.clone())
    });
    let same = options.iter().filter(|it| SAME.contains(&&*it.0));
    let same = same.map(|(name, value)| format!("--{name}={value}"));
    // Without its manifest, the image is that of the controller manager's release.
    let like = layout.pod(SIBLING).filter(|_| pod.image.is_empty());
    let image = like.map_or_else(|| pod.image.clone(), |it| it.image.replace(SIBLING, NAME));
    variables(&[
        ("program", program.unwrap_or_default()),
        ("server_image", image),
        ("same", Vec::from_iter(same).join("\n")),
        ("keys", keys.unwrap_or_default()),
    ])
}

/// Returns the encryption configuration in a control plane's archive of files, which is empty if its API server had
/// none. The inner `Err` is the path of one that the archive lacks.
pub(super) fn saved_keys(archive: &[u8]) -> io::Result<Result<Zeroizing<Vec<u8>>, String>> {
    let files = read_archive(Cursor::new(archive))?;
    let pod =
        files.pods().find(|it| it.name == NAME).and_then(|it| Some(it.spec.as_ref()?.summary()));
    let Some((pod, path)) = pod.as_ref().and_then(|it| Some((it, it.flags.get(FLAG)?))) else {
        return Ok(Ok(Zeroizing::default()));
    };
    let real = files.real_path(pod.on_host(path).as_ref().unwrap_or(path)).unwrap_or_default();
    let mut found = Vec::new();
    for entry in tar::Archive::new(archive).entries()? {
        let (mut entry, mut bytes) = (entry?, Zeroizing::new(Vec::new()));
        entry.read_to_end(&mut bytes)?;
        let text = str::from_utf8(&bytes).unwrap_or_default();
        let has_keys =
            text.lines().any(|it| it.contains("kind") && it.contains("EncryptionConfig"));
        // An old backup may lack the link that leads to the file.
        let saved = Path::new("/").join(entry.path()?);
        let rank = (
            saved != real,
            !saved.ends_with(file_name(path)) && saved.file_name() != real.file_name(),
        );
        if has_keys {
            found.push((rank, bytes));
        }
    }
    Ok(found.into_iter().min_by_key(|it| it.0).map(|it| it.1).ok_or_else(|| path.clone()))
}

#[cfg(test)]
mod tests {
    use super::saved_keys;
    use std::process::Command;

    const FILES: &str = r#"mkdir -p k/manifests srv/keys old; ln -s srv/keys enc; ln -s 2.yaml srv/keys/keys.yaml
        for name in old/keys srv/keys/2; do echo "kind: EncryptionConfiguration # $name" >$name.yaml; done
        cat >k/manifests/kube-apiserver.yaml <<END
kind: Pod
metadata: {name: kube-apiserver}
spec:
  containers:
  - command: [kube-apiserver, --encryption-provider-config, /keys/keys.yaml]
    image: kube-apiserver
    volumeMounts: [{name: e, mountPath: /keys}]
  volumes: [{name: e, hostPath: {path: /enc}}]
END
"#;

    #[test]
    fn the_saved_keys_are_those_that_the_manifest_leads_to() {
        for (saved, expected) in [
            ("old k enc srv", Ok("kind: EncryptionConfiguration # srv/keys/2\n")),
            ("k srv", Ok("kind: EncryptionConfiguration # srv/keys/2\n")),
            ("k enc", Err("/keys/keys.yaml")),
            ("old", Ok("")),
        ] {
            let (directory, script) =
                (tempfile::tempdir().unwrap(), format!("{FILES}tar -cf - {saved}"));
            let archive =
                Command::new("sh").args(["-ec", &script]).current_dir(&directory).output();
            let found = saved_keys(&archive.unwrap().stdout).unwrap();
            let found =
                found.as_ref().map(|it| str::from_utf8(it).unwrap()).map_err(String::as_str);
            assert_eq!(found, expected, "{saved}");
        }
    }
}
