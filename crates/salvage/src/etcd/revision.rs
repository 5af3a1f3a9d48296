//! Raises the revision of a sound snapshot, for the servers that restore one without that option.

use super::scan::Scan;
use super::store::Store;
use super::tree::Tree;
use super::write::Content;
use rrecover_formats::snapshot_file::inspect;
use std::fs::File;
use std::io;
use std::path::Path;

/// Writes the current keys of `snapshot` into the empty `file`, as a snapshot that is at least at `revision`. Like
/// `etcdutl snapshot restore --bump-revision --mark-compacted`, this makes every client list the keys again.
///
/// # Errors
/// The snapshot cannot be read completely, or the file cannot be written.
pub fn raise_revision(snapshot: &Path, revision: i64, file: &File) -> io::Result<()> {
    let (mut store, whole) = (Store::default(), inspect(snapshot).map_err(io::Error::other)?);
    let scan = Scan::of(&mut store, snapshot, &|_| ())?;
    let incomplete = || io::Error::other("not all of its records can be read");
    let root = scan.committed.first().and_then(|page| scan.root(*page)).ok_or_else(incomplete)?;
    let (tree, (buckets, is_intact)) = (Tree::of(&store, &scan, root), scan.buckets(&store, root)?);
    if !is_intact || tree.records.len() as u64 != whole.total_keys {
        return Err(incomplete());
    }
    let (table, revision) = (store.table(tree.records.into_iter()), revision.max(whole.revision));
    Content { table, revision, buckets }.write(&store, file, |_, _| ())
}
