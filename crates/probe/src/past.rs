//! Reads evidence of what a host last ran from etcd's data: its directories, and the objects in one of them.

use super::read_copy;
use super::stored::{progress_of, time_of};
use indexmap::{IndexMap, IndexSet};
use rrecover_base::quote;
use rrecover_formats::snapshot_file::bolt::{BoltError, Database};
use rrecover_formats::{kube_object, kube_pod};
use rrecover_ssh::{Command, Connection, RunAs};
use rrecover_state::kube::last_ran::{DataDirectory, Mirror, Objects};
use rrecover_state::status::WORKING_DIRECTORIES;
use std::time::Duration;

/// The timeout for searching a host, and reading the revisions of what is found.
const SEARCH: Duration = Duration::from_secs(60);

/// The resources that configure mutating admission.
pub(super) const MUTATORS: [&str; 2] =
    ["mutatingwebhookconfigurations", "mutatingadmissionpolicies"];

/// The ConfigMap in `kube-system`, and the key in it, that has kubeadm's configuration of the cluster.
pub(super) const CLUSTER_CONFIGURATION: (&str, &str) = ("kubeadm-config", "ClusterConfiguration");
/// The same for the kubelets.
pub(super) const KUBELET_CONFIGURATION: (&str, &str) = ("kubelet-config", "kubelet");

/// Returns the script that prints the directories with etcd's data.
fn search_script(named: &[String]) -> String {
    let words: Vec<_> = named.iter().collect::<IndexSet<_>>().iter().map(|it| quote(it)).collect();
    let labels = WORKING_DIRECTORIES.map(|(_, label)| label).join(" ");
    format!(
        "labels='{labels}'\nset -- {}\n{}",
        words.join(" "),
        include_str!("data_directories.sh")
    )
}

/// Finds every directory with etcd's data on a host, starting with those that are `named`; `None` after a timeout.
pub async fn data_directories(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    named: &[String],
) -> Option<Vec<DataDirectory>> {
    let script = search_script(named);
    let search = async {
        let output = connection.run(Command::new(script).run_as(run_as.clone())).await.ok()?;
        let text = output.success().then(|| output.stdout_text())?;
        let (mut known, mut found) = (IndexMap::new(), IndexMap::new());
        for (file, path) in text.lines().filter_map(|line| line.split_once(' ')) {
            if !known.contains_key(file) {
                let database = format!("{path}/member/snap/db");
                let (progress, written) = tokio::join!(
                    progress_of(connection, run_as.clone(), &database),
                    time_of(connection, run_as.clone(), &database)
                );
                known.insert(file, (progress.map(|it| it.revision), written));
            }
            let (revision, written) = *known.get(file)?;
            found.insert(path, DataDirectory { path: path.to_owned(), revision, written });
        }
        Some(found.into_values().collect())
    };
    tokio::time::timeout(SEARCH, search).await.ok()?
}

/// Reads the mirror pods, kubeadm's configurations, the nodes' versions and the encryption keys in use from a copy of a data directory.
///
/// # Errors
/// The reason why the database could not be copied or read.
pub async fn stored_objects(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    directory: &str,
) -> Result<Objects, String> {
    read_copy(connection, run_as, &format!("{directory}/member/snap/db"), objects).await
}

fn objects(database: &mut Database<'_>) -> Result<Objects, BoltError> {
    let (mut mirrors, mut versions, mut keys) = (IndexMap::new(), IndexMap::new(), IndexMap::new());
    let (mut mutates_pods, mut configurations) = (false, IndexMap::new());
    database.revisions("/", |key, value| {
        let value = value.unwrap_or_default();
        if key.contains("/pods/kube-system/") {
            let decoded = kube_pod::pod(&value);
            if let Some(mut new) = decoded
                .and_then(|(pod, is_partial)| Some(Mirror { is_partial, ..Mirror::of(&pod)? }))
            {
                new.was_ready |=
                    mirrors.shift_remove(&new.pod.uid).is_some_and(|old: Mirror| old.was_ready);
                mirrors.insert(new.pod.uid.clone(), new);
            }
        } else if MUTATORS.iter().any(|kind| key.contains(&format!("/{kind}/"))) {
            // A rule's resources are field 3 of its protobuf message. Encrypted or in JSON, it may name anything.
            let has = |field: &[u8]| value.windows(field.len()).any(|it| it == field);
            mutates_pods |= (!value.is_empty() && !value.starts_with(b"k8s\0"))
                || [&b"\x1a\x04pods"[..], b"\x1a\x06pods/*", b"\x1a\x01*", b"\x1a\x03*/*"]
                    .into_iter()
                    .any(has);
        } else if let Some((_, name)) = key.split_once("/configmaps/kube-system/kube") {
            let map = kube_object::decode::<kube_object::ConfigMap>(&value);
            configurations.insert(format!("kube{name}"), map);
        } else if key.contains("/minions/") {
            versions.extend(kube_object::node_versions(&value));
        }
        match kube_object::encryption_key(&value) {
            Some(name) => keys.insert(key, name),
            None => keys.swap_remove(&key),
        };
    })?;
    let keys: IndexSet<String> = keys.into_values().collect();
    let configuration =
        |(name, key): (&str, &str)| configurations.get(name)?.as_ref()?.data.get(key).cloned();
    Ok(Objects {
        cluster_configuration: configuration(CLUSTER_CONFIGURATION),
        kubelet_configuration: configuration(KUBELET_CONFIGURATION),
        mirrors: mirrors.into_values().rev().collect(),
        mutates_pods,
        versions,
        encryption_keys: Some(Vec::from_iter(keys)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_state::status::beside_data;

    #[test]
    fn the_working_directories_of_runs_are_not_found() {
        let root = tempfile::tempdir().unwrap();
        let data = format!("{}/etcd", root.path().display());
        let run = "01MBJW4ZH6Q5YGKA8FZK39DFNQ";
        let of_runs = WORKING_DIRECTORIES.map(|(_, label)| beside_data(&data, false, label, run));
        let by_hand = format!("{data}.old");
        for directory in of_runs.iter().chain([&by_hand]) {
            std::fs::create_dir_all(format!("{directory}/member/snap")).unwrap();
            std::fs::write(format!("{directory}/member/snap/db"), "data").unwrap();
        }
        // A stand-in for `timeout`, because this machine may be busy.
        let script = format!(
            "timeout() {{ shift; \"$@\"; }}\n{}",
            search_script(std::slice::from_ref(&data))
        );
        let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        let paths = text.lines().filter_map(|line| Some(line.split_once(' ')?.1));
        assert_eq!(paths.filter(|it| it.starts_with(&data)).collect::<Vec<_>>(), [by_hand]);
    }
}
