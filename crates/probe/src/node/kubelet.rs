//! Reads the kubelet's service, and the errors in its log.

use super::inputs::paths_in;
use super::processes::{self, Components};
use super::{binaries, last, service, shortened};
use crate::collector::{Answers, Asked, Log, Run, Status, all};
use crate::manifest::CONTROL_PLANE;
use crate::scrubber::redact_quote;
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::kube::facts::NOT_ADMITTED;
use rrecover_state::kube::kubeconfig;
use rrecover_state::kube::service::Service;
use rrecover_state::layout::KubeLayout;
use std::collections::HashMap;

/// The name of the kubelet's unit and binary.
pub(super) const UNIT: &str = "kubelet";

/// The most errors that are kept of one log.
pub(super) const MOST_ERRORS: usize = 25;

/// Within how many seconds a kubelet has read a manifest, and has admitted or rejected its pod.
const ADMITTED: i64 = 120;

/// Returns the files of the kubelet's unit, of its configuration, and of its kubeconfig.
pub(super) fn files(host: &Answers, layout: &KubeLayout) -> Asked<Service> {
    let (mut files, needs) = (service::files(host, UNIT)?, layout.kubelet_needs());
    if !files.needs.is_empty() && !needs.is_empty() {
        let text = host.public_text(&layout.kubelet_kubeconfig)?.unwrap_or_default();
        let fields = ["certificate-authority", "client-certificate", "client-key"];
        let named =
            fields.into_iter().flat_map(|it| kubeconfig::values(&text, it)).flat_map(paths_in);
        files.needs.extend(needs.into_iter().map(str::to_owned).chain(named));
    }
    if !layout.kubelet_config_dir.is_empty() {
        let directory = format!("{}/", layout.kubelet_config_dir);
        let search = Run::new("find").with([&*directory, "-name", "*.conf"]).required();
        files.reads.extend_from_slice(host.run(search)?.lines);
    }
    Ok(files)
}

/// Adds the kubelet's state to its `files`.
pub(super) fn read(host: &Answers, layout: &KubeLayout, files: Service) -> Asked<Service> {
    let service = service::with_exit(host, UNIT, files);
    let unknown_flags =
        if host.unit(UNIT)?.is_failing() { unknown_flags(host, layout)? } else { Vec::new() };
    Ok(Service { unknown_flags, ..service? })
}

/// Returns the flags that the kubelet does not know. It exits at the first, and its help omits hidden flags, so each is tried.
fn unknown_flags(host: &Answers, layout: &KubeLayout) -> Asked<Vec<String>> {
    let log = Run::new("journalctl -u kubelet -n 400 --no-pager -o cat")
        .log(Log::matching("unknown flag"));
    let is_logged = !host.run(log)?.lines.is_empty();
    let Some(binary) = binaries::find(host, layout, UNIT)?.filter(|_| is_logged) else {
        return Ok(Vec::new());
    };
    let command = Run::of(&binary).with(["--help"]).with_errors();
    let help = host.run(command.clone())?;
    let is_listed =
        |flag: &&String| help.lines.iter().any(|it| it.contains(&format!(" --{flag} ")));
    let unlisted = layout.kubelet_flags.iter().filter(|it| help.has_succeeded && !is_listed(it));
    let unknown = unlisted.map(|flag| {
        let said = host.run(command.clone().with([format!("--{flag}")]))?.lines.concat();
        Ok(said.contains(&format!("unknown flag: --{flag}")).then(|| flag.clone()))
    });
    Ok(all(unknown)?.into_iter().flatten().collect())
}

/// Returns the lines with the running kubelet's latest errors. They are not redacted yet.
pub(super) fn errors(host: &Answers) -> Asked<Vec<String>> {
    let Some(pid) = host.unit(UNIT)?.pid() else { return Ok(Vec::new()) };
    let log = |period: &str, regex| {
        let command = format!(
            "journalctl _SYSTEMD_UNIT=kubelet.service _PID={pid} {period} -n 600 --no-pager -o cat"
        );
        host.run(Run::new(&command).log(Log::matching(regex)))
    };
    // After a failed pull, as after a crash, a pod that has run before waits for up to five minutes.
    let earlier = log("--since=-6min --until=-3min", "^[EF][0-9].*Error syncing pod");
    let recent = log("--since=-3min", "^[EF][0-9]");
    Ok(latest(earlier?.lines.iter().chain(recent?.lines)))
}

/// Returns why the running kubelet has not admitted the static pods that do not run. It logs that once, and as no error.
pub(super) fn rejections(host: &Answers, layout: &KubeLayout) -> Asked<Vec<String>> {
    let directory = layout.static_pod_path.as_deref().unwrap_or_default();
    let manifests = all(CONTROL_PLANE.map(|pod| host.status(&format!("{directory}/{pod}.yaml"))));
    let (components, unit) = (Components::read(host, ""), host.unit(UNIT));
    let (components, Some(pid)) = (components?, unit?.pid()) else { return Ok(Vec::new()) };
    let absent = CONTROL_PLANE.into_iter().zip(manifests?).filter(|it| !components.runs(it.0));
    let rejection = |(pod, manifest): (&str, Option<Status>)| {
        let Some(changed) = manifest.map(|it| it.changed) else { return Ok(None) };
        let since = processes::started(host, pid)?.unwrap_or(0).max(changed) - 1;
        let command = format!(
            "journalctl _SYSTEMD_UNIT=kubelet.service _PID={pid} --since=@{since} --until=@{} -n 3000 --no-pager -o cat",
            since + ADMITTED
        );
        let log = Log::matching("Failed to admit pod|Pod admission denied");
        Ok(host.run(Run::new(&command).log(log))?.lines.iter().find_map(|it| rejected(pod, it)))
    };
    Ok(all(absent.map(rejection))?.into_iter().flatten().collect())
}

fn rejected(pod: &str, line: &str) -> Option<String> {
    let [name, why] =
        regex!(r#" pod="([^"]*)".* (?:err|message)="(.*)""#).captures(line)?.extract().1;
    name.starts_with(&format!("kube-system/{pod}-"))
        .then(|| redact_quote(&format!("{name} {NOT_ADMITTED}: {why}")))
}

/// Returns the latest error from each place in the kubelet's code, for each pod or manifest, oldest first.
fn latest<'a>(lines: impl Iterator<Item = &'a String>) -> Vec<String> {
    let (mut errors, mut back_offs) = (IndexMap::<_, &str>::new(), HashMap::new());
    for line in lines {
        let subject = regex!(r#"pod="[^"]*"|[a-z-]*\.yaml"#).find(line).map(|it| it.as_str());
        let key = (line.split_whitespace().nth(3), subject);
        // A container that has not got its image, or whose command does not start, has no log of its own.
        let is_unstarted = errors
            .get(&key)
            .is_some_and(|it| regex!("ImagePull|ErrImage|RunContainerError").is_match(it));
        match regex!("CrashLoopBackOff: ..back-off [^ ]*").find(line).map(|it| it.as_str()) {
            None => drop(back_offs.remove(&key)),
            // That back-off does not replace that error. The next longer one does: the container has started again.
            Some(wait) if is_unstarted && *back_offs.entry(key).or_insert(wait) == wait => {
                continue;
            }
            Some(_) => {}
        }
        errors.shift_remove(&key);
        errors.insert(key, shortened(line, 1200));
    }
    last(&Vec::from_iter(errors.into_values()), MOST_ERRORS)
        .iter()
        .map(ToString::to_string)
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_rejection_of_a_static_pod_is_quoted() {
        let line = r#"I0110 11:00:00.1 7 predicate.go:192] "Failed to admit pod" pod="kube-system/etcd-a" err="no cpu""#;
        assert_eq!(
            super::rejected("etcd", line).unwrap(),
            "kube-system/etcd-a is not admitted: no cpu"
        );
        assert_eq!(super::rejected("kube-scheduler", line), None);
    }

    #[test]
    fn a_failed_pull_or_start_is_the_latest_error_until_the_container_has_started_again() {
        let line = |error: &str| {
            format!(
                r#"E0109 10:00:00.1 7 pod_workers.go:1301] "Error syncing pod" err="{error}" pod="a""#
            )
        };
        let back_off =
            |seconds: u8| line(&format!(r#"CrashLoopBackOff: \"back-off {seconds}s restarting"#));
        let latest = |lines: &[String]| super::latest(lines.iter());
        for error in ["ErrImagePull", "RunContainerError"].map(line) {
            let waiting = [error.clone(), back_off(10), back_off(10)];
            assert_eq!(latest(&waiting), [error]);
            assert_eq!(latest(&[&waiting[..], &[back_off(20)]].concat()), [back_off(20)]);
        }
    }
}
