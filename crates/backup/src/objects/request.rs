//! Sends writes to the live cluster's API server, each with its own result.

use super::{Api, Kind, Living, Object, ROOM, ReadError};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use rrecover_ssh::files::words;
use rrecover_ssh::{Input, Sink};
use serde_json::Value;

/// The field manager of a restore's writes, until the objects have their own again.
pub(super) const MANAGER: &str = "rrecover";

/// One write.
pub(super) struct Request<'a> {
    method: &'static str,
    path: String,
    body: &'a Value,
}

/// The reason why the API server refused a request.
pub(super) type Refused = Option<String>;

impl Object {
    /// The path of its kind in its namespace.
    fn collection(&self, kinds: &[Kind]) -> String {
        let path = kinds.iter().find(|kind| kind.name == self.kind).map_or("", |kind| &kind.path);
        let (group, resource) = path.rsplit_once('/').unwrap_or_default();
        if self.namespace.is_empty() {
            path.to_owned()
        } else {
            format!("{group}/namespaces/{}/{resource}", self.namespace)
        }
    }

    /// Its path in the API. The names of roles may have any character.
    pub(super) fn path(&self, kinds: &[Kind]) -> String {
        const ESCAPED: &AsciiSet =
            &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b':');
        format!("{}/{}", self.collection(kinds), utf8_percent_encode(&self.name, ESCAPED))
    }
}

impl<'a> Request<'a> {
    /// Unlike an apply, this accepts all that the API server can store, such as a variable that is set twice.
    pub(super) fn create(object: &Object, kinds: &[Kind], body: &'a Value) -> Self {
        Self {
            method: "POST",
            path: format!("{}?fieldManager={MANAGER}", object.collection(kinds)),
            body,
        }
    }

    pub(super) fn replace(path: &str, body: &'a Value) -> Self {
        Self { method: "PUT", path: format!("{path}?fieldManager={MANAGER}"), body }
    }

    /// A server-side apply; with `force`, also of fields that others manage.
    pub(super) fn apply(path: &str, body: &'a Value, force: bool) -> Self {
        let force = if force { "&force=true" } else { "" };
        Self { method: "PATCH", path: format!("{path}?fieldManager={MANAGER}{force}"), body }
    }

    /// Sets the fields of `body`, and leaves all others alone.
    pub(super) fn merge(path: &str, body: &'a Value) -> Self {
        Self { method: "MERGE", ..Self::replace(path, body) }
    }

    pub(super) fn dry_run(self) -> Self {
        Self { path: self.path + "&dryRun=All", ..self }
    }
}

impl Living<'_> {
    /// Sends the requests in order. One that is refused does not stop the others.
    pub(super) async fn send(&self, requests: &[Request<'_>]) -> Result<Vec<Refused>, ReadError> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        let lines = requests
            .iter()
            .map(|Request { method, path, body }| format!("{method} {path}\n{body}\n"));
        let script = [ROOM, include_str!("proxy.sh"), include_str!("write.sh")].concat();
        let output = self
            .run(&script, Input::Bytes(lines.collect::<Vec<_>>().concat().into()), Sink::Capture)
            .await?;
        let reason = |line: &str| {
            let status: Value = serde_json::from_str(line).unwrap_or_default();
            let text = status["message"].as_str().unwrap_or(line);
            // kubectl adds advice about its own options.
            text.split("Please review")
                .next()
                .unwrap_or(text)
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" ")
        };
        let results: Vec<Refused> =
            output.stdout_text().lines().map(|line| (line != "ok").then(|| reason(line))).collect();
        if results.len() != requests.len() {
            return Err(ReadError::Answer {
                of: Api::Living(*self).name(),
                reason: words(&output),
            });
        }
        Ok(results)
    }

    /// Replaces what is at a path of the API.
    pub(super) async fn replace(&self, path: &str, object: &Value) -> Result<Refused, ReadError> {
        Ok(self.send(&[Request::replace(path, object)]).await?.pop().flatten())
    }
}
