//! Tests merging and searching on a store in a directory, with segments as a follower writes them.

use super::reader::Reader;
use super::segment::{Header, Name, Revision};
use super::timeline::Timeline;
use super::{Burst, Log, Point, Shown};
use crate::Silent;
use crate::{Identities, NewKeys, Recipients, Selection, Store, Trusted};
use futures_util::TryStreamExt as _;
use prost::Message as _;
use rrecover_etcd_api::Event;
use russh::keys::PrivateKey;
use std::fs;
use std::path::PathBuf;

const MINUTE: i64 = 60_000;
/// A midnight.
const START: i64 = 20_000 * 86_400_000;

struct Recorded {
    directory: tempfile::TempDir,
    store: Store,
    timeline: Timeline,
    keys: NewKeys,
    trusted: Trusted,
    identities: Identities,
}

impl Recorded {
    /// Revision N changes the ConfigMap `N`, or deletes it if it is among `deleted`. Each has its own segment, `step`
    /// milliseconds after the one before.
    async fn new(count: i64, step: i64, deleted: &[i64]) -> Self {
        let (directory, keys) = (tempfile::tempdir().unwrap(), NewKeys::generate().unwrap());
        let recorded = Self {
            store: Store::open(directory.path().to_str().unwrap(), "test").unwrap(),
            timeline: Timeline {
                id: ulid::Ulid::from_parts(START.unsigned_abs(), 0),
                cluster_id: 1,
            },
            trusted: Trusted::parse(&keys.signer, directory.path()).unwrap(),
            identities: Identities::parse(keys.identity.expose(), directory.path()).unwrap(),
            directory,
            keys,
        };
        let key = PrivateKey::from_openssh(recorded.keys.signing.expose()).unwrap();
        let recipients = Recipients::parse(std::slice::from_ref(&recorded.keys.recipient)).unwrap();
        for number in 1..=count {
            let (at, mut event) = (
                START + number * step,
                Event { deleted: deleted.contains(&number), ..Event::default() },
            );
            (event.kv.key, event.kv.mod_revision) =
                (format!("/registry/configmaps/shop/{number}").into(), number);
            let revision =
                Revision { number, at, after: at, events: vec![event], ..Revision::default() };
            let name = Name { first: number, last: number, closed: at + 1 };
            let header = Header::new("test", recorded.timeline.to_string(), name, at);
            let object = header
                .seal(&revision.encode_length_delimited_to_vec(), &recipients, &key)
                .await
                .unwrap();
            recorded.timeline.write(&recorded.store, name, object).await.unwrap();
        }
        recorded
    }

    fn log(&self) -> Log<'_> {
        Log { store: &self.store, trusted: &self.trusted, identities: &self.identities }
    }

    /// The revisions of the log; 0 is a gap.
    async fn revisions(&self) -> Vec<i64> {
        let mut found = Vec::new();
        self.log()
            .read(&Selection::default(), 0, |entry| found.push(entry.map_or(0, |it| it.revision)))
            .await
            .unwrap();
        found
    }

    async fn merge(&self) -> usize {
        self.timeline.merge(&self.store, i64::MAX).await.unwrap()
    }

    fn files(&self) -> Vec<PathBuf> {
        let found = std::process::Command::new("find")
            .arg(self.directory.path())
            .args(["-type", "f"])
            .output()
            .unwrap();
        let mut files: Vec<PathBuf> =
            String::from_utf8(found.stdout).unwrap().lines().map(PathBuf::from).collect();
        files.sort();
        files
    }

    async fn at(&self, point: Point) -> i64 {
        point
            .locate(&self.store, (&self.trusted, &self.identities), &Silent)
            .await
            .unwrap()
            .revision
    }
}

#[tokio::test]
async fn merging_keeps_every_moment_wherever_it_is_killed() {
    let recorded = Recorded::new(30, MINUTE, &[]).await;
    let before: Vec<_> =
        recorded.files().into_iter().map(|file| (fs::read(&file).unwrap(), file)).collect();
    assert_eq!((recorded.merge().await, recorded.files().len()), (29, 4));
    let mut random = fastrand::Rng::with_seed(58);
    for _ in 0..8 {
        // A kill leaves any of the segments that were to be deleted.
        for (content, file) in before.iter().filter(|_| random.bool()) {
            fs::write(file, content).unwrap();
        }
        for _ in ["after the kill", "after the next merge"] {
            assert_eq!(recorded.revisions().await, (1..=30).collect::<Vec<_>>());
            let revision = random.i64(1..30);
            assert_eq!(recorded.at(Point::Time(START + revision * MINUTE + 5)).await, revision);
            assert_eq!(recorded.at(Point::Revision(revision)).await, revision);
            recorded.merge().await;
        }
    }
}

#[tokio::test]
async fn segments_that_are_merged_after_they_were_listed_are_read() {
    let recorded = Recorded::new(30, MINUTE, &[]).await;
    let listed = recorded.timeline.newest(&recorded.store, |_| true).await.unwrap();
    recorded.merge().await;
    let reader = Reader::new(recorded.timeline, &recorded.store, &recorded.trusted);
    let read: Vec<_> = reader.forwards(listed).try_collect().await.unwrap();
    assert!(read.iter().map(|it| reader.verify(it).unwrap().header.name.last).eq(1..=30));
}

#[tokio::test]
async fn a_merged_segment_that_was_changed_is_refused_and_earlier_ones_are_not() {
    let recorded = Recorded::new(6, MINUTE, &[]).await;
    recorded.merge().await;
    let file = recorded.files().pop().unwrap();
    let mut bytes = fs::read(&file).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(file, bytes).unwrap();
    let failure = recorded.log().read(&Selection::default(), 0, drop).await.unwrap_err();
    assert!(
        failure.message.contains("000000000005-")
            && failure.message.contains("changed after it was signed"),
        "{failure}"
    );
    assert_eq!(recorded.at(Point::Time(START + 3 * MINUTE)).await, 3);
}

#[tokio::test]
async fn the_search_for_a_deletion_does_not_read_older_history() {
    let recorded = Recorded::new(60, 60 * MINUTE, &[2, 58]).await;
    recorded.merge().await;
    fs::write(&recorded.files()[5], "unreadable").unwrap();
    let selection = Selection { namespace: Some("shop".into()), ..Selection::default() };
    assert_eq!(recorded.log().last_deletion(&selection, None).await.unwrap().revision, 58);
    assert!(recorded.log().last_deletion(&selection, Some(0)).await.is_err());
}

#[tokio::test]
async fn an_old_timeline_is_pruned_with_its_merged_objects() {
    let recorded = Recorded::new(30, MINUTE, &[]).await;
    recorded.merge().await;
    for (check, left) in [(true, 4), (false, 0)] {
        assert_eq!(recorded.timeline.prune(&recorded.store, &[], false, check).await.unwrap(), 4);
        assert_eq!(recorded.files().len(), left);
    }
}

#[tokio::test]
async fn a_mass_deletion_is_one_entry() {
    let recorded =
        Recorded::new(30, 500, &[&[2], &(10..22).collect::<Vec<_>>()[..]].concat()).await;
    let (mut burst, mut shown) = (Burst::default(), Vec::new());
    recorded
        .log()
        .read(&Selection::default(), 0, |entry| shown.extend(burst.add(entry.unwrap())))
        .await
        .unwrap();
    let deletions = shown.iter().filter_map(|shown| match shown {
        Shown::Change(entry, begins) => begins.then(|| (entry.revision, entry.object())),
        Shown::MassDeletion(mass) => Some((mass.first.revision, mass.summary.clone())),
    });
    assert_eq!(
        deletions.collect::<Vec<_>>(),
        [(2, "configmaps shop/2".into()), (10, "12 configmaps in shop".into())]
    );
}

#[tokio::test]
async fn the_timeline_that_ends_last_is_the_newest() {
    let recorded = Recorded::new(3, MINUTE, &[]).await;
    let began = (START + MINUTE).unsigned_abs();
    let short = Timeline { id: ulid::Ulid::from_parts(began, 0), ..recorded.timeline };
    let name = Name { first: 2, last: 2, closed: START + 2 * MINUTE };
    short.write(&recorded.store, name, Vec::new()).await.unwrap();
    let survey = crate::Survey::of(&recorded.store, Vec::new()).await.unwrap();
    assert_eq!(survey.recorded_until(), Some((START + 3 * MINUTE) / 1000));
}
