//! Deletes the cluster's keys and data from the hosts that a verified removal has taken out of it.
//!
//! A removal cannot be undone, and nothing visits these hosts afterwards. The only copy of a CA's key is never deleted.

use super::clean::removal;
use super::kept::{COPYING, ItemKind, Kept, LISTING, as_root};
use crate::session::Session;
use futures_util::future::join_all;
use rrecover_base::quote;
use rrecover_ssh::{Command, Pool};
use rrecover_state::departure::Departure;
use rrecover_state::kube::ca_key::CaKey;
use std::collections::HashSet;

/// Erases the departed hosts, and returns a line for the operator about each.
pub(crate) async fn erase(session: &Session, pool: &Pool, departure: &Departure) -> Vec<String> {
    if departure.hosts.is_empty() {
        return Vec::new();
    }
    let of_key = async |key: &CaKey| {
        let all = server_directory(key).map(|it| format!("{it}/tls"));
        digests(pool, &key.host, &all.unwrap_or_else(|| quote(&key.key))).await
    };
    let remaining = join_all(departure.remaining_keys.iter().map(of_key)).await;
    let remaining = remaining.into_iter().flatten().flatten().map(|(digest, _)| digest).collect();
    let of_host = async |host: &String| match erase_host(session, pool, host, departure, &remaining)
        .await
    {
        Ok(kept) if kept.is_empty() => {
            format!("the saved keys and etcd data on {host} are deleted")
        }
        Ok(kept) => format!(
            "warning: {host} keeps {}, which no remaining host has: copy what you need, then wipe the host",
            kept.join(", ")
        ),
        Err(why) => {
            format!("warning: {host} may keep the cluster's keys and etcd data, so wipe it: {why}")
        }
    };
    join_all(departure.hosts.iter().map(of_host)).await
}

/// Deletes what runs have kept on a host, and its CA keys. Returns the paths of the keys that stay, because their
/// digests are not among the `remaining` ones.
async fn erase_host(
    session: &Session,
    pool: &Pool,
    host: &String,
    departure: &Departure,
    remaining: &HashSet<String>,
) -> Result<Vec<String>, String> {
    let kept = Kept::on(std::slice::from_ref(host), session, pool).await;
    let Kept { items, unseen, .. } = kept.map_err(|problem| problem.in_one_line())?;
    unseen.into_values().next().map_or(Ok(()), Err)?;
    let in_place = departure.leaving_keys.iter().filter(|it| it.host == *host).map(|it| &it.key);
    let directories = items.iter().filter(|it| it.kind == ItemKind::Files).map(|it| &it.path);
    let mut places: Vec<_> = in_place.map(|path| quote(path)).collect();
    places.extend(directories.map(|path| quote(path)));
    // A server's restore keeps the former keys, and a run's first snapshot is among the server's own.
    let mut own = departure.leaving_keys.iter().filter(|it| it.host == *host);
    let server = own.find_map(server_directory);
    places.extend(server.iter().map(|it| format!("{it}/tls-*")));
    let snapshots = server.map(|it| format!("rm -f -- {it}/db/snapshots/rrecover-*\n"));
    let keys =
        if places.is_empty() { Vec::new() } else { digests(pool, host, &places.join(" ")).await? };
    let (copies, unique): (Vec<_>, Vec<_>) =
        keys.into_iter().partition(|it| remaining.contains(&it.0));
    let unique: Vec<String> = unique.into_iter().map(|(_, path)| path).collect();
    let has_unique =
        |directory: &str| unique.iter().any(|it| it.starts_with(&format!("{directory}/")));
    let items = items.iter().filter(|it| !has_unique(&it.path)).map(removal);
    let copies = copies.iter().map(|(_, path)| format!("rm -f -- {}\n", quote(path)));
    let script = format!("set -e\n{}", copies.chain(items).chain(snapshots).collect::<String>());
    as_root(pool, host, Command::new(script).deadline(COPYING)).await?;
    Ok(unique)
}

/// Returns, as a shell word, the directory of the k3s or RKE2 server that has this key.
fn server_directory(key: &CaKey) -> Option<String> {
    key.key.rsplit_once("/server/tls/").map(|(root, _)| format!("{}/server", quote(root)))
}

/// Returns the SHA-256 digest and the path of each of `places`, which are shell words, that is a file, and of each CA
/// key below those that are directories.
async fn digests(pool: &Pool, host: &str, places: &str) -> Result<Vec<(String, String)>, String> {
    let script = format!(
        r#"for place in {places}; do
            case $place in *'*') continue ;; esac
            if [ -f "$place" ]; then sha256sum -- "$place"
            else find "$place" -type f \( -name '*ca.key' -o -name '*ca-key.pem' \) -exec sha256sum -- {{}} +
            fi || exit
        done"#
    );
    let output = as_root(pool, host, Command::new(script).deadline(LISTING)).await?.stdout_text();
    let lines = output.lines().filter_map(|line| line.split_once("  "));
    Ok(lines.map(|(digest, path)| (digest.to_owned(), path.to_owned())).collect())
}
