//! SELinux labels that were set with `chcon`. Stand-ins for SELinux's tools keep a label for each inode.

use super::Bench;
use crate::etcd_restore::{ASIDE, data_script};
use rrecover_testing::newest_etcd;
use serde_json::json;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// Like the real one, `restorecon` keeps a customizable type, and gives other files the type that the policy has.
const SELINUX: &str = r#"
getenforce() { echo Enforcing; }
chcon() {
    label=$(cat "$labels/$(stat -c %i "${2#--reference=}")")
    for inode in $(find "$3" -printf '%i\n'); do echo "$label" >"$labels/$inode"; done
}
restorecon() {
    for inode in $(find "${2-$1}" -printf '%i\n'); do
        grep -qs container_file_t "$labels/$inode" || echo var_lib_t >"$labels/$inode"
    done
}"#;

impl Bench {
    fn label(&self, path: &Path) -> PathBuf {
        self.path("labels").join(path.metadata().unwrap().ino().to_string())
    }

    /// Labels the old data, and returns the stand-ins.
    fn with_label(&self, label: &str) -> String {
        std::fs::create_dir(self.path("labels")).unwrap();
        for path in [&self.data_dir, &self.data_dir.join("member")] {
            std::fs::write(self.label(path), label).unwrap();
        }
        format!("labels={}{SELINUX}", self.path("labels").display())
    }
}

#[tokio::test]
async fn restored_data_keeps_the_label_that_containers_need_but_no_wrong_one() {
    for (mounted, old, new) in [
        (false, "container_file_t", "container_file_t\n"),
        (true, "container_file_t", "container_file_t\n"),
        (false, "admin_home_t", "var_lib_t\n"),
    ] {
        let bench = Bench::new(newest_etcd(), mounted);
        let output = bench.run_until("cleared", &bench.with_label(old), &json!({})).await;
        assert!(output.status.success(), "{output:?}");
        let label = bench.label(&bench.data_dir.join("member/snap/db"));
        assert_eq!(std::fs::read_to_string(label).unwrap(), new, "{mounted} {old}");
    }
}

#[tokio::test]
async fn the_directory_that_replaces_a_retired_one_keeps_its_label() {
    let bench = Bench::new(newest_etcd(), false);
    let args = crate::Args(bench.args(&json!({})).as_object().unwrap().clone());
    let context = bench.cluster.context();
    let aside = data_script(&context, &args).await.unwrap().set("check", "no");
    let aside = aside.then(&bench.with_label("container_file_t"));
    aside.then(ASIDE).run(&context, "moving", "mv").await.unwrap();
    assert_eq!(
        std::fs::read_to_string(bench.label(&bench.data_dir)).unwrap(),
        "container_file_t\n"
    );
}
