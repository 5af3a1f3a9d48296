//! Reads the recordings of the sweep and of the sites, and runs today's readers on the hosts' raw answers in them.

use indexmap::IndexMap;
use rrecover_probe::Recording;
use rrecover_state::kube::activity::Activity;
use rrecover_state::status::ClusterStatus;
use serde::Deserialize;
use serde_json::Value;
use std::path::Path;

/// The parts of a host's status that are taken as they were recorded, because a later stage of the probe sets them.
const NOT_READ: &[&str] = &[
    // These take a connection.
    "/clock_offset_ms",
    "/etcd/own_view",
    "/etcd/peer_views",
    "/etcd/peer_answers",
    "/etcd/peer_list",
    "/kube/Ok/reaches",
    "/kube/Ok/facts/unreachable",
    // These depend on the database.
    "/etcd/running_for",
    "/etcd/data/content/revision",
    "/etcd/data_time",
    "/etcd/database_damaged",
    "/etcd/progress",
    "/etcd/salvage",
    "/etcd/stored_members",
    "/kube/Ok/facts/server/integrity",
];

/// A probe of a cluster, after the readers have run again.
#[derive(Deserialize)]
#[serde(from = "Recorded")]
pub(super) struct Replayed(pub(super) ClusterStatus);

#[derive(Deserialize)]
struct Recorded {
    status: Value,
    answers: IndexMap<String, Recording>,
}

impl From<Recorded> for Replayed {
    fn from(Recorded { mut status, answers }: Recorded) -> Self {
        for (name, recording) in answers {
            // A probe that has failed has no facts.
            let Some(read) = recording.replay() else { continue };
            let (recorded, mut read) = (&mut status["hosts"][name], serde_json::json!(read));
            for pointer in NOT_READ {
                let (parent, key) = pointer.rsplit_once('/').unwrap();
                if let (Some(value), Some(parent)) =
                    (recorded.pointer(pointer), read.pointer_mut(parent))
                {
                    parent[key] = value.clone();
                }
            }
            *recorded = read;
        }
        let mut status = serde_json::from_value::<ClusterStatus>(status).unwrap();
        // A recording without the API's activity gets a stand-in, so that only the other links object to its cluster.
        let hosts = status.hosts.values_mut().filter_map(|it| it.kube.as_mut()?.as_mut().ok());
        for api in hosts.filter_map(|it| it.api.as_mut()?.as_mut().ok()) {
            if api.activity == Activity::default() {
                api.activity = Activity::undisturbed();
            }
        }
        Self(status.with_inherited_layouts())
    }
}

/// Returns the text of a compressed file.
pub(super) fn text_of(path: impl AsRef<Path>) -> String {
    String::from_utf8(zstd::decode_all(std::fs::File::open(path).unwrap()).unwrap()).unwrap()
}
