//! Checks that a backup can bring back the services through which the control planes provide the API endpoint.

use super::saved_files::list;
use super::{Content, Manifest, Replay, Temporary, download};
use rrecover_base::error::{Failure, Kind};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::endpoint::{is_pod_of, kube_vip_address};
use rrecover_state::kube::saved::HostArchive;
use rrecover_state::url::{host_of, is_local};
use std::path::Path;

/// The part of one control plane in the endpoint, as its saved files show it.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct SavedEndpoint {
    /// The URL in the administrator's kubeconfig, or else in the kubelet's.
    url: String,
    /// The services whose saved configuration serves that URL.
    services: Vec<&'static str>,
    /// Whether the URL may be a virtual address of keepalived, whose configuration earlier releases did not save.
    may_lack_keepalived: bool,
}

impl SavedEndpoint {
    /// Reads a host's archive of files; `None` unless it is a control plane's. `address` is the host's own.
    pub(super) fn of(archive: &HostArchive, address: Option<&str>) -> Option<Self> {
        let api = archive.pods().find(|pod| pod.name == "kube-apiserver")?;
        let server = |name: &str| {
            let mut files = archive.contents.iter().filter(|(path, _)| file_name(path) == name);
            files.find_map(|(_, file)| {
                file.server.clone().filter(|url| !is_local(url) || name == "kubelet.conf")
            })
        };
        let url = server("admin.conf").or_else(|| server("kubelet.conf"))?;
        let (host, port) = (host_of(&url), url.trim_end_matches('/').rsplit(':').next()?);
        let names = |service: &str, words: &[&str]| {
            let files = archive
                .contents
                .iter()
                .filter(|(path, _)| path.starts_with(&format!("/etc/{service}/")));
            let mut lines = files.filter_map(|(_, file)| file.text.as_deref()).flat_map(str::lines);
            let parts = |line: &str| -> Vec<String> {
                line.split([' ', '\t', '/', ';', '{', '}']).map(str::to_owned).collect()
            };
            lines.any(|line| {
                !line.trim_start().starts_with('#')
                    && words.iter().all(|word| {
                        parts(line).iter().any(|it| it == word || it.ends_with(&format!(":{word}")))
                    })
            })
        };
        let is_pod = |service: &str| archive.pods().any(|pod| is_pod_of(pod, service));
        let is_announced =
            is_pod("keepalived") || archive.pods().any(|pod| kube_vip_address(pod).is_some());
        let is_shared = !is_announced && !is_local(&url) && address != Some(host);
        let forwards = api.flags.get("secure-port").is_some_and(|own| own != port);
        let services = [
            ("keepalived", is_shared && names("keepalived", &[host])),
            ("haproxy", forwards && !is_pod("haproxy") && names("haproxy", &["bind", port])),
            (
                "nginx",
                forwards
                    && !is_pod("nginx")
                    && names("nginx", &["listen", port])
                    && names("nginx", &["upstream"]),
            ),
        ];
        Some(Self {
            services: services
                .into_iter()
                .filter(|(_, serves)| *serves)
                .map(|(name, _)| name)
                .collect(),
            may_lack_keepalived: is_shared && !archive.has("/etc/keepalived"),
            url,
        })
    }

    /// Says what is missing, given the paths in the archives of binaries and the host's list of packages.
    fn lacks(&self, host: &str, binaries: &[String], packages: &str) -> Vec<String> {
        let is_saved = |name: &str| {
            binaries.iter().any(|path| file_name(path) == name && path.contains("bin/"))
        };
        let unsaved = self
            .services
            .iter()
            .filter(|name| !is_saved(name))
            .map(|name| format!("the binary of {name}"));
        let has_keepalived = packages
            .lines()
            .any(|it| it.starts_with("keepalived=") || it.starts_with("keepalived-"));
        let unconfigured = (self.may_lack_keepalived && has_keepalived)
            .then(|| "keepalived's configuration".to_owned());
        let url = &self.url;
        unsaved
            .chain(unconfigured)
            .map(|what| {
                format!("the backup lacks {what}, with which {host} serves the endpoint {url}")
            })
            .collect()
    }
}

impl Replay<'_> {
    /// Says what the endpoints of these hosts need, but neither `backup` nor an older one has.
    ///
    /// # Errors
    /// The store or the key fails, or an archive cannot be read.
    pub(super) async fn lacks_endpoint(
        &self,
        backup: &Manifest,
        hosts: &[(&str, SavedEndpoint)],
    ) -> Result<Vec<String>, Failure> {
        let directory = Temporary::new()?;
        let unreadable = |path: &Path, error| {
            Failure::new(Kind::Unverified, format!("cannot read `{}`", path.display())).cause(error)
        };
        // Returns the host and the decrypted file of each such part. The binaries are large, so only if `needed`.
        let open = async |content: Content, needed: bool| {
            let found = if needed { self.newest_with(backup, content).await? } else { None };
            let Some(found) = found else { return Ok::<_, Failure>(Vec::new()) };
            let into = directory.path().join(content.object("all"));
            download(&found, self.identities, &into, self.console).await?;
            Ok(found
                .manifest
                .parts
                .iter()
                .map(|part| (part.host.clone(), into.join(part.opened())))
                .collect())
        };
        let mut binaries = Vec::new();
        for (_, path) in
            open(Content::Programs, hosts.iter().any(|(_, it)| !it.services.is_empty())).await?
        {
            binaries.extend(list(&path).map_err(|error| unreadable(&path, error))?.files);
        }
        let lists =
            open(Content::Packages, hosts.iter().any(|(_, it)| it.may_lack_keepalived)).await?;
        let mut lacks = Vec::new();
        for (host, endpoint) in hosts {
            let list = lists.iter().find(|(of, _)| of == host);
            let list = list.map(|(_, path)| {
                std::fs::read_to_string(path).map_err(|error| unreadable(path, error))
            });
            lacks.extend(endpoint.lacks(host, &binaries, &list.transpose()?.unwrap_or_default()));
        }
        Ok(lacks)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HAPROXY: (&str, &str) = ("etc/haproxy/haproxy.cfg", "frontend api\n  bind *:8443\n");
    const KEEPALIVED: (&str, &str) =
        ("etc/keepalived/keepalived.conf", "virtual_ipaddress { 10.0.0.100/24 }\n");

    /// Says what a backup of a control plane behind 10.0.0.100:8443 lacks, with these further files and binaries.
    fn lacks(files: &[(&str, &str)], binaries: &[&str]) -> Vec<String> {
        let pod = "{kind: Pod, metadata: {name: kube-apiserver}, spec: {containers: [{image: a, command: [a, --secure-port=6443]}]}}";
        let kubeconfig = "clusters:\n- cluster:\n    server: https://10.0.0.100:8443\n";
        let archive = tempfile::NamedTempFile::new().unwrap();
        let mut builder = tar::Builder::new(archive.reopen().unwrap());
        for (path, text) in
            [("k/manifests/api.yaml", pod), ("k/admin.conf", kubeconfig)].iter().chain(files)
        {
            let mut header = tar::Header::new_gnu();
            header.set_size(0);
            builder.append_data(&mut header, Path::new(path).parent().unwrap(), &b""[..]).unwrap();
            header.set_size(text.len() as u64);
            builder.append_data(&mut header, path, text.as_bytes()).unwrap();
        }
        builder.finish().unwrap();
        let endpoint = SavedEndpoint::of(&list(archive.path()).unwrap(), Some("10.0.0.1")).unwrap();
        let binaries: Vec<String> =
            binaries.iter().map(|name| format!("/usr/sbin/{name}")).collect();
        let all = endpoint.lacks("cp1", &binaries, "keepalived=1:2.2.7\n");
        all.iter()
            .map(|it| it.split([',']).next().unwrap().replace("the backup lacks ", ""))
            .collect()
    }

    #[test]
    fn a_backup_without_the_services_of_the_endpoint_cannot_bring_it_back() {
        assert_eq!(
            lacks(&[HAPROXY], &["kubelet"]),
            ["the binary of haproxy", "keepalived's configuration"]
        );
        assert_eq!(lacks(&[HAPROXY, KEEPALIVED], &["haproxy"]), ["the binary of keepalived"]);
        assert_eq!(lacks(&[HAPROXY, KEEPALIVED], &["haproxy", "keepalived"]), [] as [&str; 0]);
    }

    #[test]
    fn static_pods_need_no_binaries() {
        let pod = |name| {
            format!(
                "{{kind: Pod, metadata: {{name: {name}}}, spec: {{containers: [{{image: a}}]}}}}"
            )
        };
        let (haproxy, keepalived) = (pod("haproxy"), pod("keepalived"));
        let files = [
            HAPROXY,
            KEEPALIVED,
            ("k/manifests/a.yaml", &haproxy),
            ("k/manifests/b.yaml", &keepalived),
        ];
        assert_eq!(lacks(&files, &[]), [] as [&str; 0]);
    }
}
