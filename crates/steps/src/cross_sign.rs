//! `cross_sign`: signs the CA certificate `src` with the CA `ca`, so that clients that trust `ca` also accept `src`.

use super::host_script::absolute;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::common_script;
use rrecover_clients::signer::{Certificate, PEM, Signer};
use rrecover_ssh::Input;

pub(super) struct CrossSign;

const PARAMETERS: &[Parameter] =
    &[Parameter::required("src"), Parameter::required("ca"), Parameter::required("dest")];

#[async_trait]
impl Module for CrossSign {
    signature!("cross_sign", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let path = |name| absolute(name, &args.required_text(name)?);
        let (src, ca, dest) = (path("src")?, [path("ca")?], path("dest")?);
        if context.sh(format!("test -e {}", quote(&dest))).await?.success() {
            return Ok(Outcome::ok(format!("{dest} exists")));
        }
        if context.check {
            return Ok(Outcome::changed(format!("would write {dest}")));
        }
        let read = format!("{PEM}first_certificate <{}", quote(&src));
        let pem = context.must("reading a certificate", read).await?.stdout_text();
        let certificate = Certificate::read(&pem).ok_or_else(|| {
            ModuleError::Failed(format!("{src} contains no readable certificate"))
        })?;
        let signed = Signer::new(context, &ca).cross_sign(&certificate).await?;
        common_script()
            .set("dest", &dest)
            .then(r#"cat >"$dest.new" && mv "$dest.new" "$dest" && relabel "$dest""#)
            .run_with(context, "writing a certificate", "mv", Input::Bytes(signed.into()))
            .await?;
        Ok(Outcome::changed(format!("wrote {dest}")))
    }
}
