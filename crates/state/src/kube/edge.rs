//! Defines a connection between two components that fails when it is tried as its client would.

use serde::{Deserialize, Serialize};

/// The client of the kubeconfigs in home directories.
pub const OPERATOR: &str = "kubectl";

/// A failed attempt with a client's own address, credential, CA and proxy settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenEdge {
    /// `kubelet`, the name of a static pod, or [`OPERATOR`].
    pub client: String,
    /// The kubeconfig or manifest that configures the connection.
    pub file: String,
    pub url: String,
    pub stage: Stage,
    /// The error, redacted.
    pub error: String,
}

/// The first step of a request that fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    Name,
    Proxy,
    Route,
    /// The server's certificate is not signed by the client's CA.
    ServerCa,
    /// The server's certificate has expired, or lacks the name.
    ServerCertificate,
    ClientCertificate,
    Permission,
}

impl BrokenEdge {
    /// Says where the request fails, with the error.
    pub fn describe(&self) -> String {
        let stage = match self.stage {
            Stage::Name => "the name does not resolve",
            Stage::Proxy => "its proxy fails",
            Stage::Route => "the route or port is closed",
            Stage::ServerCa => "the server's certificate is from another CA",
            Stage::ServerCertificate => "the server's certificate is not valid",
            Stage::ClientCertificate => "the client's certificate is refused",
            Stage::Permission => "the client lacks permission",
        };
        format!("{} to {} with {}: {stage} ({})", self.client, self.url, self.file, self.error)
    }

    /// Returns what to do. `WHO` stands for the hosts.
    pub fn advice(&self) -> String {
        let Self { client, file, url, .. } = self;
        match self.stage {
            Stage::Name => format!(
                "correct the server's name in {file} on WHO, or its entry in DNS or /etc/hosts"
            ),
            Stage::Proxy => {
                format!("add the host of {url} to `NO_PROXY` in the environment of {client} on WHO")
            }
            Stage::Route => format!(
                "correct the address in {file} on WHO, or check the load balancer and firewall for {url}"
            ),
            Stage::ServerCa => format!(
                "restore the server's old CA from a backup; or give {file} on WHO the new CA, and a certificate from it"
            ),
            Stage::ServerCertificate => format!(
                "reissue the certificate of {url} with that name, or use another name in {file} on WHO"
            ),
            Stage::ClientCertificate => {
                format!("give {file} on WHO a valid certificate from the CA that the server trusts")
            }
            Stage::Permission => match client.as_str() {
                "kube-apiserver" => format!(
                    "give the user in {file} on WHO a role in etcd, with `etcdctl user grant-role`"
                ),
                "kubelet" => format!(
                    "correct the user in {file} on WHO, or give the API servers `Node` in `--authorization-mode`"
                ),
                _ => format!("correct the user in {file} on WHO, or restore its role binding"),
            },
        }
    }
}
