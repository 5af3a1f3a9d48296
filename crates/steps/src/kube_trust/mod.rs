//! `kube_trust`: publishes the trusted CAs in ConfigMaps, and identifies tokens signed by old service account keys.

#[cfg(test)]
mod tests;

use super::host_script::absolute;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use rrecover_base::quote;
use rrecover_clients::kubectl::{self, Answer, Kubectl};
use rustls_pki_types::SubjectPublicKeyInfoDer;
use rustls_pki_types::pem::PemObject as _;
use sha2::{Digest as _, Sha256};

pub(super) struct KubeTrust;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("action").one_of(&["aggregation", "cluster_info", "old_keys"]),
    Parameter::required("directory"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

const CLUSTER_INFO: &str = "kube-public/configmaps/cluster-info";
const AGGREGATION: &str = "kube-system/configmaps/extension-apiserver-authentication";

#[async_trait]
impl Module for KubeTrust {
    signature!("kube_trust", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let directory = absolute("directory", &args.required_text("directory")?)?;
        let read = |name| read(context, format!("{directory}/{name}"));
        let name = match args.required_text("action")?.as_str() {
            "old_keys" => {
                let patterns = old_token_patterns(&read("sa.pub").await?);
                let outcome = Outcome::ok(format!("old service account keys: {}", patterns.len()));
                return Ok(outcome.with("patterns", patterns));
            }
            "cluster_info" => CLUSTER_INFO,
            _ => AGGREGATION,
        };
        if context.check {
            let outcome = Outcome::ok("not known until the earlier steps have run");
            return Ok(Outcome { skipped: true, ..outcome });
        }
        let (kubectl, path) =
            (Kubectl::new(context, args).await?, format!("/api/v1/namespaces/{name}"));
        let failed = |answer: Answer| answer.error(&format!("cannot update {name}"));
        let before = match kubectl.get(&path).await? {
            Err(Answer::NotFound(_)) if name == CLUSTER_INFO => {
                return Ok(Outcome::ok("the cluster has no cluster-info ConfigMap"));
            }
            seen => seen.map_err(failed)?.value,
        };
        let (mut after, ca) = (before.clone(), read("ca.crt").await?);
        if name == AGGREGATION {
            after["data"]["client-ca-file"] = ca.into();
            after["data"]["requestheader-client-ca-file"] =
                read("front-proxy-ca.crt").await?.into();
        } else if let Some(new) =
            before["data"]["kubeconfig"].as_str().and_then(|old| with_ca(old, &ca))
        {
            after["data"]["kubeconfig"] = new.into();
        }
        if after == before {
            return Ok(Outcome::ok("is already up to date"));
        }
        kubectl.put(&path, &after).await?.map_err(failed)?;
        Ok(Outcome::changed(format!("updated {name}")))
    }
}

async fn read(context: &Context, path: String) -> Result<String, ModuleError> {
    Ok(context.must("reading a file", format!("cat {}", quote(&path))).await?.stdout_text())
}

/// Returns the kubeconfig with `ca` in place of its embedded CA certificates, or `None` if it has none.
fn with_ca(kubeconfig: &str, ca: &str) -> Option<String> {
    const KEY: &str = "certificate-authority-data: ";
    let (start, rest) = kubeconfig.split_once(KEY)?;
    let rest = rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "+/=".contains(c));
    Some(format!("{start}{KEY}{}{rest}", STANDARD.encode(ca)))
}

/// Returns, for each public key after the first in `sa.pub`, a string that occurs in every token signed by that key.
fn old_token_patterns(pem: &str) -> Vec<String> {
    let pattern = |der: SubjectPublicKeyInfoDer<'_>| {
        // A token starts with `{"alg":"RS256","kid":"ID"}` in base64, where the ID is the key's digest. The slice
        // is the part of the ID that aligns with base64's three-byte groups, so every token encodes it the same way.
        let id = URL_SAFE_NO_PAD.encode(Sha256::digest(der));
        Some(URL_SAFE_NO_PAD.encode(id.get(2..41)?))
    };
    SubjectPublicKeyInfoDer::pem_slice_iter(pem.as_bytes())
        .skip(1)
        .flatten()
        .filter_map(pattern)
        .collect()
}
