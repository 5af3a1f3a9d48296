//! Installs the reference node's packages from the host's own sources, and checks that the other binaries can be copied.

use super::survey::{Looked, Survey};
use crate::host_script::{HostScript, run_directory};
use crate::{Args, Context, ModuleError};
use rrecover_clients::kube_layout::inspect;
use rrecover_probe::parts::Inspector;
use rrecover_probe::scrubber::redact_quote;
use rrecover_shell::PREAMBLE;
use rrecover_state::layout::KubeLayout;
use std::collections::BTreeSet;

/// What became of the reference node's packages on the host.
#[derive(Debug, Default)]
pub(super) struct Packages {
    /// The names of those that this task has installed, or would install in check mode.
    pub(super) installed: Vec<String>,
    /// A sentence for each way in which the host's packages will differ.
    pub(super) notes: Vec<String>,
}

impl Packages {
    /// Installs and holds each package that the host's sources have in the same version. `from` names the reference.
    /// A `trial` installs nothing, and asks the sources only if a binary cannot be copied.
    ///
    /// # Errors
    /// Refuses before any change if one of the remaining binaries could not run on the host.
    pub(super) async fn install(
        context: &Context,
        args: &Args,
        (survey, here): (&Survey, &Looked),
        from: &str,
    ) -> Result<Self, ModuleError> {
        let (host, is_trial) = (context.connection.host(), args.boolean("trial", false)?);
        // The data comes back without the endpoint, so its services do not stop a rebuild.
        let optional =
            if args.text("archive")?.is_some() { survey.values("optional") } else { Vec::new() };
        let can_be_copied = |packaged: &[[&str; 4]]| {
            let exempt =
                packaged.iter().map(|row| row[3]).chain(optional.iter().map(String::as_str));
            survey.can_be_copied(here, &exempt.collect(), (host, from))
        };
        if is_trial && can_be_copied(&[]).is_ok() {
            return Ok(Self::default());
        }
        let kept = survey.kept_by(here);
        let rows = survey.rows("package").filter(|row: &[&str; 4]| !kept.contains(row[3]));
        let wanted =
            Wanted { context, manager: survey.values("manager").concat(), rows: rows.collect() };
        let states = wanted.download().await?;
        let with_state = |state: &str| {
            wanted.names(|row| states.lines().any(|it| it == format!("{state} {}", row[0])))
        };
        let (offered, present) = (with_state("offered"), with_state("installed"));
        let (packaged, copied): (Vec<[&str; 4]>, Vec<_>) = wanted
            .rows
            .iter()
            .partition(|row| offered.contains(row[0]) || present.contains(row[0]));
        can_be_copied(&packaged)?;
        if is_trial {
            return Ok(Self::default());
        }

        let mut packages = Self {
            installed: offered.iter().map(ToString::to_string).collect(),
            notes: Vec::new(),
        };
        let why = match states.lines().find_map(|line| line.strip_prefix("error ")) {
            Some(error) => {
                format!("the download of these packages failed ({})", redact_quote(error))
            }
            None => "the host's package sources lack these versions".to_owned(),
        };
        let copied: BTreeSet<String> = copied.iter().map(|row| row[..2].join(" ")).collect();
        packages.note(
            &format!("{why}, so their files are copied, and get no updates"),
            &Vec::from_iter(copied),
        );
        let unheld = wanted.install(args, &offered).await?;
        packages.note("these packages could not be held at their versions", &unheld);
        Ok(packages)
    }

    fn note(&mut self, text: &str, names: &[String]) {
        self.notes.extend((!names.is_empty()).then(|| format!("{text}: {}", names.join(", "))));
    }

    /// Says what was installed; `None` if nothing was.
    pub(super) fn done(&self, context: &Context) -> Option<String> {
        let verb = if context.check { "would install" } else { "installed" };
        (!self.installed.is_empty())
            .then(|| format!("{verb} the packages {}", self.installed.join(", ")))
    }
}

/// The packages that a host should get.
struct Wanted<'a> {
    context: &'a Context,
    /// `apt` or `dnf`.
    manager: String,
    /// For each binary: its package, the version, `held` or `free`, and its path.
    rows: Vec<[&'a str; 4]>,
}

impl<'a> Wanted<'a> {
    fn names(&self, selected: impl Fn(&[&str; 4]) -> bool) -> BTreeSet<&'a str> {
        self.rows.iter().filter(|row| selected(row)).map(|row| row[0]).collect()
    }

    /// Returns `packages.sh` for the packages with these names.
    fn script(&self, names: &BTreeSet<&str>) -> HostScript {
        let rows = self.rows.iter().filter(|row| names.contains(row[0]));
        let lines: BTreeSet<String> = rows.map(|row| row[..2].join(" ")).collect();
        HostScript::default()
            .set("manager", &self.manager)
            .set("packages", &Vec::from_iter(lines).join("\n"))
            .set("check", if self.context.check { "yes" } else { "no" })
            .then(PREAMBLE)
            .then(include_str!("packages.sh"))
    }

    /// Downloads those that the host's sources have, and returns the output of the shell function `offered`.
    async fn download(&self) -> Result<String, ModuleError> {
        if self.rows.is_empty() {
            return Ok(String::new());
        }
        let script = self.script(&self.names(|_| true)).then("offered");
        Ok(script.run(self.context, "downloading packages", &self.manager).await?.stdout_text())
    }

    /// Installs the `offered` ones, and applies the holds. Returns the names of those that could not be held.
    async fn install(
        &self,
        args: &Args,
        offered: &BTreeSet<&str>,
    ) -> Result<Vec<String>, ModuleError> {
        let mut held = Vec::from_iter(self.names(|row| row[2] == "held"));
        if self.context.check || (offered.is_empty() && held.is_empty()) {
            return Ok(Vec::new());
        }
        if self.manager == "dnf" {
            let free = |host: &Inspector<'_>| {
                Vec::from_iter(held.iter().copied().filter(|it| !host.dnf_holds(it)))
            };
            held = inspect(self.context, &Box::<KubeLayout>::default(), None, free).await?;
        }
        let log = format!("{}/packages.log", run_directory(self.context, args)?);
        let script = self
            .script(offered)
            .set("held", &held.join(" "))
            .set("log", &log)
            .then("install_packages");
        let what = format!("installing packages (see {log})");
        let output = script.run(self.context, &what, &self.manager).await?.stdout_text();
        Ok(output
            .lines()
            .filter_map(|line| Some(line.strip_prefix("unheld ")?.to_owned()))
            .collect())
    }
}

impl Survey {
    /// Returns the libraries that the host lacks for the binaries that it gets.
    pub(super) fn missing_libraries(&self, here: &Looked) -> BTreeSet<&str> {
        self.libraries_of(here, &BTreeSet::new())
    }

    /// The same, without the binaries that are `packaged`.
    fn libraries_of(&self, here: &Looked, packaged: &BTreeSet<&str>) -> BTreeSet<&str> {
        let kept = self.kept_by(here);
        let is_copied = |binary: &str| !kept.contains(binary) && !packaged.contains(binary);
        let rows = self
            .rows("library")
            .filter(|[path, binary]| here.libraries.contains(*path) && is_copied(binary));
        rows.map(|[path, _]| path).collect()
    }

    /// Refuses if a binary that is not `packaged` needs a newer glibc, or a library that has no place on the host.
    fn can_be_copied(
        &self,
        here: &Looked,
        packaged: &BTreeSet<&str>,
        (host, from): (&str, &str),
    ) -> Result<(), ModuleError> {
        let (kept, libraries) = (self.kept_by(here), self.libraries_of(here, packaged));
        let binaries = self.values("program");
        let is_copied = |path: &str| {
            libraries.contains(path)
                || (binaries.iter().any(|it| it == path)
                    && !kept.contains(path)
                    && !packaged.contains(path))
        };
        let numbers = |version: &str| -> Vec<u32> {
            version.split('.').map_while(|it| it.parse().ok()).collect()
        };
        let own = if here.glibc.is_empty() { "none" } else { &here.glibc };
        let too_new = self
            .rows("glibc")
            .filter(|[version, path]| is_copied(path) && numbers(version) > numbers(own));
        let too_new = too_new
            .map(|[version, path]| format!("{path} needs glibc {version}, and the host has {own}"));
        let misplaced = libraries.iter().filter(|path| here.misplaced.contains(**path));
        let mut problems: Vec<String> =
            too_new.chain(misplaced.map(|path| format!("{path} is missing"))).collect();
        if problems.is_empty() {
            return Ok(());
        }
        problems.sort();
        Err(ModuleError::Refused {
            reason: format!(
                "the software of `{from}` can be neither installed from packages nor copied to `{host}`: {}",
                problems.join("; ")
            ),
            hint: format!(
                "nothing was installed on `{host}`; give it the same operating system or package sources, then run again"
            ),
        })
    }
}
