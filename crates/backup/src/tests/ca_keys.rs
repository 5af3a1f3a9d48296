//! Tests backups of a cluster whose hosts no longer have a CA's key.

use super::*;
use crate::ca_keys::Authorities;
use rrecover_state::kube::ca_key::{Authority, CaKey};

const MAKE: &str = "mkdir pki; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd-ca \
    -keyout pki/ca.key -out pki/ca.crt; tar -cf with.tar pki; tar -cf without.tar pki/ca.crt";

/// A CA, and the archives of a host with and without its key.
struct Ca(TempDir);

impl Ca {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let made = Command::new("sh").args(["-ec", MAKE]).current_dir(&directory).output();
        assert!(made.unwrap().status.success());
        Self(directory)
    }

    fn read(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.0.path().join(name)).unwrap()
    }

    fn identity(&self) -> String {
        let pem = String::from_utf8(self.read("pki/ca.crt")).unwrap();
        rrecover_probe::certificate("ca.crt", &pem).unwrap().authority.unwrap()
    }

    /// Takes a backup of the files of `node1`.
    async fn saved(&self, site: &Site, id: &str, has_key: bool) {
        let hosts_with_key = Vec::from_iter(has_key.then(|| "node1".to_owned()));
        let ca = Authority { name: "etcd-ca".into(), identity: self.identity(), hosts_with_key };
        Authorities::write(&site.store, id, vec![ca]).await.unwrap();
        let files = self.read(if has_key { "with.tar" } else { "without.tar" });
        let parts = [("node1", Content::Files, files.into())];
        site.take_with(id, OURS, &["node1"], &parts, |_| ()).await;
    }
}

/// Returns the keys that a repair finds, each with the name of its archive.
async fn found(site: Site, id: &str) -> Vec<(String, CaKey)> {
    let (trusted, directory) = (site.trusted(), Temporary::new().unwrap());
    let (store, identities) = (site.store, site.identities);
    let source = RepairSource { store, identities, id: id.to_owned(), trusted, directory };
    let keys = source.files(false).await.unwrap().0.ca_keys.into_iter();
    keys.map(|key| (key.archive.as_ref().unwrap().rsplit('/').next().unwrap().to_owned(), key))
        .collect()
}

#[tokio::test]
async fn a_key_comes_from_the_newest_backup_that_has_it_and_can_be_opened() {
    let (site, ca) = (Site::new(), Ca::new());
    for (id, has_key) in [("a", true), ("b", true), ("c", true), ("d", false), ("e", false)] {
        ca.saved(&site, id, has_key).await;
    }
    std::fs::write(site.path("c").join("node1.files.tar.zst.age"), "damaged").unwrap();
    let [(archive, key)] = &found(site, "e").await[..] else { panic!("not one key") };
    assert_eq!(archive, "ca-key.b.node1.files.tar");
    assert_eq!((&*key.host, &*key.key, &key.identity), ("node1", "/pki/ca.key", &ca.identity()));
    assert!(key.is_withdrawn, "the operator has deleted it from node1");
}

#[tokio::test]
async fn no_other_backup_is_opened_while_the_newest_has_the_key() {
    let (site, ca) = (Site::new(), Ca::new());
    ca.saved(&site, "a", true).await;
    ca.saved(&site, "b", true).await;
    let [(archive, key)] = &found(site, "b").await[..] else { panic!("not one key") };
    assert_eq!((&**archive, key.is_withdrawn), ("node1.files.tar", false));
}

#[tokio::test]
async fn the_last_backup_with_a_key_stays_until_its_ca_is_replaced() {
    let (site, old, new) = (Site::new(), Ca::new(), Ca::new());
    for (id, has_key) in [("a", true), ("b", true), ("c", false), ("d", false)] {
        old.saved(&site, id, has_key).await;
    }
    assert_eq!(site.prune(1).await.unwrap().removed, ["a", "c"]);
    new.saved(&site, "e", true).await;
    assert_eq!(site.prune(1).await.unwrap().removed, ["b", "d"]);
}

#[tokio::test]
async fn a_backup_whose_list_cannot_be_read_is_not_removed() {
    let (site, ca) = (Site::new(), Ca::new());
    ca.saved(&site, "a", true).await;
    ca.saved(&site, "b", false).await;
    std::fs::write(site.path("a").join("authorities.json"), "{").unwrap();
    let pruned = site.prune(1).await.unwrap();
    assert_eq!((pruned.removed.len(), &*pruned.left[0].0), (0, "a"));
}
