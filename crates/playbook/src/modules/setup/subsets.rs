//! Selects facts: `gather_subset` applies before they are gathered, and `filter` afterwards.

use super::super::ModuleError;
use crate::wildcard::wildcard;
use std::collections::BTreeSet;

/// What gathers facts together, the names by which parts of it are asked for, and what else is
/// gathered with it.
struct Collector {
    name: &'static str,
    parts: &'static [&'static str],
    needs: &'static [&'static str],
}

const fn collector(name: &'static str, parts: &'static [&'static str]) -> Collector {
    Collector { name, parts, needs: &[] }
}

impl Collector {
    const fn with(mut self, needs: &'static [&'static str]) -> Self {
        self.needs = needs;
        self
    }
}

/// Every collector there is on Linux, with Ansible's names.
const COLLECTORS: &[Collector] = &[
    collector("apparmor", &[]),
    collector("caps", &["system_capabilities", "system_capabilities_enforced"]),
    collector("chroot", &["is_chroot"]),
    collector("cmdline", &[]),
    collector("date_time", &[]),
    collector(
        "distribution",
        &[
            "distribution_version",
            "distribution_release",
            "distribution_major_version",
            "os_family",
        ],
    ),
    collector("dns", &[]),
    collector("env", &[]),
    collector("fibre_channel_wwn", &[]),
    collector("fips", &[]),
    collector(
        "hardware",
        &["processor", "processor_cores", "processor_count", "mounts", "devices"],
    )
    .with(&["platform"]),
    collector("iscsi", &[]),
    collector("loadavg", &[]),
    collector("local", &[]),
    collector("lsb", &[]),
    collector(
        "network",
        &["interfaces", "default_ipv4", "default_ipv6", "all_ipv4_addresses", "all_ipv6_addresses"],
    )
    .with(&["distribution", "platform"]),
    collector("nvme", &[]),
    collector("pkg_mgr", &[]).with(&["distribution"]),
    collector(
        "platform",
        &["system", "kernel", "kernel_version", "machine", "architecture", "machine_id"],
    ),
    collector("selinux", &[]),
    collector("service_mgr", &[]).with(&["platform", "distribution"]),
    collector(
        "ssh_pub_keys",
        &[
            "ssh_host_pub_keys",
            "ssh_host_key_dsa_public",
            "ssh_host_key_rsa_public",
            "ssh_host_key_ecdsa_public",
            "ssh_host_key_ed25519_public",
        ],
    ),
    collector("systemd", &[]),
    collector(
        "user",
        &[
            "user_id",
            "user_uid",
            "user_gid",
            "user_gecos",
            "user_dir",
            "user_shell",
            "real_user_id",
            "effective_user_id",
            "effective_group_ids",
        ],
    ),
    collector(
        "virtual",
        &[
            "virtualization_type",
            "virtualization_role",
            "virtualization_tech_guest",
            "virtualization_tech_host",
        ],
    ),
];

/// What is gathered even for `!all`.
const MINIMUM: &[&str] = &[
    "apparmor",
    "caps",
    "cmdline",
    "date_time",
    "distribution",
    "dns",
    "env",
    "fips",
    "local",
    "lsb",
    "pkg_mgr",
    "platform",
    "selinux",
    "service_mgr",
    "ssh_pub_keys",
    "user",
];

/// What other programs would gather, which are not asked; excluding them is the usual thing to do.
const ABSENT: &[&str] = &["facter", "ohai", "python", "python_version"];

/// The collectors that `gather_subset` asks for, as Ansible reads it.
pub(super) fn collectors(asked: &[String]) -> Result<BTreeSet<&'static str>, ModuleError> {
    let valid = || COLLECTORS.iter().flat_map(|one| std::iter::once(&one.name).chain(one.parts));
    let mut added: BTreeSet<&str> = MINIMUM.iter().copied().collect();
    let mut excluded = BTreeSet::new();
    let mut named = BTreeSet::new();
    for subset in asked.iter().map(String::as_str) {
        match subset {
            "min" => added.extend(MINIMUM),
            "all" => added.extend(valid()),
            "!min" => excluded.extend(MINIMUM),
            "!all" => excluded.extend(valid().filter(|name| !MINIMUM.contains(name))),
            _ if subset.starts_with('!') => {
                let name = &subset[1..];
                excluded.insert(name);
                excluded.extend(parts(name));
            }
            _ if valid().any(|name| *name == subset) => {
                named.insert(subset);
                added.insert(subset);
            }
            _ => return Err(bad(subset)),
        }
    }
    added.retain(|name| !excluded.contains(name) || named.contains(name));
    let mut chosen = BTreeSet::new();
    for one in COLLECTORS {
        if added.contains(one.name) || one.parts.iter().any(|part| added.contains(part)) {
            chosen.insert(one.name);
            chosen.extend(one.needs);
        }
    }
    Ok(chosen)
}

fn parts(name: &str) -> &'static [&'static str] {
    COLLECTORS.iter().find(|one| one.name == name).map_or(&[], |one| one.parts)
}

fn bad(subset: &str) -> ModuleError {
    let reason = if ABSENT.contains(&subset) {
        format!("cannot be `{subset}`: facts from that tool are not supported")
    } else {
        let names: Vec<&str> = COLLECTORS.iter().map(|one| one.name).collect();
        format!("has the unknown subset `{subset}`; valid subsets: all, min, {}", names.join(", "))
    };
    ModuleError::Argument { name: "gather_subset".to_owned(), reason }
}

/// Which facts are given back.
pub(super) struct Filter(Vec<glob::Pattern>);

impl Filter {
    /// One of the patterns has to match a fact's name, with or without `ansible_` in front.
    pub(super) fn new(patterns: &[String]) -> Self {
        let mut filters = Vec::new();
        for pattern in patterns {
            let prefixes: &[&str] = match pattern.as_str() {
                "" => return Self(Vec::new()),
                known if ["ansible_", "facter", "ohai"].iter().any(|p| known.starts_with(p)) => {
                    &[""]
                }
                _ => &["", "ansible_"],
            };
            for prefix in prefixes {
                filters.push(wildcard(&format!("{prefix}{pattern}")));
            }
        }
        Self(filters)
    }

    /// Whether a fact of that name is given back.
    pub(super) fn holds(&self, name: &str) -> bool {
        self.0.is_empty() || self.0.iter().any(|glob| glob.matches(name))
    }
}
