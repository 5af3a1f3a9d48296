//! Finds out how etcd is installed on a host.

use super::{credentials, settings};
use crate::collector::{Answers, Asked, all};
use crate::distributions;
use crate::layout::files;
use regex::regex;
use rrecover_state::distribution::{Deployment, Distribution};
use rrecover_state::layout::{Installation, Layout, parent};
use rrecover_state::paths::EtcdPaths;

/// Returns the installation that belongs to a layout. `declared` are the inventory's paths.
pub(crate) fn read(host: &Answers, layout: &Layout, declared: &EtcdPaths) -> Asked<Installation> {
    let kube = layout.kubernetes_or(declared);
    let pod_ca = layout.pod().and_then(|pod| pod.etcd_paths().swap_remove("ETCD_TRUSTED_CA_FILE"));
    let pod_cert_dir = pod_ca.as_ref().and_then(|ca| ca.strip_suffix("/ca.crt")).map(str::to_owned);
    let mut etcd = Installation {
        unit: layout.unit.clone(),
        manifest: layout.manifest(declared),
        pod_cert_dir: pod_cert_dir.unwrap_or_else(|| format!("{}/etcd", kube.kube_cert_dir)),
        pod_logs: vec![format!("{}/kube-system_etcd-*/etcd/*.log", kube.pod_log_dir)],
        ..Installation::declared(declared)
    };
    if etcd.is(Deployment::Embedded) {
        etcd.env_file.clone_from(&layout.members_file);
    }
    // What follows depends on these answers, which must not cost a round trip each.
    host.guess(|| distributions::adapt_etcd(host, &mut etcd.clone()));
    let _ = (find_manifest(host, &etcd), credentials::of_kubespray(host, layout, declared));
    let usual = format!("{}/pki/etcd", parent(parent(&etcd.manifest)));
    let [is_there, _] = [&etcd.pod_cert_dir, &usual].map(|it| {
        let _ = host.passes("-s", &format!("{it}/ca.crt"));
        host.passes("-d", it)
    });
    let (marks, ca) = (marks(host), credentials::ca_in(host, &layout.cert_dir));
    let [has_manifest, has_env_file] =
        [host.is_file(&etcd.manifest), host.passes("-e", &etcd.env_file)];
    if !is_there? {
        etcd.pod_cert_dir = usual;
    }
    if etcd.deployment.is_none() {
        let is_left = !layout.has_member()
            && (has_kubeadm_ca(host, &etcd)? || find_manifest(host, &etcd)?.is_some());
        match (has_manifest?, has_env_file?) {
            (false, true) => etcd.deployment = Some(Deployment::Host),
            (false, false) if !is_left => detect(&marks?, layout.has_member(), &mut etcd),
            _ => etcd.deployment = Some(Deployment::Kubeadm),
        }
    }
    etcd.is_pod = etcd.is(Deployment::Kubeadm);
    etcd.ca = if etcd.is_pod {
        ["crt", "key"].map(|it| format!("{}/ca.{it}", etcd.pod_cert_dir))
    } else {
        ca?
    };
    distributions::adapt_etcd(host, &mut etcd)?;
    let image = image(host, layout, declared, &etcd);
    settings::add(host, layout, &mut etcd)?;
    let own = credentials::candidates(host, layout, declared, &etcd)?;
    Ok(Installation { image: image?, clients: [own, etcd.clients].concat(), ..etcd })
}

/// Returns the manifest's path: its normal place, or where rrecover or an operator has moved it.
pub(crate) fn find_manifest<'a>(host: &'a Answers, etcd: &Installation) -> Asked<Option<&'a str>> {
    Ok(all(etcd.manifest_places().map(|it| host.passing("-f", &it)))?.concat().first().copied())
}

/// Whether the host has kubeadm's etcd CA. Its directory follows the API server's certificates, which another
/// distribution may keep below its mark.
fn has_kubeadm_ca(host: &Answers, etcd: &Installation) -> Asked<bool> {
    let is_below = |mark: &str| etcd.pod_cert_dir.starts_with(&format!("{mark}/"));
    Ok(Distribution::find(|it| it.mark.is_some_and(is_below)).is_none()
        && host.passes("-s", &format!("{}/ca.crt", etcd.pod_cert_dir))?)
}

/// Returns the distributions whose marks the host has, each with whether it has its environment file too.
fn marks(host: &Answers) -> Asked<Vec<(Distribution, bool)>> {
    let found = all(Distribution::OTHERS.map(|one| {
        let paths = [one.conventions().mark, one.conventions().env_file];
        let [has_mark, has_file] = paths.map(|it| host.passes("-e", it.unwrap_or_default()));
        Ok(has_mark?.then_some((one, has_file?)))
    }))?;
    Ok(found.into_iter().flatten().collect())
}

/// Takes the deployment from the first distribution that fits. If no unit runs its etcd, only the process is known.
fn detect(marks: &[(Distribution, bool)], has_member: bool, etcd: &mut Installation) {
    etcd.distribution = marks.iter().find(|it| !has_member || it.1).map(|it| it.0);
    let Some(conventions) = etcd.distribution.map(Distribution::conventions) else {
        etcd.deployment = has_member.then_some(Deployment::Host);
        return;
    };
    etcd.deployment = Some(conventions.env_file.map_or(Deployment::Process, |_| Deployment::Host));
    if let Some(path) = conventions.env_file {
        path.clone_into(&mut etcd.env_file);
    }
    if let Some(server) = &conventions.server {
        etcd.deployment = conventions.deployment;
        (etcd.unit, etcd.instance) = (server.unit.to_owned(), server.unit.to_owned());
    }
}

/// Returns the image of a pod, of a container, or of the `docker run` in a script that stands in for the binary.
fn image(
    host: &Answers,
    layout: &Layout,
    declared: &EtcdPaths,
    etcd: &Installation,
) -> Asked<String> {
    let first = |regex: &regex::Regex, text: &str| {
        regex.captures(text).map_or_default(|it| it[1].to_owned())
    };
    if let Some(pod) = layout.pod().filter(|it| etcd.is_pod && !it.image.is_empty()) {
        Ok(pod.image.clone())
    } else if etcd.is_pod {
        // A manifest that cannot be parsed may still have that line.
        let text = host.text(find_manifest(host, etcd)?.unwrap_or_default())?;
        Ok(first(regex!(r"image: (\S*)"), &text.unwrap_or_default()))
    } else if etcd.is(Deployment::Container) {
        Ok(settings::container(host)?["Config"]["Image"].as_str().unwrap_or_default().to_owned())
    } else if matches!(etcd.deployment, None | Some(Deployment::Host)) {
        let script =
            files(host, &format!("{}/{}", declared.bin_dir, etcd.unit))?.pop().map(|it| it.1.text);
        let script = script.filter(|it| it.starts_with("#!") && it.contains("docker run"));
        Ok(first(regex!(r"\s([a-z0-9][^=\s]*:[^:\s]*)(?:\s|$)"), &script.unwrap_or_default()))
    } else {
        Ok(String::new())
    }
}
