//! Finds the packages that binaries come from, and the libraries that they need.

use super::{Inspector, Parts, matches_any};
use crate::collector::Run;
use regex::regex;
use rrecover_state::kube::adapt::file_name;
use std::collections::{BTreeMap, BTreeSet};

const DPKG: &str = "/var/lib/dpkg/info";
const DNF: &str = "/etc/dnf/plugins/versionlock.list /etc/dnf/versionlock.toml /etc/dnf/dnf.conf \
    /etc/yum.repos.d/*.repo";

impl Inspector<'_> {
    /// Adds where the listed binaries come from, and what they need.
    pub fn with_origins(&self, mut parts: Parts) -> Parts {
        let binaries = BTreeSet::from_iter(parts.values("program"));
        let [apt, dnf] = ["apt-get", "dnf"].map(|it| self.binary(it).is_some());
        if self.is("-s", "/var/lib/dpkg/status") && apt && !binaries.is_empty() {
            parts.add("manager", ["apt"]);
            self.add_dpkg_packages(&mut parts, &binaries);
        } else if dnf && !binaries.is_empty() {
            parts.add("manager", ["dnf"]);
            self.add_rpm_packages(&mut parts, &binaries);
        }
        let mut versions = BTreeMap::new();
        for binary in &binaries {
            let libraries = libraries(self.lines("ldd -v", [binary]), &mut versions);
            parts.add("library", libraries.iter().map(|path| format!("{path}\t{binary}")));
        }
        parts.add("glibc", versions.iter().map(|(path, version)| format!("{version}\t{path}")));
        parts
    }

    /// Returns the package and the path, for each of these paths that dpkg knows.
    fn in_dpkg(&self, paths: &[&str]) -> Vec<(&str, &str)> {
        if paths.is_empty() {
            return Vec::new();
        }
        let search = format!("find {DPKG} -name *.list -exec grep -HxF -e");
        let lines = self.lines(&search, [&paths.join("\n"), "{}", "+"]).iter();
        let found = lines.filter_map(|line| line.split_once(".list:"));
        found.filter_map(|(list, path)| Some((file_name(list).split(':').next()?, path))).collect()
    }

    /// Returns the name and the version of the RPM package that a file belongs to.
    fn in_rpm(&self, path: &str) -> Option<(&str, &str)> {
        let format = r"%{NAME}\t%{EPOCHNUM}:%{VERSION}-%{RELEASE}\n";
        let (lines, is_known) = self.run("rpm -qf --qf", [format, path]);
        lines.first().filter(|_| is_known)?.split_once('\t')
    }

    /// Returns those of these paths that belong to no OS package.
    pub(super) fn unpackaged<'p>(&self, mut paths: Vec<&'p str>) -> Vec<&'p str> {
        let (known, has_rpm) = (self.in_dpkg(&paths), self.binary("rpm").is_some());
        paths.retain(|path| known.iter().all(|it| it.1 != *path));
        paths.retain(|path| !has_rpm || self.in_rpm(path).is_none());
        paths
    }

    fn add_dpkg_packages(&self, parts: &mut Parts, binaries: &BTreeSet<String>) {
        // With a merged /usr, dpkg may know a file by either of its paths.
        let other = |it: &str| it.strip_prefix("/usr").map_or(format!("/usr{it}"), str::to_owned);
        let others = Vec::from_iter(binaries.iter().map(|it| other(it)));
        let paths = Vec::from_iter(binaries.iter().chain(&others).map(String::as_str));
        let mut packages: BTreeMap<&str, BTreeSet<&String>> = BTreeMap::new();
        for (name, path) in self.in_dpkg(&paths) {
            let listed = binaries.iter().zip(&others).filter(|it| it.0 == path || it.1 == path);
            packages.entry(name).or_default().extend(listed.map(|it| it.0));
        }
        for (name, paths) in packages {
            self.add_deleted(parts, self.text(&format!("{DPKG}/{name}.conffiles")).lines());
            let state = self.lines(r"dpkg-query -W -f ${Version}\t${db:Status-Want}\n", [name]);
            let Some((version, wish)) = state.first().and_then(|it| it.split_once('\t')) else {
                continue;
            };
            let state = if wish == "hold" { "held" } else { "free" };
            parts
                .add("package", paths.iter().map(|it| format!("{name}\t{version}\t{state}\t{it}")));
        }
    }

    pub(super) fn add_rpm_packages(&self, parts: &mut Parts, binaries: &BTreeSet<String>) {
        for path in binaries {
            let Some((name, version)) = self.in_rpm(path) else { continue };
            let state = if self.dnf_holds(name) { "held" } else { "free" };
            parts.add("package", [format!("{name}\t{version}\t{state}\t{path}")]);
            self.add_deleted(parts, self.lines("rpm -qc", [name]).iter().map(String::as_str));
        }
    }

    fn add_deleted<'p>(&self, parts: &mut Parts, paths: impl Iterator<Item = &'p str>) {
        parts.add("deleted", paths.filter(|it| it.starts_with('/') && !self.is("-e", it)));
    }

    /// Whether dnf has locked a package, or excludes it as in kubeadm's documentation.
    pub fn dnf_holds(&self, name: &str) -> bool {
        // The other lines may have a repository's password.
        let files = DNF.split(' ').flat_map(|it| self.passing("-f", it)).chain(["/dev/null"]);
        holds(self.lines("grep -hE ^(exclude|name.=|[^=]*$)", files), name)
    }

    /// Returns each shared library, or version of one, that a binary needs and the host lacks.
    pub fn missing_libraries(&self, binary: &str) -> Vec<String> {
        let command = Run::new("ldd").with([binary]).with_errors().required();
        let missing = regex!(r"^\s*(\S*) => not found|: version .(\S*). not found");
        let lines = self.get(self.host.run(command).map(|it| it.lines)).iter();
        lines.filter_map(|it| Some(missing.captures(it)?.extract::<1>().1[0].to_owned())).collect()
    }
}

/// Whether the lines of dnf's configuration lock or exclude a package.
pub(super) fn holds(lines: &[String], name: &str) -> bool {
    lines.iter().any(|line| match regex!("^exclude[a-z]* *=(.*)").captures(line) {
        Some(found) => matches_any(name, &found[1].replace(',', " ")),
        None => {
            matches_any(line, &format!("{name}-[0-9]*"))
                || line.starts_with(&format!("name = \"{name}\""))
        }
    })
}

/// Returns the libraries in the output of `ldd -v`, and raises the `versions` of glibc that the files in it need.
fn libraries<'a>(lines: &'a [String], versions: &mut BTreeMap<&'a str, &'a str>) -> Vec<&'a str> {
    let glibc = regex!(r"/(ld-|lib(c|m|dl|rt|pthread|resolv|util|anl)[.-])[^/]*$");
    let number = |it: &str| Vec::from_iter(it.split('.').take(2).flat_map(str::parse::<u32>));
    let (mut libraries, mut file) = (Vec::new(), "");
    for line in lines {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            [_, "=>", path, ..] if path.starts_with('/') => libraries.push(path),
            _ if line.starts_with("\t/") && line.ends_with(':') => file = &line[1..line.len() - 1],
            _ if !glibc.is_match(file) => {
                let Some(found) = regex!(r"\(GLIBC_([0-9.]+)\)").captures(line) else { continue };
                let (_, [version]) = found.extract();
                if versions.get(file).is_none_or(|newest| number(version) > number(newest)) {
                    versions.insert(file, version);
                }
            }
            _ => {}
        }
    }
    libraries.retain(|it| !glibc.is_match(it));
    libraries
}
