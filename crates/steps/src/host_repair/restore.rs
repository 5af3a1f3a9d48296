//! Replaces a lost file with a copy from a host or a backup, or has kubeadm create it again.

use super::Task;
use super::regenerate::regenerate;
use crate::peer_copy::{Seen, carry, directories, look, read, write};
use crate::restore_files::RestoreFiles;
use crate::static_pod::set_arguments;
use crate::{Context, ModuleError, Outcome, diff};
use indexmap::IndexMap;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_state::kube::adapt::{adapted, is_pem, other_half};
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::kube::last_ran::secrets::{masked_text, without_digests};
use rrecover_state::repair::Source;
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
            if let Some(other) = other_half(path).filter(|_| *with_key)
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
    let layout = kube_layout(task.context, task.args).await?;
    if is_pem(path)
        || path.contains("bin/")
        || [&*layout.kubelet_binary, &layout.runtime_binary].contains(&path)
    {
        return Ok(String::new());
    }
    let after = match source {
        Source::Host { host, path, replace, .. } => {
            adapted(&read(&task.context.on(host).await?, path).await?, replace)
        }
        Source::Archive(archive) => text_in(archive, path).unwrap_or_default(),
        Source::Kubeadm(_) => String::new(),
    };
    Ok(shown_diff(task, path, &after).await)
}

/// Returns how `after` differs from the file, with secrets masked. Empty for a kubeconfig or a file of keys.
pub(super) async fn shown_diff(task: Task<'_>, path: &str, after: &str) -> String {
    // The file may be missing, or may not be text any more.
    let before = read(task.context, path).await.unwrap_or_default();
    let has_secret =
        |text: &str| ["-data:", "token:", "secret:", "password"].iter().any(|it| text.contains(it));
    let is_shown = !after.is_empty() && ![&*before, after].into_iter().any(has_secret);
    let masked = |text| {
        let pod = PodSpec::parse(text).map(|pod| pod.masked().manifest());
        // In a damaged manifest, a variable's value cannot be related to its name.
        let lines = || {
            masked_text(text).split_inclusive('\n').filter(|it| !it.contains("value:")).collect()
        };
        without_digests(&pod.unwrap_or_else(lines))
    };
    if is_shown { diff::lines(path, &masked(&before), &masked(after)) } else { String::new() }
}

fn text_in(archive: &str, path: &str) -> Option<String> {
    let mut archive = tar::Archive::new(std::fs::File::open(archive).ok()?);
    let mut entries = archive.entries_with_seek().ok()?.flatten();
    let entry = entries.find(|entry| *entry.path_bytes() == path.as_bytes()[1..])?;
    std::io::read_to_string(entry).ok()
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

/// A link comes with its target. The other half of a key pair comes along only if the host has lost that too.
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
    let target = links.get(path).cloned().flatten().filter(|it| links.contains_key(it));
    let mut only: Vec<String> = [path.to_owned()].into_iter().chain(target).collect();
    if let Some(other) = other_half(path).filter(|other| links.contains_key(other))
        && look(task.context, &other).await?.is_none()
    {
        only.push(other);
    }
    for path in &only {
        task.keep(path).await?;
    }
    task.delegate(&RestoreFiles, json!({"src": archive, "only": only})).await?;
    let restarted = task.script()?.then("rm -f \"${directory%/*}/unread\"");
    restarted.run(task.context, "removing the restart mark", "rm").await.map(drop)
}

/// Saves the old file, and replaces it atomically. The new one has the mode and owner of `like`.
pub(super) async fn install(
    task: Task<'_>,
    path: &str,
    text: impl Into<Vec<u8>>,
    like: &Seen,
) -> Result<(), ModuleError> {
    let context = task.context;
    if context.check {
        return Ok(());
    }
    task.keep(path).await?;
    write(context, path, text, like).await
}
