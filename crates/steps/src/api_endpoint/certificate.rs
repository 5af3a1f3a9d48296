//! Makes the API server's certificate valid for the endpoint's name. The API server rereads the file by itself.

use super::Host;
use crate::{ModuleError, Outcome};
use rrecover_clients::signer::{Certificate, PEM, Signer};
use rrecover_ssh::Input;
use rrecover_state::url::host_of;

/// Replaces the first certificate in `$file` with standard input, and keeps the old file.
const REPLACE: &str = r#"set -eu
umask 077
mkdir -p "$directory/endpoint" && cd "$directory/endpoint"
file=$(readlink -f "$file")
[ -e "${file##*/}" ] || cp -p "$file" .
cat >certificate.new
rewrite "$file" with_certificate certificate.new "$file"
rm certificate.new"#;

impl Host<'_> {
    /// Reissues the certificate with the host of `endpoint` as a further name. Its key and expiry stay.
    pub(super) async fn certify(&self, endpoint: &str) -> Result<Outcome, ModuleError> {
        let (host, name) = (self.context.connection.host(), host_of(endpoint));
        let server = self.layout.pod("kube-apiserver");
        let path = server.and_then(|pod| pod.on_host(pod.flags.get("tls-cert-file")?));
        let path = path.ok_or_else(|| {
            ModuleError::Failed(format!("`{host}` has no API server certificate"))
        })?;
        let script = self.script()?.set("file", &path).then(PEM);
        let text = script.clone().then(r#"first_certificate <"$file""#);
        let text = text.run(self.context, &format!("reading {path}"), "sed").await?.stdout_text();
        let old = Certificate::read(&text)
            .ok_or_else(|| ModuleError::Failed(format!("{path} has no certificate")))?;
        let Some(wanted) = old.with_name(name) else {
            return Ok(Outcome::ok(format!("{path} is valid for {name}")));
        };
        if !self.context.check {
            let days = wanted.days_left_at(jiff::Timestamp::now().as_second().unsigned_abs()) + 1;
            let cas = [format!("{}/ca.crt", self.layout.kube_cert_dir)];
            let new = Signer::new(self.context, &cas).reissue(&wanted, days).await?;
            let new = new.ok_or_else(|| ModuleError::Refused {
                reason: format!("{path} on `{host}` is not valid for {name}, and the key of its CA is not on that host"),
                hint: format!("have it reissued with the name {name}, then run the same command again"),
            })?;
            let (replace, what) = (script.then(REPLACE), format!("replacing {path}"));
            replace.run_with(self.context, &what, "mv", Input::Bytes(new.into())).await?;
        }
        Ok(self.outcome(["reissue", "reissued"], &[format!("{path} for {name}")]))
    }
}
