//! Replaces a lost file with a copy from a host or a backup, or has kubeadm create it again.

use super::super::kubeadm::stored::{Stored, for_init};
use super::super::peer_copy::{Seen, carry, directories, look, read, write};
use super::super::static_pod::set_arguments;
use super::super::{Context, ModuleError, Outcome, diff};
use super::Task;
use crate::clients::kube_paths::kubernetes_paths;
use crate::cluster::decision::{Regeneration, Source};
use crate::cluster::kube::adapt::{adapted, is_authority, is_pem};
use crate::transport::Input;
use indexmap::IndexMap;
use serde_json::json;

pub(super) async fn restore(
    task: Task<'_>,
    path: &str,
    source: &Source,
) -> Result<Outcome, ModuleError> {
    let diff = if task.context.diff { diff(task, path, source).await? } else { String::new() };
    if task.context.check {
        return Ok(Outcome { diff, ..Outcome::changed(format!("would restore {path}")) });
    }
    match source {
        Source::Host { host, path: from, replace, with_key } => {
            let source = task.context.on(host).await?;
            copy(task, (&source, from), path, replace).await?;
            if let Some(other) = companion(path).filter(|_| *with_key)
                && look(task.context, &other).await?.is_none()
                && look(&source, &other).await?.is_some()
            {
                copy(task, (&source, &other), &other, replace).await?;
            }
        }
        Source::Archive(archive) => extract(task, archive, path).await?,
        Source::Kubeadm(how) => regenerate(task, path, how).await?,
    }
    Ok(Outcome { diff, ..Outcome::changed(format!("restored {path}")) })
}

/// Returns how the copy differs from the file. Empty for keys, kubeconfigs and binaries, and for what kubeadm creates.
async fn diff(task: Task<'_>, path: &str, source: &Source) -> Result<String, ModuleError> {
    if is_pem(path) || path.contains("bin/") {
        return Ok(String::new());
    }
    let after = match source {
        Source::Host { host, path, replace, .. } => {
            adapted(&read(&task.context.on(host).await?, path).await?, replace)
        }
        Source::Archive(archive) => text_in(archive, path).unwrap_or_default(),
        Source::Kubeadm(_) => String::new(),
    };
    // The file may be missing, or may not be text any more.
    let before = read(task.context, path).await.unwrap_or_default();
    let has_secret = |text: &String| {
        ["-data:", "token:", "secret:", "password"].iter().any(|it| text.contains(it))
    };
    let is_shown = !after.is_empty() && ![&before, &after].into_iter().any(has_secret);
    Ok(if is_shown { diff::lines(path, &before, &after) } else { String::new() })
}

fn text_in(archive: &str, path: &str) -> Option<String> {
    let mut archive = tar::Archive::new(std::fs::File::open(archive).ok()?);
    let mut entries = archive.entries_with_seek().ok()?.flatten();
    let entry = entries.find(|entry| *entry.path_bytes() == path.as_bytes()[1..])?;
    std::io::read_to_string(entry).ok()
}

/// Returns the other file of a certificate and its key.
fn companion(path: &str) -> Option<String> {
    let ends = [
        ("-key.pem", ".pem"),
        (".pem", "-key.pem"),
        ("/sa.key", "/sa.pub"),
        (".pub", ".key"),
        (".key", ".crt"),
        (".crt", ".key"),
    ];
    ends.iter().find_map(|(own, other)| Some(format!("{}{other}", path.strip_suffix(own)?)))
}

async fn copy(
    task: Task<'_>,
    (source, from): (&Context, &str),
    path: &str,
    replace: &IndexMap<String, String>,
) -> Result<(), ModuleError> {
    let context = task.context;
    let file = look(source, from).await?.ok_or_else(|| {
        ModuleError::Failed(format!("`{}` has no {from}", source.connection.host()))
    })?;
    task.keep(path).await?;
    directories(source, context, &[path]).await?;
    if !replace.is_empty() {
        let mut text = adapted(&read(source, from).await?, replace);
        if path.ends_with("/etcd.yaml") {
            // Should the member lose its data, it must not form a cluster of its own.
            let joins = [("initial-cluster-state".to_owned(), Some("existing".to_owned()))];
            text = set_arguments(&text, &joins)
                .map_err(|error| ModuleError::Failed(error.to_string()))?;
        }
        return write(context, path, text, &file).await;
    }
    carry((source, from), context, path, &file).await.map(drop)
}

/// A certificate comes with its key, and a link with its target: they may have been renewed since the backup.
async fn extract(task: Task<'_>, archive: &str, path: &str) -> Result<(), ModuleError> {
    let unreadable =
        |error: std::io::Error| ModuleError::Failed(format!("cannot read `{archive}`: {error}"));
    let mut links = IndexMap::new();
    for entry in tar::Archive::new(std::fs::File::open(archive).map_err(unreadable)?)
        .entries()
        .map_err(unreadable)?
    {
        let entry = entry.map_err(unreadable)?;
        let target = entry.link_name().map_err(unreadable)?.map(|it| it.display().to_string());
        links.insert(format!("/{}", entry.path().map_err(unreadable)?.display()), target);
    }
    let related = links.get(path).cloned().flatten().or_else(|| companion(path));
    let mut only = vec![path.to_owned()];
    if let Some(other) = related.filter(|other| links.contains_key(other)) {
        // An intact file of a CA may be newer than the backup, and cannot be issued again.
        if !is_authority(&other) || look(task.context, &other).await?.is_none() {
            only.push(other);
        }
    }
    for path in &only {
        task.keep(path).await?;
    }
    task.delegate("restore_files", json!({"src": archive, "only": only})).await?;
    let restarted = task.script()?.then("rm -f \"${directory%/*}/unread\"");
    restarted.run(task.context, "removing the restart mark", "rm").await.map(drop)
}

async fn regenerate(task: Task<'_>, path: &str, how: &Regeneration) -> Result<(), ModuleError> {
    let Task { context, args } = task;
    let stored = Stored {
        context: &context.on(&how.read_on).await?,
        args,
        database: how.database.as_deref(),
    };
    if how.phase == Regeneration::KUBELET_CONFIG {
        let text = stored.config_map("kubelet-config", "kubelet").await?;
        return install(task, path, text, &Seen::of_root("0644")).await;
    }
    let cluster = stored.config_map("kubeadm-config", "ClusterConfiguration").await?;
    if let Some(data) = how
        .data_dir
        .as_ref()
        .filter(|data| !cluster.lines().any(|line| line.trim() == format!("dataDir: {data}")))
    {
        return Err(ModuleError::Failed(format!(
            "kubeadm's configuration does not name etcd's data directory {data}; nothing was changed"
        )));
    }
    let paths = kubernetes_paths(context, args)?;
    let configuration = for_init(context, &paths, &cluster, (&how.node, &how.api_server)).await?;
    let companion = companion(path).filter(|_| how.phase.starts_with("certs ")).unwrap_or_default();
    let script = task
        .script()?
        .then(paths.text())
        .set("phase", &how.phase)
        .set("target", path)
        .set("companion", &companion);
    let (what, command) = (format!("creating {path}"), format!("kubeadm init phase {}", how.phase));
    let input = Input::Bytes(configuration.into());
    script
        .then(include_str!("regenerate.sh"))
        .run_with(context, &what, &command, input)
        .await
        .map(drop)
}

/// Saves the old file, and replaces it atomically. The new one has the mode and owner of `like`.
pub(super) async fn install(
    task: Task<'_>,
    path: &str,
    text: String,
    like: &Seen,
) -> Result<(), ModuleError> {
    let context = task.context;
    if context.check {
        return Ok(());
    }
    task.keep(path).await?;
    write(context, path, text, like).await
}
