//! Sends requests to an API server over one connection with curl, because kubectl takes longer to start than most requests
//! take. A request that fails is repeated with kubectl, whose errors the diagnosis knows.

use super::Questions;
use crate::collector::{Asked, Run};

/// curl's exit status after a timeout.
pub(super) const CURL_TIMEOUT: i32 = 28;

/// The fields that make up most of an object's size. Without them, thousands of nodes fit into a batch.
const BULK: &str = r#"^ *"(managedFields|images|annotations)": [[{]$"#;

/// Starts the line that follows each response, and has its status code.
const END: &str = "<end> ";

/// A request to the API server.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Request {
    pub(super) path: String,
    /// The object to create.
    pub(super) object: Option<String>,
    pub(super) header: Option<&'static str>,
    /// curl's timeout, unless it is the usual one.
    pub(super) seconds: Option<String>,
}

impl Request {
    pub(super) fn get(path: &str) -> Self {
        Self { path: path.to_owned(), object: None, header: None, seconds: None }
    }

    /// Asks for a list as a table, which is much shorter.
    pub(super) fn table(path: &str) -> Self {
        Self {
            header: Some("Accept: application/json;as=Table;g=meta.k8s.io;v=v1"),
            seconds: Some("1".to_owned()),
            ..Self::get(path)
        }
    }

    pub(super) fn post(path: &str, object: String) -> Self {
        Self {
            object: Some(object),
            header: Some("Content-Type: application/json"),
            ..Self::table(path)
        }
    }
}

/// The responses to requests that were sent in turn, until one of them got none.
pub(super) struct Session<'a> {
    questions: &'a Questions<'a>,
    /// Each request with the status code and the body of its response.
    responses: Vec<(Request, (u16, String))>,
    /// Matches the fields that are left out.
    bulk: &'static str,
    /// curl's exit status; `None` if it cannot be used.
    pub(super) status: Option<i32>,
}

impl<'a> Session<'a> {
    pub(super) fn open(questions: &'a Questions<'a>, requests: Vec<Request>) -> Asked<Self> {
        Self::without(BULK, questions, requests)
    }

    /// Like [`Self::open`], but leaves out the fields that match `bulk`.
    pub(super) fn without(
        bulk: &'static str,
        questions: &'a Questions<'a>,
        requests: Vec<Request>,
    ) -> Asked<Self> {
        let (client, mut session) =
            (questions.client, Self { questions, responses: Vec::new(), bulk, status: None });
        let Some((curl, identity)) = client.curl.as_ref().filter(|_| !requests.is_empty()) else {
            return Ok(session);
        };
        let mut command = identity.give_to(Run::of(curl).with(["-q", "--fail-early"]));
        let (usual, format) =
            ((questions.patience - 1).to_string(), format!(r"\n{END}%{{http_code}}\n"));
        for (at, Request { path, object, header, seconds }) in requests.iter().enumerate() {
            command = command
                .with((at > 0).then_some("--next"))
                .with(["-gs", "-m", seconds.as_ref().unwrap_or(&usual), "-w", &format])
                .with(["--connect-to", &format!("::{}", client.address)])
                .with(&identity.options)
                .with(header.iter().flat_map(|it| ["-H", it]))
                .with(object.iter().flat_map(|it| ["-d", it]))
                .with([client.url(path)]);
        }
        let output = questions.host.run(command.folded(bulk).untimed().parallel())?;
        let ends = output
            .lines
            .split_inclusive(|it| it.starts_with(END))
            .filter_map(<[String]>::split_last);
        let responses = ends.filter_map(|(end, body)| {
            Some((end.strip_prefix(END)?.parse().ok()?, body.join("\n")))
        });
        session.responses = requests.into_iter().zip(responses).collect();
        // The last response may be a part of one.
        session.responses.pop_if(|_| !output.has_succeeded);
        Ok(Self { status: output.status, ..session })
    }

    /// Returns the status code and the body of curl's response.
    pub(super) fn response(&self, request: &Request) -> Option<&(u16, String)> {
        let is_same = |it: &Request| it.path == request.path && it.object == request.object;
        self.responses.iter().find(|it| is_same(&it.0)).map(|it| &it.1)
    }

    /// Returns the body of curl's response, if the request has succeeded.
    pub(super) fn body(&self, request: &Request) -> Option<String> {
        self.response(request).filter(|it| (200..300).contains(&it.0)).map(|it| it.1.clone())
    }

    /// Returns that body. Repeats the request with kubectl only if curl could not send it.
    pub(super) fn fetch(&self, request: &Request) -> Asked<Option<String>> {
        if self.response(request).is_some() || self.status == Some(CURL_TIMEOUT) {
            return Ok(self.body(request));
        }
        self.send(request).map(Result::ok)
    }

    /// Returns that body, or else kubectl's output or error.
    pub(super) fn send(&self, request: &Request) -> Asked<Result<String, String>> {
        if let Some(body) = self.body(request) {
            return Ok(Ok(body));
        }
        let Questions { host, client, patience, .. } = *self.questions;
        let command = match &request.object {
            Some(object) => client
                .kubectl(patience, &["create", "--raw", &request.path, "-f", "-"])
                .with_input(object),
            None => client.kubectl(patience, &["get", "--raw", &request.path]).folded(self.bulk),
        };
        let output = host.run(command)?;
        Ok(if output.has_succeeded {
            Ok(output.lines.join("\n"))
        } else {
            Err(output.lines.join("\n"))
        })
    }
}
