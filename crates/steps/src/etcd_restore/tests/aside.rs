//! `state: aside`: a retired host's data is moved out of the way.

use super::Bench;
use crate::testing::task;
use rrecover_playbook::modules::{Context, ModuleError, NoTemplates, TemplateOptions, Templates};
use rrecover_testing::newest_etcd;
use serde_json::{Value, json};
use std::sync::Arc;

#[tokio::test]
async fn a_retired_hosts_data_is_moved_aside_once() {
    for mounted in [false, true] {
        let bench = Bench::new(newest_etcd(), mounted);
        let mut check = bench.cluster.context();
        check.check = true;
        let args = json!({"state": "aside", "data_dir": bench.data_dir, "unit": ""});
        let would = task(&check, "etcd_restore", args.clone()).await.unwrap();
        assert!(would.changed && bench.data_dir.join("member/old").exists(), "{would:?}");
        let moved = task(&bench.cluster.context(), "etcd_restore", args.clone()).await.unwrap();
        assert!(moved.changed);
        assert_eq!(moved.values["aside"], bench.aside(mounted).to_str().unwrap());
        assert!(bench.aside(mounted).join("member/old").exists());
        assert!(!bench.data_dir.join("member").exists());
        let again = task(&bench.cluster.context(), "etcd_restore", args).await.unwrap();
        assert!(!again.changed, "{again:?}");
    }
}

#[tokio::test]
async fn a_file_in_place_of_a_retired_hosts_directory_is_moved_aside() {
    let bench = Bench::new(newest_etcd(), false);
    std::fs::remove_dir_all(&bench.data_dir).unwrap();
    std::fs::write(&bench.data_dir, "no data").unwrap();
    let args = json!({"state": "aside", "data_dir": bench.data_dir, "unit": ""});
    let moved = task(&bench.cluster.context(), "etcd_restore", args).await.unwrap();
    let kept = std::fs::read_to_string(moved.values["aside"].as_str().unwrap()).unwrap();
    assert_eq!(kept, "no data");
    assert_eq!(std::fs::read_dir(&bench.data_dir).unwrap().count(), 0);
}

/// A stand-in for a run whose decision has no limits.
#[derive(Debug)]
struct Unreadable;

impl Templates for Unreadable {
    fn has(&self, _: &str) -> bool {
        true
    }

    fn condition(&self, text: &str) -> Result<bool, ModuleError> {
        NoTemplates.condition(text)
    }

    fn expression(&self, text: &str) -> Result<Value, ModuleError> {
        if text.contains("revision_limits") { NoTemplates.expression(text) } else { Ok(json!("")) }
    }

    fn template(
        &self,
        name: &str,
        text: &str,
        options: TemplateOptions,
    ) -> Result<String, ModuleError> {
        NoTemplates.template(name, text, options)
    }
}

#[tokio::test]
async fn no_data_is_moved_if_the_plans_limit_cannot_be_read() {
    let bench = Bench::new(newest_etcd(), false);
    let context = Context { templates: Arc::new(Unreadable), ..bench.cluster.context() };
    let args = json!({"state": "aside", "data_dir": bench.data_dir, "unit": ""});
    let error = task(&context, "etcd_restore", args).await.unwrap_err();
    assert!(error.to_string().contains("revision_limits"), "{error}");
    assert!(bench.data_dir.join("member/old").exists());
}
