//! Implements `unarchive`, which extracts an archive on the host with its `tar` or `unzip`.

use super::args::{joined, wrong};
use super::attributes::{ATTRIBUTES, WantedAttributes};
use super::host_script::HostScript;
use super::look::{self, Look};
use super::seen::Seen;
use super::survey::Survey;
use super::write::with_entry;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, paths, source};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_ssh::{Input, Output};
use serde_json::json;

/// The module.
#[derive(Debug)]
pub(super) struct Unarchive;

const OWN: &[Parameter] = &[
    Parameter::required("src"),
    Parameter::required("dest"),
    Parameter::optional("remote_src"),
    Parameter::refused("copy", "use `remote_src`, which has the opposite meaning"),
    Parameter::optional("creates"),
    Parameter::optional("list_files"),
    Parameter::optional("keep_newer"),
    Parameter::optional("exclude"),
    Parameter::optional("include"),
    Parameter::optional("extra_opts"),
    Parameter::optional("decrypt"),
    Parameter::on("validate_certs", "fetch the archive with `get_url` first"),
    Parameter::refused(
        "io_buffer_size",
        "remove this argument; the host's own tools read the archive",
    ),
];

#[async_trait]
impl Module for Unarchive {
    fn name(&self) -> &'static str {
        "unarchive"
    }

    fn parameters(&self) -> &'static [Parameter] {
        const { &joined::<{ OWN.len() + ATTRIBUTES.len() }>(OWN, ATTRIBUTES) }
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let job = Job::read(context, args).await?;
        if let Some(path) = args.text("creates")? {
            let test = format!("[ -e {} ]", super::command::expand(&path));
            if context.sh(test).await?.success() {
                let msg = format!("skipped, since {path} exists");
                return Ok(Outcome { skipped: true, msg, ..Outcome::default() });
            }
        }
        let stdin = job.local.clone().map_or(Input::Empty, Input::from);
        let command = context.command(job.script(context.check).text()).stdin(stdin);
        let output = context.connection.run(command).await?;
        let seen = Seen::parse(&output.stdout_text());
        if let Some(failed) = job.failure(context, &output, &seen)? {
            return Ok(failed);
        }
        if !seen.has("differences") {
            let msg = "remote module (ansible.legacy.unarchive) does not support check mode when using gtar";
            return Ok(Outcome { skipped: true, ..Outcome::ok(msg) });
        }
        let (files, differences) = (files(&seen), seen.text("differences"));
        let paths = job.places(&files);
        let adjusted = if context.check { false } else { job.adjust(context, &paths).await? };
        let changed = differences.is_some() || adjusted;
        let msg = if changed { format!("`{}` -> `{}`", job.src, job.dest) } else { String::new() };
        let mut outcome = Outcome { changed, ..Outcome::ok(msg) };
        if context.diff {
            differences.unwrap_or_default().clone_into(&mut outcome.diff);
        }
        outcome = outcome.with("handler", seen.text("handler").unwrap_or_default());
        if job.list {
            outcome = outcome.with("files", files);
        }
        if differences.is_some() && !context.check {
            let result =
                json!({"cmd": job.command(&seen), "rc": 0, "out": "", "err": output.stderr_text()});
            outcome = outcome.with("extract_results", result);
        }
        let entry = look::parse(&mut seen.lines("dest")).and_then(|dest| dest.entry);
        Ok(with_entry(outcome, entry.as_ref()).with("dest", job.dest).with("src", job.src))
    }
}

/// What is to be unpacked and how.
struct Job {
    src: String,
    dest: String,
    /// The archive on this machine, when it is here.
    local: Option<source::Source>,
    include: Vec<String>,
    exclude: Vec<String>,
    options: Vec<String>,
    keep_newer: bool,
    list: bool,
    wanted: WantedAttributes,
}

impl Job {
    async fn read(context: &Context, args: &Args) -> Result<Self, ModuleError> {
        let written = args.required_text("src")?;
        if written.contains("://") {
            return Err(wrong("src", "cannot be a URL; download the archive with `get_url` first"));
        }
        let (src, local) = if args.boolean("remote_src", false)? {
            (paths::check("src", &paths::expanded(context, &written).await?)?, None)
        } else {
            let file = source::find_file(context, &written, "files")?;
            let name = file.to_string_lossy().into_owned();
            (name, Some(source::opened(context, args, &file)?))
        };
        let (include, exclude) = (args.words("include")?, args.words("exclude")?);
        if !include.is_empty() && !exclude.is_empty() {
            return Err(wrong("include", "and `exclude` are mutually exclusive"));
        }
        Ok(Self {
            src,
            dest: paths::on_host(context, args, "dest").await?,
            local,
            include,
            exclude,
            options: args.words("extra_opts")?,
            keep_newer: args.boolean("keep_newer", false)?,
            list: args.boolean("list_files", false)?,
            wanted: WantedAttributes::read(args)?,
        })
    }

    fn script(&self, check: bool) -> HostScript {
        let flag = |on: bool| if on { "1" } else { "" };
        let words = |words: &[String]| {
            words.iter().flat_map(|word| [" ".to_owned(), quote(word)]).collect::<String>()
        };
        let excludes: Vec<String> = self
            .exclude
            .iter()
            .map(|one| format!("--exclude={}", one.trim_end_matches('/')))
            .collect();
        let shown: &[String] =
            if self.options.is_empty() { &[] } else { &["--show-transformed-names".to_owned()] };
        let skipped = if self.exclude.is_empty() {
            String::new()
        } else {
            format!(" -x{}", words(&self.exclude))
        };
        // Two programs, two ways of saying the same.
        let functions = format!(
            "by_tar() {{ tar \"$@\"{}{}{} -f \"$archive\"{}; }}\n\
             by_unzip() {{ unzip \"$@\"{} \"$archive\"{}{skipped}; }}\n",
            words(shown),
            words(&self.options),
            words(&excludes),
            words(&self.include),
            words(&self.options),
            words(&self.include),
        );
        Survey::new()
            .set("dest", &self.dest)
            .set("archive", if self.local.is_some() { "" } else { &self.src })
            .set("check", flag(check))
            .set("newer", flag(self.keep_newer))
            .set("owner", flag(self.wanted.owner.is_some()))
            .set("group", flag(self.wanted.group.is_some()))
            .set("mode", flag(self.wanted.mode.is_some()))
            .then(&functions)
            .then(include_str!("unpack.sh"))
            .then("record dest")
            .then(&look::script(&self.dest, Look::default()))
            .script()
    }

    /// The command that unpacked it, for the result.
    fn command(&self, seen: &Seen) -> Vec<String> {
        let mut words = vec![seen.text("program").unwrap_or_default().to_owned()];
        let fixed =
            |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();
        if seen.text("handler") == Some("ZipArchive") {
            words.extend(fixed(&[if self.keep_newer { "-u" } else { "-o" }]));
            words.extend(self.options.iter().chain([&self.src]).chain(&self.include).cloned());
            if !self.exclude.is_empty() {
                words.push("-x".to_owned());
                words.extend(self.exclude.iter().cloned());
            }
            words.extend(fixed(&["-d", &self.dest]));
            return words;
        }
        words.extend(fixed(&["--extract", "-C", &self.dest]));
        words.extend(seen.text("zip").map(str::to_owned));
        if !self.options.is_empty() {
            words.push("--show-transformed-names".to_owned());
            words.extend(self.options.iter().cloned());
        }
        for (name, value) in [("owner", &self.wanted.owner), ("group", &self.wanted.group)] {
            words.extend(value.iter().map(|value| format!("--{name}={value}")));
        }
        words.extend(self.keep_newer.then(|| "--keep-newer-files".to_owned()));
        words.extend(
            self.exclude.iter().map(|one| format!("--exclude={}", one.trim_end_matches('/'))),
        );
        words.extend(fixed(&["-f", &self.src]));
        words.extend(self.include.iter().cloned());
        words
    }

    fn failure(
        &self,
        context: &Context,
        output: &Output,
        seen: &Seen,
    ) -> Result<Option<Outcome>, ModuleError> {
        let missing = |program: &str| ModuleError::Refused {
            reason: format!("there is no `{program}` on `{}`", context.connection.host()),
            hint: format!("install `{program}` first, for example with `package: name={program}`"),
        };
        let msg = match output.rc {
            0 => return Ok(None),
            47 => format!("dest '{}' must be an existing dir", self.dest),
            48 => format!("Source '{}' does not exist", self.src),
            49 => format!("Invalid archive '{}', the file is 0 bytes", self.src),
            50 => return Err(missing("unzip")),
            51 => return Err(missing("tar")),
            52 => {
                return Err(wrong("keep_newer", "needs GNU tar, but the host has a different tar"));
            }
            _ => format!("failed to unpack {} to {}", self.src, self.dest),
        };
        let stderr = output.stderr_text();
        let why = stderr.trim().lines().last().unwrap_or_default();
        let msg = if why.is_empty() { msg } else { format!("{msg}: {why}") };
        let outcome = Outcome { failed: true, stderr, ..Outcome::ok(msg) };
        Ok(Some(
            outcome
                .with("handler", seen.text("handler").unwrap_or_default())
                .with("dest", self.dest.clone()),
        ))
    }

    /// Every path that the archive's names mean, and the directories at the top.
    fn places(&self, files: &[&str]) -> Vec<String> {
        let mut places: Vec<String> = Vec::new();
        for file in files {
            let name = file.trim_start_matches('/').trim_start_matches("./").trim_end_matches('/');
            let top = name.split('/').next().unwrap_or_default();
            for name in [top, name] {
                let place = format!("{}/{name}", self.dest);
                if !name.is_empty() && !places.contains(&place) {
                    places.push(place);
                }
            }
        }
        places
    }

    /// Sets mode, owner and group of what was unpacked; says whether something differed.
    async fn adjust(&self, context: &Context, places: &[String]) -> Result<bool, ModuleError> {
        if self.wanted == WantedAttributes::default() || places.is_empty() {
            return Ok(false);
        }
        let look = look::script_of("$q", Look::default());
        let script = format!("while IFS= read -r q; do\n(\n{look}) || exit\ndone");
        let names = places.join("\n") + "\n";
        let command = context.command(script).stdin(Input::Bytes(names.into()));
        let output = context.connection.run(command).await?;
        let said = output.stdout_text();
        let mut lines = said.lines();
        let mut commands = Vec::new();
        while let Some(seen) = look::parse(&mut lines) {
            let Some(entry) = seen.entry else { continue };
            let attributes = self.wanted.of_entry(&entry, seen.umask);
            if !attributes.differences(&entry).is_empty() {
                commands.push(attributes.commands(&quote(&seen.path)));
            }
        }
        // A script may not be of any length.
        for some in commands.chunks(200) {
            context.must("setting mode and owner", some.concat()).await?;
        }
        Ok(!commands.is_empty())
    }
}

/// The names in the archive. Those of a ZIP archive are listed by `find`, which prefixes them.
fn files(seen: &Seen) -> Vec<&str> {
    let prefix = if seen.text("handler") == Some("ZipArchive") { "./" } else { "" };
    let lines = seen.raw("files").unwrap_or_default().lines();
    lines.map(|line| line.strip_prefix(prefix).unwrap_or(line)).collect()
}
