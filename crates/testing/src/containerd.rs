//! Provides tests with a real containerd of their own, and a stand-in for a registry.

use rrecover_clients::IMAGES;
use rrecover_shell::PREAMBLE;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use std::collections::HashMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const TYPE: &str = "application/vnd.oci.image";

fn digest(bytes: &[u8]) -> String {
    format!("sha256:{}", hex::encode(Sha256::digest(bytes)))
}

/// Describes a blob, as manifests and indexes do.
fn blob(kind: &str, bytes: &[u8]) -> serde_json::Value {
    json!({"mediaType": format!("{TYPE}.{kind}"), "digest": digest(bytes), "size": bytes.len()})
}

/// This machine's architecture, as images name it.
fn architecture() -> String {
    std::env::consts::ARCH.replace("x86_64", "amd64").replace("aarch64", "arm64")
}

/// Serves the images of `registry.test`, a name that only containerd's `hosts.toml` leads to.
pub struct Registry {
    port: u16,
    paths: Arc<Mutex<HashMap<String, Vec<u8>>>>,
}

/// The digests of an image.
pub struct Pushed {
    pub manifest: String,
    pub layer: String,
}

impl Registry {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let registry = Self { port: listener.local_addr().unwrap().port(), paths: Arc::default() };
        let paths = registry.paths.clone();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let request = lines.take_while(|it| !it.is_empty()).collect::<Vec<_>>().concat();
                let path = request.split([' ', '?']).nth(1).unwrap_or_default();
                let found = paths.lock().unwrap().get(path).cloned();
                let status = if found.is_some() { "200 OK" } else { "404 Not Found" };
                let body = found.unwrap_or_default();
                let is_index = body.windows(11).take(512).any(|it| it == b"\"manifests\"");
                let kind = if is_index { "index" } else { "manifest" };
                let head = format!(
                    "HTTP/1.1 {status}\r\nConnection: close\r\nContent-Type: {TYPE}.{kind}.v1+json\r\n\
                     Docker-Content-Digest: {}\r\nContent-Length: {}\r\n\r\n",
                    digest(&body),
                    body.len()
                );
                let body = if request.starts_with("HEAD") { &[][..] } else { &body };
                let _ = stream.write_all(&[head.as_bytes(), body].concat());
            }
        });
        registry
    }

    /// Adds `registry.test/NAME:1`, an image with one file, or moves that tag.
    pub fn push(&self, name: &str, file: &str) -> Pushed {
        let (manifest, pushed) = self.add_manifest(name, &architecture(), &[(file, &[])]);
        self.paths.lock().unwrap().insert(format!("/v2/{name}/manifests/1"), manifest);
        pushed
    }

    /// Adds `registry.test/NAME:TAG` in the shape of upstream's images: a layer for each file, and an index that also
    /// has a platform which this machine can run too.
    pub fn push_index(&self, name: &str, tag: &str, files: &[(&str, &[u8])]) {
        let own = architecture();
        let compatible = if own == "amd64" { "386" } else { "arm" };
        let manifests = [&*own, compatible].map(|architecture| {
            let mut entry =
                blob("manifest.v1+json", &self.add_manifest(name, architecture, files).0);
            entry["platform"] = json!({"architecture": architecture, "os": "linux"});
            entry
        });
        let index = json!({"manifests": manifests, "schemaVersion": 2, "mediaType": format!("{TYPE}.index.v1+json")});
        let index = index.to_string().into_bytes();
        let paths =
            [tag, &digest(&index)].map(|it| (format!("/v2/{name}/manifests/{it}"), index.clone()));
        self.paths.lock().unwrap().extend(paths);
    }

    /// Adds an image without a tag, with a layer for each file, and returns its manifest.
    fn add_manifest(
        &self,
        name: &str,
        architecture: &str,
        files: &[(&str, &[u8])],
    ) -> (Vec<u8>, Pushed) {
        let layer = |(path, content): &(&str, &[u8])| {
            let mut header = tar::Header::new_ustar();
            header.set_size(content.len() as u64);
            header.set_mode(0o755);
            header.set_uid(0);
            header.set_gid(0);
            let mut layer = tar::Builder::new(Vec::new());
            layer.append_data(&mut header, path, *content).unwrap();
            layer.into_inner().unwrap()
        };
        let layers: Vec<Vec<u8>> = files.iter().map(layer).collect();
        let digests: Vec<String> = layers.iter().map(|it| digest(it)).collect();
        let rootfs = json!({"type": "layers", "diff_ids": digests});
        let config = json!({"architecture": architecture, "os": "linux", "rootfs": rootfs});
        let config = config.to_string().into_bytes();
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": format!("{TYPE}.manifest.v1+json"),
            "config": blob("config.v1+json", &config),
            "layers": layers.iter().map(|it| blob("layer.v1.tar", it)).collect::<Vec<_>>(),
        });
        let manifest = manifest.to_string().into_bytes();
        let pushed = Pushed { manifest: digest(&manifest), layer: digests[0].clone() };
        let blobs = layers.into_iter().chain([config]);
        let mut paths = self.paths.lock().unwrap();
        paths.extend(blobs.map(|it| (format!("/v2/{name}/blobs/{}", digest(&it)), it)));
        paths.insert(format!("/v2/{name}/manifests/{}", pushed.manifest), manifest.clone());
        (manifest, pushed)
    }

    /// Removes every image.
    pub fn clear(&self) {
        self.paths.lock().unwrap().clear();
    }
}

/// A containerd in a temporary directory, without CRI.
pub struct Containerd {
    process: Child,
    pub directory: tempfile::TempDir,
}

impl Containerd {
    pub fn start(registry: &Registry) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let (at, place) = (|name: &str| directory.path().join(name), directory.path().display());
        let url = format!("\"http://127.0.0.1:{}\"", registry.port);
        std::fs::create_dir_all(at("hosts/registry.test")).unwrap();
        std::fs::write(
            at("hosts/registry.test/hosts.toml"),
            format!("server = {url}\n[host.{url}]\n"),
        )
        .unwrap();
        let config = format!(
            r#"version = 2
            root = "{place}/root"
            state = "{place}/state"
            grpc.address = "{place}/socket"
            plugins."io.containerd.grpc.v1.cri".registry.config_path = "{place}/none:{place}/hosts"
            "#
        );
        std::fs::write(at("config.toml"), &config).unwrap();
        // `config dump` leaves out a plugin that is disabled.
        let disabled =
            r#"disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]"#;
        std::fs::write(at("started.toml"), format!("{disabled}\n{config}")).unwrap();
        let mut command = Command::new("containerd");
        command.arg("--config").arg(at("started.toml")).stderr(Stdio::null());
        let socket = at("socket");
        let containerd = Self { process: command.spawn().unwrap(), directory };
        let end = Instant::now() + Duration::from_secs(60);
        while !socket.exists() {
            assert!(Instant::now() < end, "containerd does not start");
            std::thread::sleep(Duration::from_millis(20));
        }
        // Otherwise ctr would look for the registry in DNS.
        assert!(containerd.sh("hosts_dir registry.test/a").ends_with("/hosts\n"));
        containerd
    }

    /// Returns the variables and functions of `images.sh`, for a host whose static pods run these images.
    pub fn script(&self, static_pods: &str) -> String {
        format!(
            "client=ctr runtime=containerd runtime_socket={0}/socket runtime_config={0}/config.toml runtime_root={0}/root\n\
             pod_images='{static_pods}'\nexport CONTAINERD_SNAPSHOTTER=native\n{PREAMBLE}{IMAGES}",
            self.directory.path().display()
        )
    }

    /// Runs a script after those, and returns its output.
    pub fn sh(&self, script: &str) -> String {
        let mut shell = Command::new("sh");
        shell.args(["-c", &(self.script("") + script)]).current_dir(&self.directory);
        let output = shell.output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Pulls an image and creates a container of it.
    pub fn run(&self, image: &str) {
        let id = &digest(image.as_bytes())[7..19];
        self.sh(&format!("pull 60 {image} && ctr -n k8s.io containers create {image} {id} none"));
    }

    /// Removes an image's layer from the content store, as `discard_unpacked_layers` does.
    pub fn discard(&self, image: &Pushed) {
        let Pushed { manifest, layer } = image;
        self.sh(&format!(
            "ctr -n k8s.io content label {manifest} containerd.io/gc.ref.content.l.0= && ctr -n k8s.io content rm {layer}"
        ));
    }
}

impl Drop for Containerd {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
