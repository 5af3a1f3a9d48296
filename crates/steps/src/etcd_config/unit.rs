//! Reads and changes the configuration of an etcd that systemd runs.

use super::adapt::{Identity, adapt, relocate};
use super::{Change, Kept, NEVER, missing, outcome, token, write};
use crate::host_script::given;
use crate::{Args, Context, ModuleError, Outcome};
use rrecover_clients::etcdctl;
use rrecover_probe::{self as probe, ProbeLimits};
use rrecover_state::layout::Configuration;

pub(super) async fn read(context: &Context, args: &Args) -> Result<Configuration, ModuleError> {
    let (declared, limits) = (etcdctl::paths(context, args)?, ProbeLimits::patient());
    let (connection, run_as) = (&*context.connection, context.run_as.clone());
    Ok(Box::pin(probe::configuration(connection, run_as, &declared, &limits)).await?)
}

/// Writes etcd's new settings into the host's existing configuration, or into a copy of a peer's.
pub(super) async fn change(
    context: &Context,
    args: &Args,
    own: &Configuration,
    settings: &[(String, String)],
) -> Result<Outcome, ModuleError> {
    let env_file = etcdctl::paths(context, args)?.env_file;
    let peer = given(args, "like")?;
    let (mut new, is_copy) = match &peer {
        Some(peer) => like(context, args, own, peer).await?,
        None if own.files().next().is_none() => return missing(context, &env_file),
        None if context.check && !own.is_member() && own.unit().is_some() => {
            return missing(context, &env_file);
        }
        None => (own.clone(), false),
    };
    for (key, value) in settings {
        new.set(key, value).map_err(unchanged)?;
    }
    for key in NEVER {
        new.remove(key).map_err(unchanged)?;
    }
    if let Some(kept) =
        token::mark(context, args, &new, peer.as_deref().filter(|_| is_copy)).await?
    {
        new.set(token::KEY, kept).map_err(unchanged)?;
    }
    let changes: Vec<Change<'_>> = new
        .files()
        .map(|(path, after)| Change { path, before: own.facts().files.get(path), after })
        .filter(|change| change.before.is_none_or(|before| before.text != change.after.text))
        .collect();
    // Write in reverse order, so that each file exists before another file refers to it.
    for Change { path, after, .. } in changes.iter().rev().filter(|_| !context.check) {
        let kept = if *path == env_file { Kept::ByName } else { Kept::ByPath };
        write(context, args, path, after, kept).await?;
    }
    if !context.check && changes.iter().any(|change| change.path.contains("/systemd/")) {
        context.must("reloading systemd", "systemctl daemon-reload".to_owned()).await?;
    }
    if is_copy && !context.check {
        must_count(&new, &read(context, args).await?)?;
    }
    Ok(outcome(context, &changes))
}

/// Returns the configuration for a joining host, and whether it is a copy of the peer's. The host keeps its own
/// configuration unless it lacks a unit or file that the peer has.
async fn like(
    context: &Context,
    args: &Args,
    own: &Configuration,
    peer: &str,
) -> Result<(Configuration, bool), ModuleError> {
    let theirs = read(&context.on(peer).await?, args).await?;
    let lacks_unit = own.unit().is_none() && theirs.unit().is_some();
    let lacks_file = own.missing().any(|path| theirs.files().any(|(other, _)| other == path));
    let listen_address = given(args, "listen_address")?;
    if own.is_member() && !lacks_unit && !lacks_file {
        let mut new = own.clone();
        // The host's address may have changed.
        if let Some(peer_url) = given(args, "peer_url")? {
            relocate(&mut new, &peer_url, listen_address.as_deref()).map_err(unchanged)?;
        }
        return Ok((new, false));
    }
    if !theirs.is_member() {
        return Err(unchanged(format!("`{peer}` has no etcd configuration to copy")));
    }
    let hosts = vec![
        (peer.to_owned(), context.connection.host().to_owned()),
        (theirs.facts().hostname.clone(), own.facts().hostname.clone()),
    ];
    let identity = Identity::of(args, hosts)?;
    let mut new = own.like(&theirs);
    adapt(&mut new, &identity).map_err(unchanged)?;
    Ok((new, true))
}

/// Fails if an existing file on the host, such as a systemd drop-in, overrides a setting that was just written.
fn must_count(written: &Configuration, found: &Configuration) -> Result<(), ModuleError> {
    let differs = |key: &String| written.get(key).is_some_and(|it| Some(it) != found.get(key));
    let Some(key) = written.keys().into_iter().find(differs) else { return Ok(()) };
    let source = found.source(&key).unwrap_or_else(|| "the unit".to_owned());
    Err(ModuleError::Failed(format!(
        "the peer's configuration was copied, but {source} overrides {key}: remove the override, then run the same command again"
    )))
}

#[expect(clippy::needless_pass_by_value, reason = "it is given to `map_err`")]
fn unchanged(reason: String) -> ModuleError {
    ModuleError::Failed(format!("etcd's configuration was not changed: {reason}"))
}
