//! `ca_key`: gives a host a CA's private key, from another host or from a backup.

use super::peer_copy::{PeerCopy, Seen, look, place};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::file_error;
use rrecover_clients::signer::saved_file;
use rrecover_ssh::{Input, files};
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::kube::last_ran::digest;
use rrecover_state::layout::parent;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

const PARAMETERS: &[Parameter] = &[Parameter::required("from")];

pub(super) struct CopyCaKey;

#[async_trait]
impl Module for CopyCaKey {
    signature!("ca_key", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let from: Option<CaKey> = argument(args, "from").unwrap_or_default();
        Vec::from_iter(from.map(|from| format!("copy {} from {}", from.key, source(&from))))
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let from: CaKey = argument(args, "from")?;
        let path = &from.key;
        let Some(archive) = &from.archive else {
            let args = [("from", &from.host), ("path", path)];
            let args = args.map(|(name, value)| (name.to_owned(), Value::from(value.as_str())));
            return PeerCopy.run(context, &Args(Map::from_iter(args))).await;
        };
        let key = saved_file(archive, path)?;
        if look(context, path).await?.is_some_and(|own| own.digest == digest(&key)) {
            return Ok(Outcome::ok(format!("already has {path}")));
        }
        if context.check {
            return Ok(Outcome::changed(format!("would copy {path} from {}", source(&from))));
        }
        context
            .must("creating a directory", format!("mkdir -p -- {}", quote(parent(path))))
            .await?;
        let place = place(context, path, &Seen::of_root("0600")).await?;
        let (run_as, input) = (context.run_as.clone(), Input::Bytes(key.into()));
        let written = files::upload(&*context.connection, run_as, input, &place, context.deadline);
        written.await.map_err(file_error)?;
        Ok(Outcome::changed(format!("copied {path} from {}", source(&from))))
    }
}

/// Says where a key is, for messages.
pub(super) fn source(key: &CaKey) -> String {
    let saved = if key.archive.is_some() { "the backup of " } else { "" };
    format!("{saved}`{}`", key.host)
}

/// Reads an argument that has CA keys as the decision describes them. A missing argument is the default.
pub(super) fn argument<T: DeserializeOwned + Default>(
    args: &Args,
    name: &str,
) -> Result<T, ModuleError> {
    let Some(value) = args.0.get(name).filter(|it| !it.is_null()) else { return Ok(T::default()) };
    serde_json::from_value(value.clone()).map_err(|error| ModuleError::Argument {
        name: name.to_owned(),
        reason: format!("does not say where a CA's key is: {error}"),
    })
}
