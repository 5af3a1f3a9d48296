//! Keeps a restored cluster's token out of Kubespray's environment file, because Kubespray restarts a member whose file
//! differs from its template.
//!
//! etcd only reads the token to bootstrap a cluster. Later runs need it to tell the restored cluster from the old one,
//! so it is stored in the marker file `tokens/<Kubespray's token>`, where the probe reads it.

use crate::host_script::{HostScript, remote_directory};
use crate::{Args, Context, ModuleError};
use rrecover_state::layout::Configuration;

pub(super) const KEY: &str = "ETCD_INITIAL_CLUSTER_TOKEN";
/// Kubespray's cluster tokens, each with its environment file.
const KUBESPRAY: [(&str, &str); 2] =
    [("k8s_etcd", "/etc/etcd.env"), ("k8s_events_etcd", "/etc/etcd-events.env")];

const WRITE: &str = r#"set -eu
umask 077
[ -n "$token" ] || exec rm -f "$mark"
[ "$token" != "$(cat "$mark" 2>/dev/null)" ] || exit 0
mkdir -p "${mark%/*}"
printf '%s\n' "$token" >"${mark%/*}/.new"
sync "${mark%/*}/.new"
mv "${mark%/*}/.new" "$mark"
"#;

/// Records the restored cluster's token in a marker file on the host. The token comes from `configuration` or from the
/// marker file on `peer`. Returns Kubespray's original token if the configuration must keep that token.
pub(super) async fn mark(
    context: &Context,
    args: &Args,
    configuration: &Configuration,
    peer: Option<&str>,
) -> Result<Option<&'static str>, ModuleError> {
    let (token, source) = (configuration.get(KEY).unwrap_or_default(), configuration.source(KEY));
    let found =
        token.split("-rr-").next().zip(source.as_deref().and_then(|at| at.split(':').next()));
    let Some((original, _)) = KUBESPRAY.into_iter().find(|known| Some(*known) == found) else {
        return Ok(None);
    };
    let mark = format!("{}/tokens/{original}", remote_directory(args)?);
    let script = HostScript::default().set("mark", &mark);
    let token = match peer {
        _ if token != original => token.to_owned(),
        Some(peer) => {
            let read = script.clone().then(r#"[ ! -e "$mark" ] || cat "$mark""#);
            read.run(&context.on(peer).await?, "reading etcd's token", "cat").await?.stdout_text()
        }
        None => return Ok(None),
    };
    if !context.check {
        script
            .set("token", token.trim())
            .then(WRITE)
            .run(context, "recording etcd's token", "mv")
            .await?;
    }
    Ok(Some(original))
}
