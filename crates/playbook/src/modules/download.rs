//! Saves the body of a response on the host, for `get_url` and `uri`.
//!
//! The body waits in a private directory of the host while the module evaluates the response. The module then has to
//! call [`Download::save`] or [`Download::discard`], which remove that directory.

use super::attributes::WantedAttributes;
use super::http::{Request, Response};
use super::look::{self, Look};
use super::seen::Seen;
use super::survey::Survey;
use super::write::{set_attributes, with_entry};
use super::{Context, ModuleError, Outcome};
use rrecover_base::quote;
use rrecover_base::url::Url;

/// Keeps the directory of a body that is not empty, and prints its path.
const KEEP: &str = "if [ -s \"$d/body\" ]; then trap - EXIT; run kept printf %s \"$d\"; fi";

/// A response whose body is still on the host.
pub(super) struct Download {
    pub(super) response: Response,
    /// The path of the file to write.
    pub(super) dest: String,
    seen: Seen,
}

impl Download {
    /// Makes the request, and runs each of `digests` on the body. If `dest` is a directory, the response names the file
    /// in it, with `name` as the default.
    pub(super) async fn start(
        context: &Context,
        request: &Request,
        (dest, name): (&str, &str),
        digests: &[&str],
    ) -> Result<Self, ModuleError> {
        let directory = format!("{dest}/");
        let survey = digests.iter().fold(Survey::new().exists([&directory]), |survey, program| {
            survey.run_named(program, &format!("{program} <\"$d/body\""))
        });
        let mut response = request.send(context, survey.then(KEEP).script().text()).await?;
        let seen = Seen::parse(&String::from_utf8_lossy(&std::mem::take(&mut response.rest)));
        let dest = if seen.exists(&directory) {
            directory + given_name(&response).or(url_name(&response.url)).unwrap_or(name)
        } else {
            dest.to_owned()
        };
        Ok(Self { response, dest, seen })
    }

    /// The digest of the body by one of the programs that were given to [`Self::start`].
    pub(super) fn digest(&self, program: &str) -> Option<&str> {
        self.seen.said(program)?.split_whitespace().next()
    }

    /// Fetches the body into [`Response::rest`].
    pub(super) async fn read(&mut self, context: &Context) -> Result<(), ModuleError> {
        if let Some(kept) = self.seen.raw("kept") {
            let script = format!("cat {}/body", quote(kept));
            self.response.rest = context.must("reading a download", script).await?.stdout;
        }
        Ok(())
    }

    /// Removes the body from the host.
    pub(super) async fn discard(&self, context: &Context) -> Result<(), ModuleError> {
        if let Some(kept) = self.seen.raw("kept") {
            context.must("removing a download", format!("rm -rf -- {}", quote(kept))).await?;
        }
        Ok(())
    }

    /// The directory of the destination; empty for `/`.
    pub(super) fn directory(&self) -> &str {
        self.dest.rsplit_once('/').map_or("", |(directory, _)| directory)
    }

    /// Moves the body to the destination and sets its attributes, except in check mode. Returns the outcome and the
    /// SHA-1 digest of the previous file, or `None` if the destination's directory does not exist.
    pub(super) async fn save(
        &self,
        context: &Context,
        wanted: &WantedAttributes,
        backup: bool,
    ) -> Result<Option<(Outcome, Option<String>)>, ModuleError> {
        let (kept, directory) = (self.seen.raw("kept"), format!("{}/", self.directory()));
        let mut survey = Survey::new()
            .set("d", kept.unwrap_or_default())
            .then("trap 'rm -rf -- ${d:+\"$d\"}' EXIT")
            .set("dest", &self.dest)
            .exists([&directory])
            .when("[ -f \"$dest\" ]", |survey| survey.run_named("before", "sha1sum <\"$dest\""));
        if !context.check {
            survey = survey
                .set("body", &kept.map_or("/dev/null".to_owned(), |kept| format!("{kept}/body")))
                .set("dir", self.directory())
                // Nobody else may read the file before it has the desired mode.
                .set("mask", if wanted.mode.is_some() { "077" } else { "" })
                .set("backup", if backup { "1" } else { "" })
                .then(include_str!("download.sh"))
                .then("record entry")
                .then(&look::script(&self.dest, Look::default()));
        }
        let seen =
            survey.send(context, "saving a download", &format!("mv … {}", self.dest)).await?;
        if !seen.exists(&directory) {
            return Ok(None);
        }
        let mut outcome =
            Outcome { changed: context.check || seen.has("changed"), ..Outcome::default() };
        if let Some(look::Seen { entry: Some(found), umask, .. }) =
            look::parse(&mut seen.lines("entry"))
        {
            let attributes = wanted.of_entry(&found, umask);
            let mut entry = Some(found);
            if entry.as_ref().is_some_and(|found| !attributes.differences(found).is_empty()) {
                outcome.changed = true;
                entry = set_attributes(context, &self.dest, &attributes).await?;
            }
            outcome = with_entry(outcome, entry.as_ref());
        }
        if let Some(backup) = seen.raw("backup") {
            outcome = outcome.with("backup_file", backup);
        }
        let before = seen.text("before").and_then(|line| line.split_whitespace().next());
        Ok(Some((outcome, before.map(str::to_owned))))
    }
}

/// The file name in the `Content-Disposition` header.
fn given_name(response: &Response) -> Option<&str> {
    let (_, value) = response.header("content-disposition")?.rsplit_once("filename=")?;
    file_name(value.trim_start_matches('"').split(['"', ';']).next()?)
}

/// The file name at the end of a URL's path.
pub(super) fn url_name(url: &str) -> Option<&str> {
    file_name(Url::split(url).rest.split(['?', '#']).next()?)
}

fn file_name(path: &str) -> Option<&str> {
    path.rsplit('/').next().filter(|name| !["", ".", ".."].contains(name))
}
