//! Reads the properties of a systemd unit.

use rrecover_state::status::Unit;

/// The output of `systemctl show` for one unit. It has no lines if the host has no systemd.
#[derive(Clone, Copy, Default)]
pub struct Properties<'a>(pub(super) &'a [String]);

impl<'a> Properties<'a> {
    /// The lines `NAME=VALUE`, which may hold secrets.
    pub fn lines(self) -> &'a [String] {
        self.0
    }

    fn all(self, name: &'static str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter_map(move |line| line.strip_prefix(name)?.strip_prefix('='))
    }

    /// Returns a property; empty if it is not set.
    pub fn get(self, name: &'static str) -> &'a str {
        self.all(name).next().unwrap_or_default()
    }

    /// The unit's own name without `.service`. It may have been asked for by an alias.
    pub fn name(self) -> Option<&'a str> {
        self.get("Id").strip_suffix(".service")
    }

    /// Whether systemd knows the unit, be it masked or invalid.
    pub fn exists(self) -> bool {
        !["", "not-found"].contains(&self.get("LoadState"))
    }

    /// The state; `Absent` for a unit that systemd does not know.
    pub fn state(self) -> Unit {
        if self.exists() { self.activity() } else { Unit::Absent }
    }

    /// The state, even if the unit's file is gone.
    pub(crate) fn activity(self) -> Unit {
        match self.get("ActiveState") {
            "active" | "reloading" | "refreshing" | "deactivating" => Unit::Active,
            "activating" => Unit::Activating,
            "failed" => Unit::Failed,
            "inactive" | "maintenance" => Unit::Inactive,
            _ => Unit::Absent,
        }
    }

    /// Whether the unit is up, and is neither stopping nor reloading.
    pub fn is_active(self) -> bool {
        self.get("ActiveState") == "active"
    }

    /// How often systemd has restarted the unit since it was last started by hand.
    pub fn restarts(self) -> u32 {
        self.get("NRestarts").parse().unwrap_or(0)
    }

    /// Whether the unit has been restarted, or is neither active nor stopped.
    pub fn is_failing(self) -> bool {
        self.get("ActiveState") != "inactive" && (!self.is_active() || self.restarts() > 0)
    }

    /// The ID of the main process, if it runs.
    pub fn pid(self) -> Option<u32> {
        self.get("MainPID").parse().ok().filter(|pid| *pid != 0)
    }

    /// The path of the binary or script that the unit starts first.
    pub fn binary(self) -> Option<&'a str> {
        self.binaries().next()
    }

    /// The paths of all that it starts.
    pub(crate) fn binaries(self) -> impl Iterator<Item = &'a str> {
        let paths = self.all("ExecStart").filter_map(|it| it.strip_prefix("{ path="));
        paths.filter(|it| it.starts_with('/')).filter_map(|it| it.split(' ').next())
    }

    /// The words of the commands that the unit starts. systemd shows them without quotes.
    pub(crate) fn command(self) -> impl Iterator<Item = &'a str> {
        let lines =
            self.all("ExecStart").filter_map(|it| it.split_once("argv[]=")?.1.split(" ; ").next());
        lines.flat_map(str::split_whitespace)
    }

    /// The path of the unit file.
    pub fn fragment(self) -> Option<&'a str> {
        Some(self.get("FragmentPath")).filter(|it| it.starts_with('/'))
    }

    /// The paths of the drop-ins that systemd has loaded.
    pub fn drop_ins(self) -> impl Iterator<Item = &'a str> {
        self.get("DropInPaths").split_whitespace()
    }

    /// The path of each environment file, and whether the unit fails without it.
    pub fn environment_files(self) -> impl Iterator<Item = (&'a str, bool)> {
        // Old versions of systemd have the singular.
        let files = self.all("EnvironmentFiles").chain(self.all("EnvironmentFile"));
        let file = |it: &'a str| (it.rsplit_once(" (").map_or(it, |it| it.0), it.ends_with("=no)"));
        files.filter(|it| it.starts_with('/')).map(file)
    }
}
