//! Lists the files and commands that each collector needs from the host.

use super::{clock, distribution, dmi, hardware, mounts, network, programs, user};
use crate::modules::survey::{FAILED, Survey};
use std::collections::BTreeSet;

/// Builds the survey for these collectors. `patience` is the timeout, in seconds, of commands that may hang.
pub(super) fn survey(collectors: &BTreeSet<&str>, patience: u64, fact_path: &str) -> Survey {
    let wants = |names: [&str; 2]| names.iter().any(|name| collectors.contains(name));
    let mut survey = Survey::after("files /proc/self/environ")
        .set("patience", &patience.to_string())
        .set("fact_path", fact_path)
        .then(include_str!("facts.sh"))
        .run("uname -snrvm")
        .run("id -u")
        .files(distribution::paths())
        .run_named("product", "readlink -f /etc/products.d/baseproduct");
    if wants(["hardware", "virtual"]) {
        survey = survey
            .files(["/proc/cpuinfo", "/proc/self/status"])
            .exists(["/proc/xen"])
            .first_lines(dmi::paths());
    }
    if wants(["service_mgr", "systemd"]) {
        survey = survey.programs(["systemctl", "initctl"]).exists(programs::SYSTEMD_SIGNS);
    }
    collectors.iter().fold(survey, |survey, collector| add(survey, collector))
}

fn add(survey: Survey, collector: &str) -> Survey {
    match collector {
        "apparmor" => survey.exists(["/sys/kernel/security/apparmor"]),
        "caps" => survey.run("capsh --print"),
        "chroot" => survey
            .run_named("chroot name", "printf %s \"${debian_chroot-}\"")
            .run_named("roots", "stat -L -c %d:%i / /proc/1/root/.")
            .run_named("root file system", "stat -f -c %T /"),
        "cmdline" => survey.files(["/proc/cmdline"]),
        "date_time" => clock::request(survey),
        "dns" => survey.files(["/etc/resolv.conf"]),
        "fibre_channel_wwn" => survey.first_lines(["/sys/class/fc_host/*/port_name"]),
        "fips" => survey.first_lines(["/proc/sys/crypto/fips_enabled"]),
        "hardware" => add_hardware(survey),
        "iscsi" => survey.files(["/etc/iscsi/initiatorname.iscsi"]),
        "loadavg" => survey.first_lines(["/proc/loadavg"]),
        "local" => survey.then("local_facts \"$fact_path\""),
        "lsb" => survey.run("lsb_release -a"),
        "network" => survey.when("program ip", add_network),
        "nvme" => survey.files(["/etc/nvme/hostnqn"]),
        "pkg_mgr" => survey
            .exists(programs::INSTALLERS.iter().map(|(path, _)| path))
            .exists(["/run/ostree-booted"])
            .targets(programs::DNF)
            .when("[ -e /usr/bin/apt-get ]", |survey| survey.run(programs::OWNER_OF_APT)),
        "platform" => survey
            .run_named("bits of a program", "od -An -j4 -N1 -tu1 /bin/sh")
            .first_lines(["/var/lib/dbus/machine-id", "/etc/machine-id"])
            .when("program getent", |survey| survey.then("host_names"))
            .when("! program getent", |survey| patiently(survey, "hostname -f")),
        "selinux" => survey
            .exists(["/sys/fs/selinux/enforce"])
            .first_lines(["/sys/fs/selinux/enforce", "/sys/fs/selinux/policyvers"])
            .files(["/etc/selinux/config"]),
        "service_mgr" => survey
            .first_lines(["/proc/1/comm"])
            .exists(["/etc/init", "/sbin/openrc", "/etc/init.d", "/etc/dinit.d"])
            .when("[ -L /sbin/init ]", |survey| survey.run("readlink /sbin/init")),
        "ssh_pub_keys" => {
            survey.first_lines(user::KEY_DIRECTORIES.map(|at| format!("{at}/ssh_host_*_key.pub")))
        }
        "systemd" => survey.run("systemctl --version"),
        "user" => survey.run("id -ru").run("id -rg").then("accounts"),
        "virtual" => survey
            .files(["/proc/1/cgroup", "/proc/1/environ", "/proc/xen/capabilities", "/proc/modules"])
            .first_lines(["/run/systemd/container"])
            .exists(["/.dockerenv", "/.dockerinit", "/dev/kvm"])
            .exists(["/proc/vz", "/proc/lve", "/proc/bc"])
            .run("dmidecode -s system-product-name"),
        _ => survey,
    }
}

fn add_hardware(survey: Survey) -> Survey {
    [mounts::FINDMNT, mounts::LSBLK]
        .into_iter()
        .fold(survey, patiently)
        .then("mounts")
        .files(["/proc/meminfo", "/proc/sysinfo"])
        .first_lines(["/proc/uptime", "/sys/hypervisor/type", "/sys/block/dm-*/dm/name"])
        .when(&format!("[ ! -e {}/product_name ]", dmi::DIRECTORY), dmi::request_decoded)
        .programs(["vgs"])
        .when("program vgs && [ \"$(id -u)\" = 0 ]", |survey| {
            let commands = ["vgs", "lvs", "pvs"].map(hardware::lvm_report);
            commands.iter().map(String::as_str).fold(survey, patiently)
        })
}

fn add_network(survey: Survey) -> Survey {
    let of_each = |path: &str| format!("/sys/class/net/*/{path}");
    network::ROUTES
        .into_iter()
        .fold(survey, Survey::run)
        .run("ip -4 route show table local")
        .run("ip -6 route show table local")
        .run_named("addresses", "ip addr show primary")
        // BusyBox does not tell primary from secondary addresses.
        .when(FAILED, |survey| survey.run_named("addresses", "ip addr show"))
        .run("ip addr show secondary")
        .exists(["", "bridge", "brif/*", "bonding", "bonding_slave"].map(of_each))
        .first_lines(["address", "mtu", "operstate", "type", "speed", "flags"].map(of_each))
        .first_lines(["bridge/bridge_id", "bridge/stp_state", "bonding/*"].map(of_each))
        .first_lines([of_each("bonding_slave/perm_hwaddr")])
        .targets(["device", "device/driver/module"].map(of_each))
}

/// Requests the output of a command that may hang.
fn patiently(survey: Survey, command: &str) -> Survey {
    let program = command.split(' ').next().unwrap_or_default();
    survey.when(&format!("program {program}"), |survey| {
        survey.run_named(command, &format!("timeout \"$patience\" {command}"))
    })
}
