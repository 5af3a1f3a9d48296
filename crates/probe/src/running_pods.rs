//! Finds the pods that run on a host, with any container runtime: the kubelet puts a pod's UID into its cgroup's name.

use crate::collector::{Answers, Asked};
use regex::regex;
use rrecover_state::kube::adapt::file_name;
use std::collections::BTreeMap;

/// Returns `NAMESPACE/NAME` by UID for each pod with a process, except static pods, whose UIDs have no dashes.
pub fn running_pods(host: &Answers) -> Asked<BTreeMap<String, String>> {
    let (cgroups, logs) = (host.texts("/proc/*/cgroup"), host.passing("-e", "/var/log/pods/*"));
    Ok(pods(&cgroups?, &logs?))
}

fn pods(cgroups: &[(&str, String)], logs: &[&str]) -> BTreeMap<String, String> {
    let pattern = regex!("pod([0-9a-f]{8}(?:[-_][0-9a-f]{4}){3}[-_][0-9a-f]{12})");
    let uid = |text: &str| Some(pattern.captures_iter(text).last()?[1].replace('_', "-"));
    // If the host itself runs in a pod, all processes belong to that pod.
    let own = cgroups.iter().find(|it| it.0 == "/proc/self/cgroup").and_then(|it| uid(&it.1));
    let uids = cgroups.iter().flat_map(|it| it.1.lines()).filter_map(uid);
    let named = |uid: String| {
        let name = logs.iter().find_map(|it| file_name(it).strip_suffix(&uid)?.strip_suffix('_'));
        let name = name.map_or_else(|| uid.clone(), |it| it.replacen('_', "/", 1));
        (uid, name)
    };
    uids.filter(|it| own.as_ref() != Some(it)).map(named).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_pods_of_the_api_server_count() {
        let [own, web, other] =
            ["0", "a", "b"].map(|it| "00000000-0000-0000-0000-000000000000".replace('0', it));
        let cgroups = [
            ("/proc/self/cgroup", format!("0::/kubepods/pod{own}/x\n")),
            ("/proc/1/cgroup", format!("0::/kubepods-pod{}.slice/x\n", web.replace('-', "_"))),
            ("/proc/2/cgroup", format!("0::/kubepods/pod{}/x\n", "c".repeat(32))),
            ("/proc/3/cgroup", format!("2:rdma:/\n1:cpu:/kubepods/pod{other}/x\n")),
        ];
        let pods = super::pods(&cgroups, &[&format!("/var/log/pods/shop_web_{web}")]);
        assert_eq!(Vec::from_iter(pods), [(web, "shop/web".to_owned()), (other.clone(), other)]);
    }
}
