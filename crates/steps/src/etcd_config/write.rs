//! Replaces a file of etcd's configuration, and keeps the old one in the run's directory.

use crate::host_script::run_directory;
use crate::peer_copy::{self, Seen};
use crate::{Args, Context, ModuleError};
use rrecover_clients::common_script;
use rrecover_clients::file_error;
use rrecover_ssh::Input;
use rrecover_ssh::files::{self, Place};
use rrecover_state::layout::File;

/// The location in the run's directory at which the replaced file is saved.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Kept {
    /// The file is saved at the top of the run's directory. `undo` expects the default environment file there.
    ByName,
    /// The file is saved under its full path in the subdirectory `replaced`.
    ByPath,
}

/// A script that backs up `$file`. It prints the file's resolved path, followed by `exists` if the file exists.
const KEEP: &str = r#"set -eu
umask 022
[ -d "${file%/*}" ] || { mkdir -p "${file%/*}"; relabel "${file%/*}"; }
umask 077
mkdir -p "$directory"
chmod 0700 "${directory%/*}" "$directory"
[ ! -e "$file" ] || file=$(readlink -f "$file")
echo "$file"
[ -e "$file" ] || exit 0
echo exists
kept=$directory/${kept:-replaced$file}
mkdir -p "${kept%/*}"
# The first copy is the one from before the run.
[ -e "$kept" ] || cp -p "$file" "$kept"
"#;

/// Writes a file. An existing file keeps its owner and mode, and a symbolic link stays a link.
///
/// # Errors
/// The old file cannot be saved, or the new one cannot be written; the file is then unchanged.
pub(crate) async fn write(
    context: &Context,
    args: &Args,
    path: &str,
    file: &File,
    kept: Kept,
) -> Result<(), ModuleError> {
    let name = path.rsplit('/').next().filter(|_| matches!(kept, Kept::ByName));
    let output = common_script()
        .set("directory", &run_directory(context, args)?)
        .set("file", path)
        .set("kept", name.unwrap_or_default())
        .then(KEEP)
        .run(context, "saving the old configuration", "cp -p")
        .await?
        .stdout_text();
    let path = output.lines().next().unwrap_or(path);
    let model = file.permissions.as_ref().filter(|_| output.lines().nth(1).is_none());
    let place = match model.and_then(|model| Seen::read(&format!("{} -", model.join(" ")))) {
        Some(model) => peer_copy::place(context, path, &model).await?,
        None => Place { path: path.to_owned(), mode: None, owner: None, group: None },
    };
    let (connection, run_as) = (context.connection.as_ref(), context.run_as.clone());
    let content = Input::Bytes(file.bytes().into());
    files::upload(connection, run_as, content, &place, context.deadline)
        .await
        .map_err(file_error)?;
    Ok(())
}
