//! Decides which hosts of a packaged lab keep the keys of its CAs. The lab has a copy of all, to expire certificates.

use super::run;
use crate::state::{Host, Role};
use crate::{CaKeys, Lab, LabError, Spec};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;

const PKI: &str = "/etc/kubernetes/pki";
/// The lab's copy, in its directory: an archive as [`archive`] prints it, with the layout of [`PKI`].
const SAVED: &str = "pki/authorities";

/// Where a member has etcd's CA.
pub(super) fn etcd_directory(spec: &Spec) -> &'static str {
    if spec.choices.topology.has_units() { "/etc/etcd/pki" } else { "/etc/kubernetes/pki/etcd" }
}

/// The script that prints these files of a directory as one word.
pub(super) fn archive(directory: &str, files: &str) -> String {
    format!("cd {directory}; ls {files} >/dev/null; tar -c {files} | base64 -w 0\n")
}

/// The script that unpacks what [`archive`] has printed.
pub(super) fn unpack(directory: &str, archive: &str) -> String {
    format!("mkdir -p {directory}; echo {archive} | base64 -d | tar -C {directory} -x\n")
}

/// Saves the CAs, and deletes their keys from the hosts that are not to have them.
pub(in super::super) async fn place(lab: &Lab) -> Result<(), LabError> {
    let spec = &lab.state.spec;
    let hosts = || lab.hosts().iter();
    let planes: Vec<&Host> = hosts().filter(|host| host.role == Role::ControlPlane).collect();
    let members =
        if spec.is_stacked() { planes.clone() } else { hosts().filter(|it| it.member).collect() };
    let ([plane, other_planes @ ..], [member, other_members @ ..]) = (&planes[..], &members[..])
    else {
        return Ok(());
    };
    let etcd = etcd_directory(spec);
    let of_etcd = run(spec, member, &archive(etcd, "ca.crt ca.key")).await?;
    let collect = format!(
        "work=$(mktemp -d); trap 'rm -r $work' EXIT; cp {PKI}/ca.* {PKI}/front-proxy-ca.* $work\n{}{}",
        unpack("$work/etcd", &of_etcd),
        archive("$work", "*")
    );
    save(lab, &run(spec, plane, &collect).await?)?;

    let chosen = spec.choices.ca_keys;
    if chosen.map_or(!spec.is_stacked(), |keys| keys == CaKeys::First) {
        for host in other_members {
            run(spec, host, &format!("rm {etcd}/ca.key")).await?;
        }
    }
    if chosen == Some(CaKeys::First) {
        for host in other_planes {
            run(spec, host, &format!("rm {PKI}/front-proxy-ca.key")).await?;
        }
    }
    Ok(())
}

fn save(lab: &Lab, archive: &str) -> Result<(), LabError> {
    let path = lab.directory().join(SAVED);
    let file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
    file.and_then(|mut file| file.write_all(archive.as_bytes()))
        .map_err(LabError::file("write", &path))
}

impl Lab {
    /// The archive of the CAs that a packaged lab was booted with, if it has one.
    pub(crate) fn saved_authorities(&self) -> Option<String> {
        std::fs::read_to_string(self.directory().join(SAVED)).ok()
    }
}
