//! `peer_copy`: copies a file from another host of the inventory, if it is missing or differs on this host.
//!
//! A joining host gets etcd's binaries from an existing member, so that both run exactly the same version.

#[cfg(test)]
pub(super) mod tests;

use super::background::{self, BACKGROUND};
use super::host_script::{absolute, given};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use futures_util::future::join_all;
use rrecover_base::quote;
use rrecover_clients::common_script;
use rrecover_clients::file_error;
use rrecover_ssh::Input;
use rrecover_ssh::files::{self, Place, SHA256};
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) struct PeerCopy;

/// How many files are copied in parallel: one is fetched while another is sent and a third is synced.
pub(super) const FILES_AT_ONCE: usize = 3;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("from"),
    Parameter::required("path"),
    Parameter::optional("src"),
    Parameter::optional("optional"),
    BACKGROUND,
];

#[async_trait]
impl Module for PeerCopy {
    signature!("peer_copy", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let from = args.text("from").ok().flatten().unwrap_or_default();
        let paths = paths(args).unwrap_or_default();
        paths.iter().map(|path| format!("copy {path} from `{from}`")).collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        background::copy(self.name(), (context, args), |context, args| async move {
            copy_all(&context, &args).await
        })
        .await
    }
}

async fn copy_all(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    let paths = paths(args)?;
    if let [path] = &paths[..] {
        return copy(context, args, path).await;
    }
    if given(args, "src")?.is_some() {
        let reason = "can only be used with a single `path`".to_owned();
        return Err(ModuleError::Argument { name: "src".to_owned(), reason });
    }
    // Let every copy finish, even if another one fails.
    let copies = join_all(paths.iter().map(|path| copy(context, args, path))).await;
    let copies = copies.into_iter().collect::<Result<Vec<_>, _>>()?;
    let said: Vec<&str> = copies.iter().map(|copy| copy.msg.as_str()).collect();
    let changed = copies.iter().any(|copy| copy.changed);
    Ok(Outcome { changed, ..Outcome::ok(said.join("; ")) })
}

/// Parses `path`. A string is a single path, even if it contains a comma.
fn paths(args: &Args) -> Result<Vec<String>, ModuleError> {
    match args.0.get("path") {
        Some(Value::Array(_)) => args.list("path"),
        _ => Ok(vec![args.required_text("path")?]),
    }
}

async fn copy(context: &Context, args: &Args, path: &str) -> Result<Outcome, ModuleError> {
    let optional = match args.0.get("optional") {
        Some(Value::Array(paths)) => paths.iter().any(|one| one == path),
        _ => args.boolean("optional", false)?,
    };
    let path = absolute("path", path)?;
    let from = args.required_text("from")?;
    let source = context.on(&from).await?;
    let src = given(args, "src")?.unwrap_or_else(|| path.clone());
    let src = absolute("src", &src)?;
    let ours = look(context, &path).await?;
    let Some(theirs) = inspect(&source, &src, ours.is_some() || context.check).await? else {
        if optional {
            return Ok(Outcome::ok(format!("`{from}` has no {src}")));
        }
        return Err(ModuleError::Failed(format!("`{from}` has no file {src}")));
    };
    if ours.as_ref().is_some_and(|ours| ours.digest == theirs.digest) {
        return Ok(Outcome::ok(format!("{path} already matches the file on `{from}`")));
    }
    let outcome = |verb| Outcome::changed(format!("{verb} {path} from `{from}`"));
    if context.check {
        return Ok(outcome("would copy").with("sha256", theirs.digest));
    }
    if theirs.mode.contains(['5', '7']) {
        need_same_architecture((&source, &src), context).await?;
    }
    if ours.is_none() {
        directories(&source, context, &[&path]).await?;
    }
    let digest = carry((&source, &src), context, &path, &theirs).await?;
    Ok(outcome("copied").with("sha256", digest))
}

async fn need_same_architecture(
    (source, path): (&Context, &str),
    target: &Context,
) -> Result<(), ModuleError> {
    let script = common_script().set("path", path).then(include_str!("architecture.sh"));
    let what = "comparing architectures";
    let found = script.clone().then(r#"architecture "$path""#).run(source, what, "od").await?;
    let check = script
        .set("found", found.stdout_text().trim())
        .then(r#"need_own_architecture "$path" "$found""#);
    check.run(target, what, "od").await.map(drop)
}

/// Replaces the digest of a file that is copied in any case. The copy itself is verified all the same.
const NOT_HASHED: &str = "-";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Seen {
    pub(super) digest: String,
    mode: String,
    owner: String,
    group: String,
}

impl Seen {
    /// Describes a new file of root with this octal mode.
    pub(super) fn of_root(mode: &str) -> Self {
        Self {
            digest: String::new(),
            mode: mode.to_owned(),
            owner: "root".to_owned(),
            group: "root".to_owned(),
        }
    }

    /// Parses a line of the form `MODE OWNER GROUP DIGEST`.
    pub(super) fn read(text: &str) -> Option<Self> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let [mode, owner, group, digest, ..] = words[..] else { return None };
        Some(Self {
            digest: digest.to_owned(),
            mode: format!("{mode:0>4}"),
            owner: owner.to_owned(),
            group: group.to_owned(),
        })
    }
}

/// Returns a file's digest, mode and ownership, following symbolic links. Returns `None` if the file is missing.
pub(super) async fn look(context: &Context, path: &str) -> Result<Option<Seen>, ModuleError> {
    inspect(context, path, true).await
}

/// Like [`look`] for several small files, with one command.
pub(super) async fn look_at_all(
    context: &Context,
    paths: &[String],
) -> Result<Vec<Option<Seen>>, ModuleError> {
    let words = paths.iter().map(|path| quote(path)).collect::<Vec<_>>().join(" ");
    let script = format!(
        r#"for path in {words}; do
            [ -f "$path" ] || {{ echo; continue; }}
            mode=$(stat -L -c '%a %U %G' "$path") && printf '%s ' "$mode" && sha256sum <"$path" || exit
        done"#
    );
    Ok(context
        .must("inspecting files", script)
        .await?
        .stdout_text()
        .lines()
        .map(Seen::read)
        .collect())
}

/// Like [`look`], but reads the file only if it is to be `hashed`.
async fn inspect(context: &Context, path: &str, hashed: bool) -> Result<Option<Seen>, ModuleError> {
    let path = quote(path);
    let digest = if hashed { format!("sha256 <{path}") } else { format!("echo {NOT_HASHED}") };
    let script =
        format!("{SHA256}[ -f {path} ] || exit 0; stat -L -c '%a %U %G' {path} && {digest}");
    let output = context.must("inspecting a file", script).await?;
    Ok(Seen::read(&output.stdout_text()))
}

/// Creates the missing parent directories of these files, with the mode and owner that they have on the source host.
pub(super) async fn directories(
    source: &Context,
    target: &Context,
    files: &[&str],
) -> Result<(), ModuleError> {
    let above = files.iter().flat_map(|file| file.match_indices('/').map(|(at, _)| &file[..at]));
    // Sorting puts each directory after its parent.
    let above: BTreeSet<&str> = above.filter(|directory| !directory.is_empty()).collect();
    if above.is_empty() {
        return Ok(());
    }
    let words = above.iter().map(|directory| quote(directory)).collect::<Vec<_>>().join(" ");
    let list = format!("for one in {words}; do stat -L -c '%a %U %G' \"$one\" || echo; done");
    let looks = source.must("inspecting directories", list).await?.stdout_text();
    let script = common_script().set("looks", &looks).then(&format!("set -- {words}"));
    script
        .then(include_str!("directories.sh"))
        .run(target, "creating directories", "mkdir")
        .await
        .map(drop)
}

/// Copies the file from one host to the other atomically, and returns its verified digest.
pub(super) async fn carry(
    (source, src): (&Context, &str),
    target: &Context,
    path: &str,
    file: &Seen,
) -> Result<String, ModuleError> {
    let place = place(target, path, file).await?;
    let from = (source.connection.as_ref(), source.run_as.clone(), src);
    let to = (target.connection.as_ref(), target.run_as.clone(), &place);
    let digest = files::relay(from, to, target.deadline).await.map_err(file_error)?;
    if file.digest != NOT_HASHED && digest != file.digest {
        return Err(ModuleError::Failed(format!("{path} changed during the copy")));
    }
    Ok(digest)
}

/// Reads a file.
pub(super) async fn read_bytes(context: &Context, path: &str) -> Result<Vec<u8>, ModuleError> {
    Ok(context.must(&format!("reading {path}"), format!("cat -- {}", quote(path))).await?.stdout)
}

/// Reads a text file.
pub(super) async fn read(context: &Context, path: &str) -> Result<String, ModuleError> {
    String::from_utf8(read_bytes(context, path).await?)
        .map_err(|_| ModuleError::Failed(format!("{path} is not UTF-8 text; nothing was changed")))
}

/// Replaces a file atomically. The new one has the mode and owner of `like`.
pub(super) async fn write(
    target: &Context,
    path: &str,
    text: impl Into<Vec<u8>>,
    like: &Seen,
) -> Result<(), ModuleError> {
    let (place, input) = (place(target, path, like).await?, Input::Bytes(text.into().into()));
    let written =
        files::upload(&*target.connection, target.run_as.clone(), input, &place, target.deadline);
    written.await.map(drop).map_err(file_error)
}

/// Returns the path, mode and ownership for the copy on `target`. Mode and ownership come from the source file.
pub(super) async fn place(target: &Context, path: &str, file: &Seen) -> Result<Place, ModuleError> {
    // Fall back to root: the owner may not exist on a freshly installed host.
    let known = format!(
        "id -u {0} >/dev/null 2>&1 && echo {0} || echo root; \
         getent group {1} >/dev/null 2>&1 && echo {1} || echo root",
        quote(&file.owner),
        quote(&file.group)
    );
    let output = match (file.owner.as_str(), file.group.as_str()) {
        ("root", "root") => "root\nroot".to_owned(),
        _ => target.must("looking up the file's owner", known).await?.stdout_text(),
    };
    let mut names = output.lines().map(str::to_owned);
    Ok(Place {
        path: path.to_owned(),
        mode: Some(file.mode.clone()),
        owner: names.next(),
        group: names.next(),
    })
}
