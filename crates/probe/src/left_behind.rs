//! Finds the data that an operator or a server has moved aside, next to the data directory or inside it.

use crate::collector::{Answers, Asked, all};
use regex::regex;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::layout::parent;
use rrecover_state::status::DataCopy;

/// The end of the path of etcd's database, after its member directory.
const DATABASE: &str = "/snap/db";

/// Returns the member directories and SQLite databases near etcd's data `directory`, newest first.
pub(crate) fn read(host: &Answers, directory: &str) -> Asked<Vec<DataCopy>> {
    let mut patterns =
        vec![format!("{directory}*/*{DATABASE}"), format!("{directory}/*/member{DATABASE}")];
    // A server keeps both kinds of datastore in `server/db`.
    let databases = parent(directory);
    if file_name(databases) == "db" {
        let any = format!("{}*/db*", parent(databases));
        patterns.extend([format!("{any}/etcd*/*{DATABASE}"), format!("{any}/state*.db*")]);
    }
    let own = [format!("{directory}/member{DATABASE}"), format!("{databases}/state.db")];
    // A run's own directories end with its ID.
    let other = regex!(r"events|-0[0-9A-Z]{25}/|-(wal|shm)[^/]*$");
    let files = all(patterns.iter().map(|it| host.statuses(it)))?.concat().into_iter();
    let files = files.filter(|(path, it)| {
        it.is_file() && it.size > 0 && own.iter().all(|it| it != path) && !other.is_match(path)
    });
    let copy = |(path, at): (&str, i64)| {
        let member = path.strip_suffix(DATABASE);
        let kind = member.map_or("database", |_| "directory").to_owned();
        DataCopy { kind, path: member.unwrap_or(path).to_owned(), at, ..DataCopy::default() }
    };
    let mut copies: Vec<_> = files.map(|(path, it)| copy((path, it.written))).collect();
    copies.sort_by(|a, b| (b.at, &a.path).cmp(&(a.at, &b.path)));
    copies.dedup();
    Ok(copies)
}

#[cfg(test)]
mod tests {
    use crate::collector::tests::Directory;

    #[tokio::test]
    async fn moved_data_is_found_but_not_that_in_use_or_of_a_run() {
        let left = [
            "server/db.old/state.db",
            "server/db/etcd-old-17/member/snap/db",
            "server/db/etcd/member.bak/snap/db",
            "server/db/etcd/old/member/snap/db",
            "server/db/state.db.broken",
        ];
        let others = [
            "server/db/etcd/member/snap/db",
            "server/db/etcd-events/member/snap/db",
            "server/db/etcd.rrecover-01MBJW4ZH6Q5YGKA8FZK39DFNQ/member/snap/db",
            "server/db/state.db",
            "server/db/state.db-wal",
        ];
        let place =
            Directory::with(&Vec::from_iter(left.iter().chain(&others).map(|it| (*it, "a"))));
        let found = place.read(|host| super::read(host, &place.path("server/db/etcd"))).await;
        let mut paths: Vec<_> = found.into_iter().map(|it| it.path).collect();
        paths.sort();
        assert_eq!(paths, left.map(|it| place.path(it.trim_end_matches("/snap/db"))));
    }
}
