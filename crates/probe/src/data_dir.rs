//! Inspects etcd's data directory, and the file system that holds it.
//!
//! Whether a file exists is always asked with the shell's own `test`. A tool that fails must not make data seem lost.

use crate::collector::{Answers, Asked, Run, all};
use crate::node::system::file_system;
use rrecover_state::kube::status::FileSystem;
use rrecover_state::layout::parent;
use rrecover_state::status::{DataContent, DataDir};

/// Says where etcd's data is.
#[derive(Debug, Default)]
pub(super) struct DataPaths {
    pub(super) directory: String,
    /// The directory of the write-ahead log, if it has one of its own.
    pub(super) wal: Option<String>,
    /// Whether `wal` is a path in a container, which may mount it from another path of the host.
    pub(super) is_wal_in_container: bool,
}

impl DataPaths {
    /// Returns the directory's state without the revision, and whether it has any of a member's files.
    pub(super) fn read(&self, host: &Answers) -> Asked<(DataDir, bool)> {
        let path = &self.directory;
        let (content, target) = (self.content(host), self.target(host));
        // The directory usually exists and is no link, so its file system is asked for at once.
        let _ = (space(host, path), mount(host, path));
        let ancestors =
            std::iter::successors(Some(&**path), |it| (!it.is_empty()).then(|| parent(it)));
        let ancestors: Vec<&str> =
            ancestors.map(|it| if it.is_empty() { "/" } else { it }).collect();
        let real = all(ancestors.iter().map(|it| host.real_directory(it)));
        let exist = all(ancestors.iter().map(|it| host.passes("-e", it)))?;
        let nearest = exist.iter().position(|it| *it).unwrap_or(0);
        let real = real?[nearest];
        let (space, mount) = (space(host, ancestors[nearest]), mount(host, real.unwrap_or(path))?);
        let (space, (content, has_member)) = (space?, content?);
        let directory = DataDir {
            path: path.clone(),
            target: target?.map(str::to_owned),
            content,
            mount_point: nearest == 0 && mount.is_some_and(|it| Some(it.point) == real),
            read_only: mount.is_some_and(|it| it.is_read_only),
            free_bytes: space.as_ref().map(|it| it.free_bytes),
            size_bytes: space.map(|it| it.size_bytes),
        };
        Ok((directory, has_member))
    }

    /// Returns where the directory leads, if it is a link.
    pub(super) fn target<'a>(&self, host: &'a Answers) -> Asked<Option<&'a str>> {
        if !host.passes("-h", &self.directory)? {
            return Ok(None);
        }
        let lines = host.run(Run::new("readlink -f").with([&self.directory]).required())?.lines;
        Ok(Some(lines.first().map_or("", String::as_str)))
    }

    fn content(&self, host: &Answers) -> Asked<(DataContent, bool)> {
        let (path, database) = (&self.directory, format!("{}/member/snap/db", self.directory));
        let [is_directory, exists, is_link] = ["-d", "-e", "-h"].map(|it| host.passes(it, path));
        let files =
            all(["snap", "wal"].map(|it| host.passing("-e", &format!("{path}/member/{it}/*"))));
        let (status, has_wal) = (host.status(&database), self.has_wal(host));
        let listing = host.run(Run::new("ls -A").with([path]).with_errors().required());
        let start = Run::new("dd of=/dev/null bs=4096 count=4").with([format!("if={database}")]);
        let start = host.run(start.with_errors().required());
        let files = files?.concat();
        let (has_member, has_database) = (!files.is_empty(), files.contains(&&*database));
        let attempts = [listing?].into_iter().chain(has_database.then_some(start?));
        let error = attempts
            .filter(|it| !it.has_succeeded)
            .map(|it| it.lines.first().map_or("", String::as_str))
            .next();
        let damaged = |reason: String| DataContent::Damaged { reason };
        let unreadable =
            |reason: &str| damaged(format!("the data directory cannot be read: {reason}"));
        let content = match (error, status?.map(|it| it.size)) {
            _ if !exists? && !is_link? => DataContent::Missing,
            _ if !is_directory? => unreadable("it is not a directory"),
            (Some(error), _) => unreadable(error),
            _ if !has_member => DataContent::Empty,
            (_, None) if has_database => unreadable("`stat` fails for `member/snap/db`"),
            (_, None) => damaged("`member/snap/db` is missing".to_owned()),
            (_, Some(0)) => damaged("`member/snap/db` is empty".to_owned()),
            (_, Some(db_bytes)) if has_wal? => DataContent::Present { db_bytes, revision: None },
            _ => damaged(format!(
                "`{}` has no WAL file",
                self.wal.as_deref().unwrap_or("member/wal")
            )),
        };
        Ok((content, has_member))
    }

    /// Whether the write-ahead log has a file. One that only a container can see is not lost.
    fn has_wal(&self, host: &Answers) -> Asked<bool> {
        let directory =
            self.wal.clone().unwrap_or_else(|| format!("{}/member/wal", self.directory));
        let (files, exists) =
            (host.passing("-s", &format!("{directory}/*.wal")), host.passes("-d", &directory)?);
        Ok(!files?.is_empty() || (self.wal.is_some() && self.is_wal_in_container && !exists))
    }
}

/// Returns the file system at a path; `None` if `df` fails.
fn space(host: &Answers, path: &str) -> Asked<Option<FileSystem>> {
    let lines = host.run(Run::new("df -Pk").with([path]).required())?.lines;
    Ok(lines.last().and_then(|it| file_system(it)))
}

/// A line of `/proc/self/mountinfo`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Mount<'a> {
    point: &'a str,
    is_read_only: bool,
}

/// Returns the mount that contains a path without links. A node has thousands, so only those above the path are fetched.
fn mount<'a>(host: &'a Answers, path: &str) -> Asked<Option<Mount<'a>>> {
    // A dot stands for each byte that might have to be escaped.
    let pattern =
        |it: u8| if it.is_ascii_alphanumeric() || it == b'/' { char::from(it) } else { '.' };
    let path_pattern: String = path.bytes().map(pattern).collect();
    let above = path_pattern.match_indices('/').map(|(at, _)| &path_pattern[..at.max(1)]);
    let points = above.chain([&*path_pattern]).collect::<Vec<_>>().join("|");
    let search =
        Run::new("grep -E").with([&format!("^([^ ]+ ){{4}}({points}) "), "/proc/self/mountinfo"]);
    Ok(innermost(host.run(search.required())?.lines, path))
}

/// Returns the mount with the longest mount point that contains `path`; of several, the last one.
fn innermost<'a>(lines: &'a [String], path: &str) -> Option<Mount<'a>> {
    let mount = |line: &'a String| {
        let mut fields = line.split(' ').skip(4);
        let (point, options) = (fields.next()?, fields.next()?);
        let of_file_system = fields.skip_while(|field| *field != "-").nth(3);
        let mut options = options.split(',').chain(of_file_system.unwrap_or_default().split(','));
        Some(Mount { point, is_read_only: options.any(|it| it == "ro") })
    };
    let mounts = lines.iter().filter_map(mount);
    mounts
        .filter(|it| std::path::Path::new(path).starts_with(it.point))
        .max_by_key(|it| it.point.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collector::tests::Directory;

    const DATABASE: (&str, &str) = ("etcd/member/snap/db", "data");
    const WAL: (&str, &str) = ("etcd/member/wal/0.wal", "log");

    async fn read(place: &Directory) -> DataDir {
        let paths = DataPaths { directory: place.path("etcd"), ..DataPaths::default() };
        place.read(|host| paths.read(host)).await.0
    }

    async fn damage(place: &Directory) -> String {
        match read(place).await.content {
            DataContent::Damaged { reason } => reason,
            other => panic!("{other:?}"),
        }
    }

    #[tokio::test]
    async fn data_is_present_only_with_a_database_and_a_log() {
        for (files, content) in [
            (&[][..], DataContent::Missing),
            (&[("etcd/lost+found/a", "")], DataContent::Empty),
            (&[DATABASE, WAL], DataContent::Present { db_bytes: 4, revision: None }),
        ] {
            let found = read(&Directory::with(files)).await;
            assert_eq!(found.content, content);
            assert!(
                found.space().is_some_and(|(free, size)| free < size)
                    && !found.mount_point
                    && !found.read_only,
                "{found:?}"
            );
        }
        for (files, reason) in [
            (&[WAL][..], "`member/snap/db` is missing"),
            (&[DATABASE], "`member/wal` has no WAL file"),
            (&[DATABASE, (WAL.0, "")], "`member/wal` has no WAL file"),
            (&[(DATABASE.0, ""), WAL], "`member/snap/db` is empty"),
            (&[("etcd", "")], "the data directory cannot be read: it is not a directory"),
        ] {
            assert_eq!(damage(&Directory::with(files)).await, reason);
        }
    }

    /// The tools are stand-ins for those on a failing disk.
    #[tokio::test]
    async fn data_that_a_tool_cannot_read_is_damaged_and_not_missing() {
        for (tool, reason) in [
            ("ls", "I/O error"),
            ("dd", "I/O error"),
            ("stat", "`stat` fails for `member/snap/db`"),
        ] {
            let place = Directory::with(&[DATABASE, WAL]);
            place.tool(tool, "echo I/O error >&2; exit 1");
            assert_eq!(
                damage(&place).await,
                format!("the data directory cannot be read: {reason}")
            );
        }
    }

    #[tokio::test]
    async fn the_space_is_unknown_if_df_fails() {
        let place = Directory::with(&[DATABASE, WAL]);
        place.tool("df", "echo I/O error >&2; exit 1");
        let found = read(&place).await;
        assert_eq!((found.free_bytes, found.size_bytes), (None, None));
    }

    #[tokio::test]
    async fn a_link_to_a_disk_that_is_not_mounted_is_not_missing_data() {
        let place = Directory::with(&[]);
        std::os::unix::fs::symlink(place.path("disk/etcd"), place.path("etcd")).unwrap();
        assert!(damage(&place).await.ends_with("it is not a directory"));
    }

    #[tokio::test]
    async fn a_log_that_only_a_container_can_see_is_not_lost() {
        let place = Directory::with(&[DATABASE]);
        for is_wal_in_container in [false, true] {
            let paths = DataPaths {
                directory: place.path("etcd"),
                wal: Some(place.path("wal")),
                is_wal_in_container,
            };
            let content = place.read(|host| paths.read(host)).await.0.content;
            assert_eq!(matches!(content, DataContent::Present { .. }), is_wal_in_container);
        }
    }

    #[tokio::test]
    async fn a_healthy_directory_takes_one_round_trip_and_a_mount_point_is_known() {
        let place = Directory::with(&[DATABASE, WAL]);
        let paths = DataPaths { directory: place.path("etcd"), ..DataPaths::default() };
        assert_eq!(place.round_trips(|host| paths.read(host)).await, 1);
        for (directory, is_mount_point) in [("/proc", true), ("/proc/missing", false)] {
            let paths = DataPaths { directory: directory.to_owned(), ..DataPaths::default() };
            assert_eq!(place.read(|host| paths.read(host)).await.0.mount_point, is_mount_point);
        }
    }

    #[test]
    fn the_longest_mount_decides_whether_data_can_be_moved_or_written() {
        for (other, point, is_read_only) in [
            ("/var/lib/et ro - ext4 /dev/sdb ro", "/", false),
            ("/var/lib/etcd rw - ext4 /dev/sdb rw", "/var/lib/etcd", false),
            ("/var rw - ext4 /dev/sdb ro,errors=remount-ro", "/var", true),
            ("/var/lib/etcd ro,noatime shared:1 - ext4 /dev/sda1 rw", "/var/lib/etcd", true),
        ] {
            let lines =
                [other, "/ rw,relatime - ext4 /dev/sda1 rw"].map(|it| format!("36 35 8:1 / {it}"));
            assert_eq!(innermost(&lines, "/var/lib/etcd"), Some(Mount { point, is_read_only }));
        }
    }
}
