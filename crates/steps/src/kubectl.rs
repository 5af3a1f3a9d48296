//! `kubectl`: runs kubectl for a playbook, with the same client that all other steps use.

use super::args::wrong;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::kubectl::{self, Kubectl};
use rrecover_playbook::modules::{find, split_words};
use serde_json::Map;

pub(super) struct KubectlCommand;

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("cmd"),
    Parameter::optional("script"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

#[async_trait]
impl Module for KubectlCommand {
    signature!("kubectl", PARAMETERS);

    fn free_form(&self) -> Option<&'static str> {
        Some("cmd")
    }

    fn preview(&self, args: &Args) -> Vec<String> {
        script(args).into_iter().collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let script = script(args)?;
        let body = format!("kubectl() {{ client \"$@\"; }}\n{script}");
        let whole = Kubectl::new(context, args).await?.with_client(&body, context.deadline);
        // Delegate to the `shell` module, so that check mode and results behave the same.
        let shell = find("shell").ok_or_else(|| ModuleError::Failed("no `shell` module".into()))?;
        let args = Args(Map::from_iter([("cmd".to_owned(), whole.text().into())]));
        Ok(shell.run(context, &args).await?.with("cmd", script))
    }
}

fn script(args: &Args) -> Result<String, ModuleError> {
    match (args.text("cmd")?, args.text("script")?) {
        (Some(cmd), None) => Ok(format!("kubectl {}", kubectl::quoted(&split_words(&cmd)?))),
        (None, Some(script)) => Ok(script),
        _ => Err(wrong("cmd", "or `script` is required, but not both")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::task;
    use rrecover_testing::etcd::context;
    use rrecover_testing::write_script;
    use serde_json::json;

    #[tokio::test]
    async fn commands_and_scripts_call_the_api_server_of_the_host() {
        let directory = tempfile::tempdir().unwrap();
        let (bin_dir, kubeconfig) = (directory.path(), directory.path().join("admin.conf"));
        write_script(bin_dir.join("kubectl"), "#!/bin/sh\necho \"$@\"\n[ \"$1\" = never ]\n");
        std::fs::write(&kubeconfig, "").unwrap();
        let context = context("plane", bin_dir);
        for (name, text) in [("cmd", "get '$a;'"), ("script", "name='$a;'; kubectl get \"$name\"")]
        {
            let args = json!({name: text, "bin_dir": bin_dir, "kubeconfig": kubeconfig});
            let check = Context { check: true, ..context.clone() };
            assert!(task(&check, "kubectl", args.clone()).await.unwrap().skipped);
            let Outcome { stdout, failed, rc, .. } = task(&context, "kubectl", args).await.unwrap();
            assert!(stdout.contains("127.0.0.1:6443 --tls-server-name kubernetes "), "{stdout}");
            assert!(stdout.ends_with(" get $a;") && failed && rc == Some(1), "{stdout}");
        }
        assert!(task(&context, "kubectl", json!({})).await.is_err());
    }
}
