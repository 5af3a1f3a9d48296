//! Provides shell functions for etcd's data directory and the directories that a run creates next to it.

use rrecover_playbook::modules::{Context, ModuleError};
use rrecover_state::status::{WORKING_DIRECTORIES, beside_data};
use serde_json::Value;

/// Shell functions that find and stop the etcd that uses `$data_dir`.
pub const PROCESS: &str = include_str!("process.sh");

/// Returns `place.sh`, preceded by its helpers and by `set_names`, which sets its path variables.
pub fn script() -> String {
    let names = |mount_point| {
        let line = |(variable, word)| {
            format!("{variable}=\"{}\"\n", beside_data("$data_dir", mount_point, word, "$run"))
        };
        WORKING_DIRECTORIES.map(line).concat()
    };
    format!(
        "set_names() {{\nif [ \"$mounted\" = yes ]; then\n{}else\n{}fi\n}}\n{PROCESS}{}",
        names(true),
        names(false),
        include_str!("place.sh")
    )
}

/// Whether an interrupted run, which this run resumes, already installed the restored data on this host.
pub fn is_in_place(context: &Context) -> Result<bool, ModuleError> {
    let in_place = "inventory_hostname in cluster.etcd.restore.in_place | default([])";
    Ok(decided(context, in_place)? == true)
}

/// Evaluates an expression on the decision in the variable `cluster`; null in a playbook that has none.
///
/// # Errors
/// The expression cannot be evaluated, so that a check which rests on it must not pass.
pub fn decided(context: &Context, expression: &str) -> Result<Value, ModuleError> {
    if context.templates.has("cluster") {
        context.templates.expression(expression)
    } else {
        Ok(Value::Null)
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    /// The processes are stand-ins for etcd that hold a database open.
    #[test]
    fn only_the_etcd_of_the_data_directory_is_stopped_after_its_server() {
        let directory = tempfile::tempdir().unwrap();
        let setup =
            "mkdir -p member/snap; touch member/snap/db other; cp \"$(command -v sleep)\" etcd";
        let shell = |script: &str| {
            let mut shell = Command::new("sh");
            shell.args(["-ec", script]).current_dir(&directory).env("data_dir", directory.path());
            assert!(shell.status().unwrap().success(), "{script}");
        };
        shell(setup);
        let [mut own, mut other] = ["member/snap/db", "other"].map(|name| {
            let database = std::fs::File::open(directory.path().join(name)).unwrap();
            Command::new(directory.path().join("etcd")).arg("600").stdin(database).spawn().unwrap()
        });
        shell(&format!("{}stop_orphaned_etcd", super::PROCESS));
        assert!(own.try_wait().unwrap().is_some() && other.try_wait().unwrap().is_none());
        other.kill().unwrap();
        other.wait().unwrap();
    }
}
