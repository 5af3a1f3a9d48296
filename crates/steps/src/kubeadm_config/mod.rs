//! `kubeadm_config`: updates the etcd endpoints and control planes listed in kubeadm's stored configuration.
//!
//! The next `kubeadm` run reads the etcd endpoints from a ConfigMap (or, with Kubespray, from a file on the host), and
//! a joining node finds the cluster through another ConfigMap. Both go stale when members change. Only the affected
//! lines are edited. Each object is written back with the resource version that was read, and its old text is saved in
//! the run's directory on the host.

mod edit;
#[cfg(test)]
mod tests;
mod wanted;

use super::host_script::{HostScript, absolute, given, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::common_script;
use rrecover_clients::kubectl::{self, Answer, Kubectl};
use rrecover_ssh::Input;
use serde_json::Value;
use wanted::WantedConfig;

pub(super) struct KubeadmConfig;

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("etcd_endpoints"),
    Parameter::optional("etcd_overrides"),
    Parameter::optional("etcd_quota"),
    Parameter::optional("forget_nodes"),
    Parameter::optional("control_plane_endpoint"),
    Parameter::optional("default_endpoint"),
    Parameter::optional("cluster_info_server"),
    Parameter::optional("file"),
    Parameter::optional("remote_dir"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

/// The maximum number of attempts to update a ConfigMap that another client keeps changing.
const CONFLICTS: usize = 5;

/// A script that backs up the text before an edit, without overwriting the backups of earlier attempts.
const KEEP: &str = "\
set -eu
umask 077
mkdir -p -- \"$KEPT\"
kept=$KEPT/$NAME
tries=0
while [ -e \"$kept\" ]; do
	tries=$((tries + 1))
	kept=$KEPT/$NAME.$tries
done
cat >\"$kept\"
sync \"$kept\" 2>/dev/null || sync
";

/// Replaces a file atomically, keeping its owner, its mode and any symbolic link to it.
const REPLACE: &str = r#"umask 077 && file=$(readlink -f -- "$FILE") && rewrite "$file" cat"#;

#[async_trait]
impl Module for KubeadmConfig {
    signature!("kubeadm_config", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let Ok(wanted) = WantedConfig::read(args) else { return Vec::new() };
        let maps = wanted.maps().into_iter();
        maps.map(|map| format!("kubectl replace --raw {} -f -", map.path())).collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let task = Task {
            context,
            kubectl: Kubectl::new(context, args).await?,
            wanted: WantedConfig::read(args)?,
            kept: format!("{}/kubeadm", run_directory(context, args)?),
            file: given(args, "file")?.map(|file| absolute("file", &file)).transpose()?,
        };
        let mut seen = Vec::new();
        for map in task.wanted.maps() {
            match task.look(map).await? {
                Ok(object) => seen.push((map, object)),
                Err(answer) if context.check && answer.passes() => {
                    let text = "not known until the earlier steps have run";
                    return Ok(Outcome::changed(format!("{text}: {answer}")));
                }
                Err(answer) => return Err(answer.error(&format!("cannot inspect {map}"))),
            }
        }
        task.converge(seen).await
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Map {
    KubeadmConfig,
    ClusterInfo,
}

impl Map {
    fn path(self) -> &'static str {
        match self {
            Self::KubeadmConfig => "/api/v1/namespaces/kube-system/configmaps/kubeadm-config",
            Self::ClusterInfo => "/api/v1/namespaces/kube-public/configmaps/cluster-info",
        }
    }
}

impl std::fmt::Display for Map {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::KubeadmConfig => "ConfigMap kube-system/kubeadm-config",
            Self::ClusterInfo => "ConfigMap kube-public/cluster-info",
        })
    }
}

/// The text of a ConfigMap key or a file, before and after an edit. `place` names the key or the file.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Change {
    place: String,
    before: String,
    after: String,
}

struct Task<'a> {
    context: &'a Context,
    kubectl: Kubectl<'a>,
    wanted: WantedConfig,
    kept: String,
    file: Option<String>,
}

impl Task<'_> {
    /// Reads the ConfigMap. Returns `null` if the optional `cluster-info` does not exist.
    async fn look(&self, map: Map) -> Result<Result<Value, Answer>, ModuleError> {
        Ok(match self.kubectl.get(map.path()).await? {
            Ok(seen) => Ok(seen.value),
            // Clusters without anonymous access have no `cluster-info`; their nodes join with a discovery file.
            Err(Answer::NotFound(_)) if map == Map::ClusterInfo => Ok(Value::Null),
            Err(answer) => Err(answer),
        })
    }

    /// Computes all changes first, and only then writes them.
    async fn converge(&self, seen: Vec<(Map, Value)>) -> Result<Outcome, ModuleError> {
        let mut changes = Vec::new();
        for (map, object) in &seen {
            changes.extend(self.wanted.changes(*map, object)?);
        }
        let file = self.file_change().await?;
        changes.extend(file.clone());
        if changes.is_empty() {
            return Ok(Outcome::ok("is already up to date").with("changes", Vec::<String>::new()));
        }
        let places: Vec<String> = changes.iter().map(|change| change.place.clone()).collect();
        let verb = if self.context.check { "would change" } else { "changed" };
        let mut outcome = Outcome::changed(format!("{verb} {}", places.join(", ")));
        if self.context.diff {
            let diff = |it: &Change| super::diff::lines(&it.place, &it.before, &it.after);
            outcome.diff = changes.iter().map(diff).collect();
        }
        let outcome = outcome.with("changes", places);
        if self.context.check {
            return Ok(outcome);
        }
        let mut done = Vec::new();
        let written = self.write(seen, file, &mut done).await;
        match written {
            Err(error) if !done.is_empty() => Err(ModuleError::Failed(format!(
                "{error}; already changed: {}; run again to continue",
                done.join(", ")
            ))),
            Err(error) => Err(error),
            Ok(()) => Ok(outcome),
        }
    }

    async fn write(
        &self,
        seen: Vec<(Map, Value)>,
        file: Option<Change>,
        done: &mut Vec<String>,
    ) -> Result<(), ModuleError> {
        for (map, object) in seen {
            done.extend(self.write_map(map, object).await?);
        }
        if let Some(change) = file {
            self.keep(&change, "file").await?;
            let input = Input::Bytes(change.after.into_bytes().into());
            let script = common_script().set("FILE", &change.place).then(REPLACE);
            script
                .run_with(self.context, &format!("replacing {}", change.place), "mv", input)
                .await?;
            done.push(change.place);
        }
        Ok(())
    }

    /// Writes a ConfigMap back. After a conflict, reads and edits the ConfigMap again.
    async fn write_map(&self, map: Map, mut object: Value) -> Result<Vec<String>, ModuleError> {
        let failed = |answer: &Answer| answer.error(&format!("cannot change {map}"));
        for _ in 0..CONFLICTS {
            let changes = self.wanted.changes(map, &object)?;
            if changes.is_empty() {
                return Ok(Vec::new());
            }
            for change in &changes {
                self.keep(change, "configmap").await?;
                object["data"][change.key()] = Value::from(change.after.clone());
            }
            match self.kubectl.put(map.path(), &object).await? {
                Ok(()) => return Ok(changes.into_iter().map(|change| change.place).collect()),
                Err(Answer::Conflict(_)) => {}
                Err(answer) => return Err(failed(&answer)),
            }
            object = self.look(map).await?.map_err(|answer| failed(&answer))?;
        }
        Err(failed(&Answer::Conflict(format!("{CONFLICTS} times in a row"))))
    }

    /// Computes the edit to kubeadm's configuration file. Returns `None` if the file is up to date or does not exist.
    async fn file_change(&self) -> Result<Option<Change>, ModuleError> {
        let Some(path) = &self.file else { return Ok(None) };
        let script = format!("if [ -f {0} ]; then echo there; cat {0}; fi", quote(path));
        let output = self.context.must(&format!("reading {path}"), script).await?;
        let text = output.stdout_text();
        let Some(text) = text.strip_prefix("there\n") else { return Ok(None) };
        self.wanted.change_of_file(path, text)
    }

    async fn keep(&self, change: &Change, kind: &str) -> Result<(), ModuleError> {
        let name = format!("{kind}-{}", change.key());
        let input = Input::Bytes(change.before.clone().into_bytes().into());
        let script = HostScript::default().set("KEPT", &self.kept).set("NAME", &name).then(KEEP);
        let what = format!("saving the old text of {}", change.place);
        script.run_with(self.context, &what, "cat", input).await.map(drop)
    }
}

impl Change {
    /// Returns the last component of `place`: the ConfigMap's key, or the file name.
    fn key(&self) -> &str {
        self.place.rsplit(['/', ' ']).next().unwrap_or(&self.place)
    }
}
