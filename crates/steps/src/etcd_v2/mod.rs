//! `etcd_v2`: restores the keys of etcd's v2 API from a data directory.
//!
//! Snapshots have no v2 keys, so a restore loses them, including Flannel's network on OpenShift 3. A private, temporary
//! etcd serves a copy of the old data, and each v2 key is written to the cluster. Other keys are not changed.

use super::host_script::{absolute, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::SCRATCH_ETCD;
use rrecover_clients::etcdctl::{self, CERT_DIR, ENV_FILE, MANIFEST_DIR};
use rrecover_ssh::Input;

pub(super) struct EtcdV2;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("from"),
    Parameter::optional("remote_dir"),
    CERT_DIR,
    ENV_FILE,
    MANIFEST_DIR,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for EtcdV2 {
    signature!("etcd_v2", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let from = args.text("from").ok().flatten().unwrap_or_default();
        vec![format!("write the keys in {from} to etcd, with ETCDCTL_API=2")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let from = absolute("from", &args.required_text("from")?)?;
        let output = etcdctl::on_host(context, args)
            .await?
            .set("from", &from)
            .set("scratch", &format!("{}/etcd-v2", run_directory(context, args)?))
            .set("check", if context.check { "yes" } else { "no" })
            .set("seconds", &context.deadline.as_secs().max(1).to_string())
            .then(SCRATCH_ETCD)
            .then(include_str!("put_back.sh"))
            .output_with(context, Input::Empty, context.deadline)
            .await?;
        if !output.success() {
            return Err(ModuleError::Command {
                what: format!("restoring etcd's v2 keys from {from}"),
                command: "etcdctl set".to_owned(),
                rc: output.rc,
                stderr: output.stderr_text(),
            });
        }
        let said = output.stdout_text();
        Ok(match said.trim() {
            "off" => Outcome::ok("etcd's v2 API is off"),
            "none" => Outcome::ok(format!("there is no etcd data in {from}")),
            "0" => Outcome::ok("the cluster already has all v2 keys"),
            "some" => Outcome::changed(format!("would restore the v2 keys in {from}")),
            keys => Outcome::changed(format!("restored {keys} v2 keys")),
        })
    }
}
