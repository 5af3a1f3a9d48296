//! Has the package manager compare the files of the kubelet and the container runtime with what it has installed.

use crate::ProbeLimits;
use crate::collector::{Answers, Collector, Run, all};
use rrecover_ssh::{Connection, RunAs};

/// The packages of the kubelet, its unit files and the runtimes. Those that are not installed are skipped.
const PACKAGES: [&str; 5] = ["kubelet", "kubeadm", "containerd", "containerd.io", "cri-o"];

/// Returns the paths of the files whose content differs.
pub async fn modified_files(connection: &dyn Connection, run_as: Option<RunAs>) -> Vec<String> {
    let reader = |host: &Answers| {
        let commands = ["dpkg --verify", "rpm --verify --noscripts --nodeps"];
        let outputs = all(commands.map(|it| host.run(Run::new(it).with(PACKAGES))))?;
        Ok(outputs.iter().flat_map(|it| it.lines).filter_map(|it| modified(it)).collect())
    };
    let limits = ProbeLimits::default();
    Collector::new(connection, run_as, &limits, "").read(reader).await.unwrap_or_default()
}

/// Parses a line of either tool. A `5` in the third column marks another digest.
fn modified(line: &str) -> Option<String> {
    (line.get(2..3)? == "5").then(|| Some(line[line.find('/')?..].to_owned()))?
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_another_content_counts() {
        let lines = ["??5?????? c /a b", "S.5....T.    /c", ".......T.  c /d", "missing     /e"];
        assert_eq!(Vec::from_iter(lines.into_iter().filter_map(super::modified)), ["/a b", "/c"]);
    }
}
