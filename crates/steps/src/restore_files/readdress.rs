//! Replaces old addresses in unpacked files before they are installed: edits text files and reissues certificates.

use crate::host_script::HostScript;
use crate::{Args, Context, ModuleError, ca_key};
use rrecover_base::quote;
use rrecover_clients::signer::{Certificate, PEM, Signer, listed};
use rrecover_ssh::Input;
use rrecover_state::distribution::kubespray::defaults::KUBELET_DIR;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::layout::parent;
use serde_json::Value;
use std::net::IpAddr;

/// The paths to try for a certificate's CA, relative to the certificate's directory.
const CAS: [&str; 4] = ["ca.pem", "ca.crt", "../ca.crt", "etcd/ca.crt"];

/// The validity in days when an expired certificate is reissued. Other certificates keep their expiry date.
const DAYS_IF_EXPIRED: u64 = 365;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Backup,
    /// The files come from the host itself. Certificates keep an old address while the host still has that address.
    Host,
}

pub(super) struct Moves {
    /// The changed addresses, as pairs of old and new.
    addresses: Vec<(String, String)>,
    /// The keys that sign a certificate whose CA has none among the files.
    ca_keys: Vec<CaKey>,
}

impl Moves {
    /// Parses the task's arguments `addresses` and `ca_keys`. Returns `None` if there are no addresses.
    pub(super) fn of(args: &Args) -> Result<Option<Self>, ModuleError> {
        let Some(Value::Object(addresses)) = args.0.get("addresses") else { return Ok(None) };
        let is_word = |text: &str| !text.is_empty() && !text.contains(char::is_whitespace);
        let pair = |(old, new): (&String, &Value)| match new.as_str() {
            Some(new) if is_word(old) && is_word(new) => Ok((old.clone(), new.to_owned())),
            _ => Err(ModuleError::Argument {
                name: "addresses".to_owned(),
                reason: format!("must map old addresses to new ones, not `{old}` to {new}"),
            }),
        };
        let addresses: Vec<_> = addresses.iter().map(pair).collect::<Result<_, _>>()?;
        let ca_keys = ca_key::argument(args, "ca_keys")?;
        Ok((!addresses.is_empty()).then_some(Self { addresses, ca_keys }))
    }

    /// Runs `unpack`, replaces the addresses in the unpacked files, and returns their directory for `restore.sh`.
    ///
    /// # Errors
    /// A certificate contains an old address, and its CA's key is nowhere. The directory is then removed.
    pub(super) async fn apply(
        &self,
        context: &Context,
        (unpack, archive): (HostScript, Input),
        origin: Origin,
    ) -> Result<String, ModuleError> {
        let lines: Vec<String> =
            self.addresses.iter().map(|(old, new)| format!("{old} {new}")).collect();
        let script = HostScript::default().set("addresses", &lines.join("\n"));
        let script = script.set("kubeadm_files", KUBELET_DIR);
        let script = script.then(unpack.text()).then(PEM).then(include_str!("readdress.sh"));
        let output = script.run_with(context, "changing addresses in files", "tar -x", archive);
        let output = output.await?.stdout_text();
        let work = output.lines().find_map(|line| line.strip_prefix("work "));
        let work = work.ok_or_else(|| ModuleError::Failed("no files were unpacked".to_owned()))?;
        if let Err(error) = self.reissue(context, work, &output, origin).await {
            // Ignore a failed cleanup: the original error is the one to report.
            let _ = context.sh(format!("rm -rf -- {}", quote(work))).await;
            return Err(error);
        }
        Ok(work.to_owned())
    }

    /// Reissues each certificate that `readdress.sh` printed and that contains an old address.
    async fn reissue(
        &self,
        context: &Context,
        work: &str,
        output: &str,
        origin: Origin,
    ) -> Result<(), ModuleError> {
        let held = output.lines().filter_map(|line| line.strip_prefix("has ")?.parse().ok());
        let kept: Vec<IpAddr> = held.filter(|_| origin == Origin::Host).collect();
        let replace = |address: IpAddr| {
            let moved = self.addresses.iter().find(|(old, _)| old.parse() == Ok(address));
            let new = moved.and_then(|(_, new)| new.parse().ok()).unwrap_or(address);
            [new].into_iter().chain(kept.contains(&address).then_some(address)).collect()
        };
        let now = jiff::Timestamp::now().as_second().unsigned_abs();
        for (path, pem) in listed(output) {
            let changed = Certificate::read(&pem).and_then(|old| old.with_addresses(replace));
            let Some(certificate) = changed else { continue };
            let file = format!("{work}/tree{path}");
            let cas = CAS.map(|ca| format!("{}/{ca}", parent(&file)));
            let days = Some(certificate.days_left_at(now)).filter(|days| *days > 0);
            let days = days.unwrap_or(DAYS_IF_EXPIRED);
            let mut new = Signer::new(context, &cas).reissue(&certificate, days).await?;
            // etcd ignores the addresses of a client, whose host lacks the CA's key.
            if new.is_none() && origin == Origin::Host && is_etcd_client(&path) {
                continue;
            }
            for key in &self.ca_keys {
                if new.is_none() {
                    new = Signer::of(context, key).await?.reissue(&certificate, days).await?;
                }
            }
            write(context, work, &file, new.ok_or_else(|| no_key(context, &path, origin))?).await?;
        }
        Ok(())
    }
}

/// Replaces the first certificate in an unpacked file, keeping the file's owner and mode.
async fn write(context: &Context, work: &str, file: &str, new: String) -> Result<(), ModuleError> {
    let script = HostScript::default().set("work", work).set("file", file).then(PEM).then(
        r#"cd "$work" && cat >new && with_certificate new "$file" >text && cat text >"$file""#,
    );
    let input = Input::Bytes(new.into());
    script.run_with(context, "writing a certificate", "cat", input).await.map(drop)
}

fn is_etcd_client(path: &str) -> bool {
    let name = path.strip_suffix(".pem").and_then(|path| path.rsplit('/').next());
    name.is_some_and(|name| name.starts_with("node-"))
}

fn no_key(context: &Context, path: &str, origin: Origin) -> ModuleError {
    let (place, hint) = match origin {
        Origin::Backup => ("in the backup", "restore on a host with the old address"),
        Origin::Host => {
            ("on any host", "put the CA key next to the CA certificate, then run again")
        }
    };
    let host = context.connection.host();
    let reason =
        format!("`{host}`: {path} contains an old address, and the key of its CA is not {place}");
    ModuleError::Refused { reason, hint: hint.to_owned() }
}
