//! Reads the container runtime's service, and asks the runtime what it lacks to start a container.

use super::{binaries, quoted, service};
use crate::collector::{Answers, Asked, Log, Run, all};
use regex::regex;
use rrecover_state::kube::facts::CriFacts;
use rrecover_state::kube::service::Service;
use rrecover_state::layout::KubeLayout;

/// The units of the container runtimes.
pub(super) const UNITS: [&str; 3] = ["containerd", "crio", "docker"];

/// Returns the first runtime that is installed.
pub(super) fn installed(host: &Answers) -> Asked<Option<&'static str>> {
    let units = all(UNITS.map(|it| host.unit(it)))?;
    Ok(UNITS.into_iter().zip(units).find(|it| it.1.exists()).map(|it| it.0))
}

/// Returns the unit of the runtime that the kubelet's endpoint names, or else of the first that is installed. If the
/// endpoint's socket exists but the usual unit does not, another unit serves it.
pub(super) fn unit<'a>(host: &Answers, layout: &'a KubeLayout) -> Asked<Option<&'a str>> {
    let (installed, named) = (installed(host)?, &*layout.runtime);
    let is_other = named.is_empty()
        || (!host.unit(named)?.exists() && host.passes("-S", &layout.runtime_socket)?);
    Ok(if is_other { installed } else { Some(named) })
}

/// Returns the files of the runtime's unit, its configuration and its helpers.
pub(super) fn files(host: &Answers, layout: &KubeLayout, unit: &str) -> Asked<Service> {
    let helpers = binaries::helpers(host, layout);
    let drop_ins = if unit == "crio" {
        host.passing("-e", "/etc/crio/crio.conf.d/*.conf")?
    } else {
        Vec::new()
    };
    let mut files = service::files(host, unit)?;
    let configuration = std::iter::once(&*layout.runtime_config).chain(drop_ins);
    files.reads.extend(configuration.filter(|it| !it.is_empty()).map(str::to_owned));
    Ok(Service { helpers: helpers?, ..files })
}

/// Returns `crictl` with the kubelet's endpoint, if the host has that client.
pub(crate) fn crictl(host: &Answers, layout: &KubeLayout) -> Asked<Option<Run>> {
    let socket = Some(&*layout.runtime_socket).filter(|it| !it.is_empty());
    let endpoint = socket.map(|it| format!("--runtime-endpoint=unix://{it}"));
    Ok(binaries::find(host, layout, "crictl")?.map(|it| Run::of(&it).with(endpoint)))
}

/// Asks a running runtime. Also returns whether it has failed to answer. `errors` are the kubelet's.
pub(super) fn ask(
    host: &Answers,
    layout: &KubeLayout,
    unit: &str,
    errors: Asked<&[String]>,
) -> Asked<(CriFacts, bool)> {
    if !host.unit(unit)?.is_active() {
        return Ok(Default::default());
    }
    let client = crictl(host, layout)?.filter(|_| !layout.runtime_socket.is_empty());
    let error = client.clone().map_or(Ok(None), |it| cri_error(host, unit, it));
    let errors = errors?;
    let has_failed_pull =
        errors.iter().any(|it| it.contains("ErrImage") || it.contains("ImagePull"));
    let images = layout.pod_images().into_iter().filter(|_| has_failed_pull);
    let images =
        all(images.map(|it| Ok((has_image(host, layout, &it)? == Some(false)).then_some(it))));
    // Only the sandbox image is named by the error itself, so it is missing unless the runtime says otherwise.
    let sandbox = match sandbox_image(errors) {
        Some(image) if has_image(host, layout, image)? != Some(true) => Some(image.to_owned()),
        _ => None,
    };
    let error = error?;
    let facts = CriFacts {
        error: error.and_then(quoted),
        unasked: client.is_none(),
        lacks_sandbox_image: sandbox,
        lacks_images: images?.into_iter().flatten().collect(),
        ..CriFacts::default()
    };
    Ok((facts, error.is_some()))
}

/// Returns the line that says why the runtime does not answer a CRI request.
fn cri_error<'a>(host: &'a Answers, unit: &str, crictl: Run) -> Asked<Option<&'a str>> {
    let answer = host.run(crictl.with(["version"]).with_errors())?;
    if answer.has_succeeded {
        return Ok(None);
    }
    // containerd keeps running without its CRI plugin, and only the start of its own log says why.
    let log = format!("journalctl _PID={} -b --no-pager -o cat", host.unit(unit)?.get("MainPID"));
    let plugin = Log { first: 500, ..Log::matching("[Ff]ailed to load plugin.*(cri|CRI)") };
    let own = host.run(Run::new(&log).log(plugin))?.lines.first();
    Ok(Some(own.or(answer.lines.last()).map_or("no answer in time", String::as_str)))
}

/// Whether the runtime has an image; `None` if no client can tell. The kubelet's errors may be from before an import.
fn has_image(host: &Answers, layout: &KubeLayout, image: &str) -> Asked<Option<bool>> {
    if let Some(crictl) = crictl(host, layout)? {
        return Ok(Some(host.run(crictl.with(["inspecti", "-q", image]))?.has_succeeded));
    }
    if &*layout.runtime != "containerd" {
        return Ok(None);
    }
    let Some(ctr) = binaries::find(host, layout, "ctr")? else { return Ok(Some(false)) };
    let address = host
        .passes("-S", &layout.runtime_socket)?
        .then(|| format!("--address={}", layout.runtime_socket));
    let list = Run::of(&ctr).with(address).with(["-n", "k8s.io", "images", "list", "-q"]);
    let ends = [format!("/{image}"), format!("@{}", image.rsplit('@').next().unwrap_or(image))];
    Ok(Some(
        host.run(list)?
            .lines
            .iter()
            .any(|it| it == image || ends.iter().any(|end| it.ends_with(end))),
    ))
}

/// Returns the image that the last error about a sandbox names.
fn sandbox_image(errors: &[String]) -> Option<&str> {
    let image = regex!(
        r#".*(?:(?:sandbox|pull|pulling) image [\\"]*|docker://)([A-Za-z0-9][^\\" ]*[a-z0-9])"#
    );
    let mut errors = errors.iter().rev().filter(|it| it.contains("CreatePodSandbox"));
    errors.find_map(|it| Some(image.captures(it)?.get(1)?.as_str()))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_sandbox_image_is_found_in_the_error_of_each_runtime() {
        for error in [
            r#"failed to get sandbox image \"r.test/pause:3.9\": failed to pull image \"r.test/pause:3.9\": no host"#,
            r#"failed to pull image \"r.test/pause:3.9\": failed to pull and unpack image: failed to resolve image: no host"#,
            r#"failed pulling image \"r.test/pause:3.9\": no host"#,
            "creating pod sandbox: initializing source docker://r.test/pause:3.9: no host",
        ] {
            let errors = [format!("CreatePodSandboxError: desc = {error}")];
            assert_eq!(super::sandbox_image(&errors), Some("r.test/pause:3.9"), "{error}");
        }
    }
}
