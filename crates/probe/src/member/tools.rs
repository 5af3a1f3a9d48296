//! Finds etcd's binaries, on the host or in its container, and asks them for their versions.

use super::process;
use crate::collector::{Answers, Asked, Run, all};
use crate::distributions;
use crate::node::binaries::{self, labelled_version};
use crate::node::processes;
use rrecover_state::distribution::Deployment;
use rrecover_state::distribution::kubespray::defaults::BIN_DIR;
use rrecover_state::layout::{
    ETCD_BINARIES, Installation, KEPT_BINARIES, KubeLayout, Layout, parent,
};
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::Tools;

/// etcd's binaries on a host.
#[derive(Debug, Default)]
pub(crate) struct Binaries {
    pub(crate) tools: Tools,
    /// The directory that is searched first for them.
    pub(crate) directory: String,
    /// The path of the one that reads a database file.
    pub(crate) reader: Option<String>,
}

/// Where an image may have etcd's binaries.
const IN_IMAGE: [&str; 2] = [BIN_DIR, "/usr/bin"];

/// Finds the binaries that the scripts of steps would run.
pub(crate) fn read(host: &Answers, layout: &Layout, declared: &EtcdPaths) -> Asked<Binaries> {
    let (etcd, kube) = (&*layout.installation, layout.kubernetes_or(declared));
    let (of_server, last) = (distributions::etcd_version(host, etcd), of_process(host, etcd));
    let own = layout.etcd_bin_dir().unwrap_or(&declared.bin_dir);
    let paths = |first: &[&str], last: Option<&str>| {
        all(ETCD_BINARIES.map(|name| {
            let found = [
                binaries::in_directories(host, first.iter().copied().chain([own]), name),
                binaries::find(host, &kube, name),
                binaries::in_directories(host, [KEPT_BINARIES].into_iter().chain(last), name),
            ];
            Ok(all(found)?.into_iter().flatten().next())
        }))
    };
    let _ = paths(&[], None);
    let of_image = if etcd.is_pod || !etcd.image.is_empty() { of_image(host, etcd)? } else { None };
    let first = of_image.as_deref().map_or_default(|it| vec![it, KEPT_BINARIES]);
    let [server, etcdctl, etcdutl] =
        paths(&first, last?.as_deref())?.try_into().unwrap_or_default();
    let is_in_image = if of_image.is_none() { has_image(host, etcd, &kube) } else { Ok(false) };
    let [of_etcdctl, of_etcdutl] = [(&etcdctl, "etcdctl version:"), (&etcdutl, "etcdutl version:")]
        .map(|(path, label)| {
            path.as_ref().map_or(Ok(None), |it| labelled_version(host, it, "version", label))
        });
    let is_pod_or_container = etcd.is(Deployment::Kubeadm) || etcd.is(Deployment::Container);
    let named = |image: &str| Some(image.to_owned()).filter(|it| !it.is_empty());
    let tools = Tools {
        etcd: server_version(host, etcd, server.as_deref(), of_image.is_some())?.or(of_server?),
        etcdctl: of_etcdctl?,
        etcdutl: of_etcdutl?,
        etcdutl_path: etcdutl.clone(),
        image: named(etcd.own_image()).filter(|_| !is_pod_or_container),
        runs: named(&etcd.image),
        in_image: false,
    };
    Ok(Binaries {
        tools: if is_in_image? { tools.with_those_of_image() } else { tools },
        directory: of_image.unwrap_or_else(|| own.to_owned()),
        reader: etcdutl.or(etcdctl),
    })
}

fn version_of(host: &Answers, path: &str) -> Asked<Option<String>> {
    labelled_version(host, path, "--version", "etcd Version:")
}

/// Returns the version of `etcd`, unless that is a script that would start a container. The host's own binary stands in
/// for that of an image if it has the same minor version.
fn server_version(
    host: &Answers,
    etcd: &Installation,
    path: Option<&str>,
    is_of_image: bool,
) -> Asked<Option<String>> {
    let is_real = is_of_image || etcd.own_image().is_empty();
    let Some(path) = path.filter(|_| is_real || etcd.is_pod || etcd.is(Deployment::Container))
    else {
        return Ok(None);
    };
    let minor = |version: &str| version.rsplit_once('.').map(|it| it.0.to_owned());
    Ok(version_of(host, path)?.filter(|it| is_real || minor(it) == minor(etcd.image_version())))
}

/// Returns the directory of the image's binaries: inside the running container, or else the saved copy.
fn of_image(host: &Answers, etcd: &Installation) -> Asked<Option<String>> {
    let places = |pid: u32| IN_IMAGE.map(|it| format!("/proc/{pid}/root{it}"));
    for (pid, _) in processes::names(host)?.into_iter().filter(|it| it.1 == "etcd") {
        let _ = ETCD_BINARIES
            .map(|name| binaries::in_directories(host, places(pid).iter().map(|it| &**it), name));
    }
    let (kept, copied_from) =
        (format!("{KEPT_BINARIES}/etcd"), host.first_line(&format!("{KEPT_BINARIES}/image")));
    let running = process::in_container(host, etcd)?.map_or_default(|it| places(it).to_vec());
    if let Some(path) = binaries::in_directories(host, running.iter().map(|it| &**it), "etcd")? {
        return Ok(Some(parent(&path).to_owned()));
    }
    let fits = |version: String| ["", &version].contains(&etcd.image_version());
    let is_kept = !etcd.image.is_empty()
        && host.passes("-x", &kept)?
        && (copied_from? == Some(&etcd.image) || version_of(host, &kept)?.is_some_and(fits));
    Ok(is_kept.then(|| KEPT_BINARIES.to_owned()))
}

/// Returns the directory of the binary of an etcd of which only the process is known.
fn of_process(host: &Answers, etcd: &Installation) -> Asked<Option<String>> {
    let Some(pid) = (if etcd.is(Deployment::Process) { process::any(host)? } else { None }) else {
        return Ok(None);
    };
    let lines = host.run(Run::new("readlink").with([format!("/proc/{pid}/exe")]))?.lines;
    Ok(lines.first().map(|it| format!("/proc/{pid}/root{}", parent(it))))
}

/// Whether a step could take the binaries out of etcd's image. An operator's hosts never need them.
fn has_image(host: &Answers, etcd: &Installation, kube: &KubeLayout) -> Asked<bool> {
    let image = &etcd.image;
    let runtimes = match &*kube.runtime {
        _ if image.is_empty() || etcd.has_operator => vec![],
        _ if !etcd.is_pod => vec!["docker"],
        "" => vec!["containerd", "docker"],
        named => vec![named],
    };
    let client = |name| {
        Ok(Run::of(&binaries::find(host, kube, name)?.unwrap_or_else(|| name.to_owned()))
            .required())
    };
    let found = all(runtimes.into_iter().map(|runtime| {
        let command = match runtime {
            "containerd" => return in_containerd(host, kube, client("ctr")?, image),
            "docker" => client("docker")?.with(["image", "inspect", "--format={{.Id}}", image]),
            "crio" => client("skopeo")?.with([
                "--insecure-policy",
                "inspect",
                "--raw",
                &format!("containers-storage:{image}"),
            ]),
            _ => return Ok(false),
        };
        Ok(host.run(command)?.has_succeeded)
    }))?;
    Ok(found.contains(&true))
}

/// containerd lists an image under its fully qualified name, and drops a tag that a digest follows.
fn in_containerd(host: &Answers, kube: &KubeLayout, ctr: Run, image: &str) -> Asked<bool> {
    let sockets = [
        if &*kube.runtime == "containerd" { &*kube.runtime_socket } else { "" },
        "/run/containerd/containerd.sock",
    ];
    let sockets = all(sockets.map(|it| Ok(host.passes("-S", it)?.then_some(it))))?;
    let Some(socket) = sockets.into_iter().flatten().next() else { return Ok(false) };
    let names =
        ["", "docker.io/", "docker.io/library/"].map(|it| format!(r#"name=="{it}{image}""#));
    let digest = format!(r#"target.digest=="{}""#, image.rsplit('@').next().unwrap_or(image));
    let list = [
        "--address",
        socket,
        "--connect-timeout",
        "3s",
        "--timeout",
        "3s",
        "-n",
        "k8s.io",
        "images",
        "list",
        "-q",
    ];
    Ok(!host.run(ctr.with(list).with(names).with([digest]))?.lines.is_empty())
}
