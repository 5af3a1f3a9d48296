//! `kube_certificates`: lists a host's Kubernetes certificates with their expiry dates, or renews them.
//!
//! `state: renewed` has kubeadm renew a control plane's certificates, and issues a new client certificate for the
//! kubelet. The kubelet's key is generated on the host and stays there; only the signing request is sent to the host
//! that has the CA key (docs/decisions/0022).

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::args::whole_number;
use super::host_script::{HostScript, absolute, given, run_directory};
use super::kube_csr::Request;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, ca_key};
use async_trait::async_trait;
use rrecover_base::units::RENEW_BEFORE_DAYS;
use rrecover_clients::etcdctl::{self, cert_dir};
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_clients::kubectl::node_name;
use rrecover_clients::signer::Signer;
use rrecover_probe::{CertificatePaths, certificates};
use rrecover_ssh::Input;
use rrecover_state::kube::certificates::{Issuer, day, to_renew};
use rrecover_state::kube::status::Certificate;
use rrecover_state::layout::{KubeLayout, parent};
use rrecover_state::paths::Deployment;
use serde_json::{Value, json};

pub(super) struct KubeCertificates;

/// The validity of a kubelet's certificate in days, matching kubeadm's. The kubelet rotates it before it expires.
const KUBELET_DAYS: u64 = 365;

const KUBELET_EXTENSIONS: &str = "basicConstraints = critical, CA:FALSE
keyUsage = critical, digitalSignature, keyEncipherment
extendedKeyUsage = clientAuth
authorityKeyIdentifier = keyid";

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("state").one_of(&["looked_up", "renewed"]),
    Parameter::optional("days"),
    Parameter::optional("node"),
    Parameter::optional("ca_host"),
    Parameter::optional("ca_key"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("kube_cert_dir"),
    Parameter::optional("kubelet_dir"),
    Parameter::optional("remote_dir"),
    etcdctl::CERT_DIR,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for KubeCertificates {
    signature!("kube_certificates", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        if given(args, "state").ok().flatten().as_deref() != Some("renewed") {
            return Vec::new();
        }
        vec![
            "kubeadm certs renew all".to_owned(),
            "openssl x509 -req -CA ca.crt -CAkey ca.key".to_owned(),
        ]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let days = whole_number(args, "days")?.unwrap_or(RENEW_BEFORE_DAYS.into());
        let (script, paths) = places(context, args).await?;
        let mut host = Host {
            context,
            args,
            time: 0,
            script,
            paths,
            seconds: i64::try_from(days).unwrap_or(i64::MAX).saturating_mul(86_400),
        };
        if given(args, "state")?.as_deref() == Some("renewed") {
            let found = host.look().await?;
            return host.renew(&found).await;
        }
        let layout = etcdctl::layout(context, args).await?;
        let of_etcd: Vec<&str> = layout.certificates().collect();
        host.paths.more = of_etcd.iter().map(ToString::to_string).collect();
        let declared = etcdctl::paths(context, args)?;
        // A server with another data directory has all its certificates there, and etcd's in a subdirectory.
        if declared.deployment == Some(Deployment::Embedded) && layout.cert_dir != declared.cert_dir
        {
            parent(&layout.cert_dir).clone_into(&mut host.paths.kubernetes);
        }
        let found = host.look().await?;
        Ok(told(found, &of_etcd, host.time, host.seconds))
    }
}

/// Returns a script that sets the path variables for this step's scripts, and the same paths for the collector.
async fn places(
    context: &Context,
    args: &Args,
) -> Result<(HostScript, CertificatePaths), ModuleError> {
    let mut layout = kube_layout(context, args).await?;
    if let Some(directory) = given(args, "kubelet_dir")? {
        layout.kubelet_cert_dir.value = absolute("kubelet_dir", &directory)? + "/pki";
    }
    let script = script_of(&layout).then("config=$config_dir certs=$kube_cert_dir");
    Ok((script, CertificatePaths::new(&layout, &cert_dir(context, args)?)))
}

struct Host<'a> {
    context: &'a Context,
    args: &'a Args,
    script: HostScript,
    paths: CertificatePaths,
    seconds: i64,
    /// The time by the host's clock when it was last inspected, in seconds since 1970.
    time: i64,
}

impl Host<'_> {
    async fn look(&mut self) -> Result<Vec<Certificate>, ModuleError> {
        let (connection, run_as) = (&*self.context.connection, self.context.run_as.clone());
        let found;
        (found, self.time) = Box::pin(certificates(connection, run_as, &self.paths)).await?;
        Ok(found)
    }

    /// Returns the paths of this issuer's certificates that are due for renewal.
    fn due<'c>(&self, found: &'c [Certificate], issuer: Issuer) -> Vec<&'c str> {
        let due =
            to_renew(found, (now(), self.time), self.seconds).filter(|one| one.issuer() == issuer);
        due.map(|one| one.path.as_str()).collect()
    }

    async fn renew(&mut self, found: &[Certificate]) -> Result<Outcome, ModuleError> {
        let by_kubeadm = self.due(found, Issuer::Kubeadm);
        let of_kubelet = self.due(found, Issuer::Kubelet);
        let all = [by_kubeadm.as_slice(), &of_kubelet].concat().join(", ");
        if all.is_empty() {
            return Ok(Outcome::ok("no certificate expires soon"));
        }
        if self.context.check {
            return Ok(Outcome::changed(format!("would renew {all}")));
        }
        if !by_kubeadm.is_empty() {
            let script = self.keep()?.then(include_str!("kubeadm.sh"));
            let what = "renewing the control plane's certificates";
            script.run(self.context, what, "kubeadm certs renew all").await?;
        }
        if !of_kubelet.is_empty() {
            self.kubelet().await?;
        }
        // Verify the result: kubeadm succeeds even if it skips certificates whose CA key is missing.
        let found = self.look().await?;
        let mut still = self.due(&found, Issuer::Kubeadm);
        still.extend(self.due(&found, Issuer::Kubelet));
        if still.is_empty() {
            return Ok(Outcome::changed(format!("renewed {all}")));
        }
        Err(ModuleError::Failed(format!(
            "{} is still due after the renewal: check that the CA key is on this host and \
             that the clock is correct",
            still.join(", ")
        )))
    }

    /// Returns the start of a script that first backs up the certificates and kubeconfigs.
    fn keep(&self) -> Result<HostScript, ModuleError> {
        let directory = run_directory(self.context, self.args)?;
        Ok(self.script.clone().set("directory", &directory).then(include_str!("keep.sh")))
    }

    /// Returns the Kubernetes CA: that of `ca_key`, or else the one on `ca_host`.
    async fn signer(&self) -> Result<Signer<'static>, ModuleError> {
        if let Some(key) = ca_key::argument(self.args, "ca_key")? {
            return Signer::of(self.context, &key).await;
        }
        let host = self.context.on(&self.args.required_text("ca_host")?).await?;
        let layout = kube_layout(&host, self.args).await?;
        let KubeLayout { config_dir: config, kube_cert_dir: certs, .. } = &*layout;
        Ok(Signer::new(&host, &[format!("{certs}/ca.crt"), format!("{config}/pki/ca.crt")]))
    }

    async fn kubelet(&self) -> Result<(), ModuleError> {
        let node = node_name("node", &self.args.required_text("node")?)?;
        let signer = self.signer().await?;
        let script = self.keep()?.set("node", &node).then(include_str!("request.sh"));
        let request = script.run(self.context, "generating a key", "openssl ecparam").await?;
        let request = request.stdout_text();
        // Sign only a request for this node's identity: a compromised host could ask for any other.
        if Request::of_pem(request.as_bytes()) != Ok(Request::of_node(&node)) {
            let host = self.context.connection.host();
            let reason = format!("`{host}` requested a certificate that is not for node `{node}`");
            return Err(ModuleError::Failed(reason));
        }
        let certificate = signer.sign(&request, KUBELET_EXTENSIONS, KUBELET_DAYS).await?;
        let script = self.script.clone().set("directory", &run_directory(self.context, self.args)?);
        let input = Input::Bytes(certificate.into());
        let script = script.then(include_str!("place.sh"));
        let what = "installing the kubelet's certificate";
        script.run_with(self.context, what, "mv", input).await.map(drop)
    }
}

/// Returns an outcome that lists every certificate with its expiry date, earliest first. `of_etcd` has the paths in etcd's
/// configuration, and `time` is the host's.
fn told(mut found: Vec<Certificate>, of_etcd: &[&str], time: i64, seconds: i64) -> Outcome {
    let now = now();
    let is_early = |one: &Certificate| one.is_early(now.max(time));
    found.sort_by_key(|one| one.not_after);
    let ending: Vec<&Certificate> = found
        .iter()
        .filter(|one| one.counts() && (one.is_due(now, seconds) || is_early(one)))
        .collect();
    let mut msg = match (found.first(), ending.len()) {
        (None, _) => "no certificates found".to_owned(),
        (_, 0) => format!("{} certificates, none expires soon", found.len()),
        (_, count) if ending.iter().any(|one| is_early(one)) => {
            format!("{count} of {} certificates are not valid yet, or expire soon", found.len())
        }
        (_, count) => {
            format!("{count} of {} certificates have expired or expire soon", found.len())
        }
    };
    for one in &found {
        let note = match one {
            _ if !one.counts() => "  (self-signed by the kubelet, and not verified by clients)",
            _ if is_early(one) => "  is not valid yet",
            _ if !one.is_due(now, seconds) => "",
            _ if one.not_after < now => "  has expired",
            _ => "  expires soon",
        };
        // For certificates that recover-certificates does not renew, say why.
        let by = match one.issuer() {
            _ if note.is_empty() || !one.counts() || of_etcd.contains(&one.path.as_str()) => "",
            Issuer::Nobody => ": CA certificates are not renewed",
            Issuer::Other => ": must be renewed by its issuer",
            Issuer::Kubeadm | Issuer::Kubelet | Issuer::Etcd | Issuer::Installer => "",
        };
        msg.push_str(&format!("\n{}  {}{note}{by}", day(one.not_after), one.path));
    }
    if !ending.is_empty() {
        msg.push_str("\nto renew the certificates: `rrecover play recover-certificates`");
    }
    let value = |one: &Certificate| json!({"path": one.path, "ends": day(one.not_after)});
    let ending: Vec<Value> = ending.into_iter().map(value).collect();
    Outcome::ok("")
        .saying(msg)
        .with("certificates", found.iter().map(value).collect::<Vec<_>>())
        .with("ending", ending)
}

fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}
