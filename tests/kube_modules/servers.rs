//! Runs etcd, an API server and a controller manager for the tests.

use crate::support::modules::Host;
use rrecover_lab::{EtcdVersion, etcd_programs};
use rrecover_playbook::modules::{ModuleError, Outcome};
use rrecover_testing::{completed, free_port};
use serde_json::{Value, json};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

const VERSION: &str = "1.20.2";

/// What a control-plane host has: programs, certificates, and what runs.
pub(crate) struct Servers {
    pub(crate) directory: tempfile::TempDir,
    kubectl: PathBuf,
    programs: PathBuf,
    port: u16,
    running: Vec<(&'static str, Child)>,
}

/// The programs that the lab builds from Debian's source, once.
fn programs() -> PathBuf {
    completed(rrecover_lab::kubernetes_programs()).unwrap()
}

/// The directory that a script of `tests/tools` prints.
fn fetched(script: &str, arguments: &[&str]) -> PathBuf {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tools").join(script);
    let output = Command::new("sh").arg(script).args(arguments).output().unwrap();
    PathBuf::from(said(&output).trim())
}

fn said(output: &Output) -> String {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

impl Servers {
    /// Starts them; the API server answers when this returns.
    pub(crate) fn start() -> Self {
        let kubectl =
            fetched("debian.sh", &["kubectl-1.20", "bookworm", "kubectl", "kubernetes-client"]);
        let mut servers = Self {
            directory: tempfile::tempdir().unwrap(),
            kubectl,
            programs: programs(),
            port: free_port(),
            running: Vec::new(),
        };
        servers.make_certificates();
        let (client, peer) = (free_port(), free_port());
        servers.start_etcd(client, peer);
        servers.start_api_server(client);
        servers.wait_until_ready();
        servers
    }

    /// The same with the controllers that sign certificates and count disruptions.
    pub(crate) fn with_controllers() -> Self {
        let mut servers = Self::start();
        let configuration = servers.path("controller-manager.conf");
        servers.point_at_loopback(&configuration);
        let options = [
            format!("--kubeconfig={configuration}"),
            "--controllers=csrsigning,disruption,serviceaccount-token".to_owned(),
            "--use-service-account-credentials=true".to_owned(),
            format!("--service-account-private-key-file={}", servers.path("pki/sa.key")),
            format!("--cluster-signing-cert-file={}", servers.path("pki/ca.crt")),
            format!("--cluster-signing-key-file={}", servers.path("pki/ca.key")),
            "--leader-elect=false".to_owned(),
            "--port=0".to_owned(),
            format!("--secure-port={}", free_port()),
        ];
        let program = servers.programs.join("kube-controller-manager");
        servers.spawn("kube-controller-manager", &program, &options);
        servers
    }

    /// Where the API server listens.
    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// A path in the directory of everything.
    pub(crate) fn path(&self, name: &str) -> String {
        self.directory.path().join(name).to_str().unwrap().to_owned()
    }

    /// What kubeadm makes on a first control plane. Its serving certificate names an address that
    /// is not 127.0.0.1, and `admin.conf` names a server that is dead.
    fn make_certificates(&self) {
        let configuration = self.path("kubeadm.yaml");
        let text = format!(
            "apiVersion: kubeadm.k8s.io/v1beta2\nkind: InitConfiguration\n\
             localAPIEndpoint:\n  advertiseAddress: 192.0.2.1\n---\n\
             apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\n\
             kubernetesVersion: v{VERSION}\ncertificatesDir: {}\n",
            self.path("pki")
        );
        std::fs::write(&configuration, text).unwrap();
        let here = self.path("");
        for phase in [
            vec!["certs", "ca"],
            vec!["certs", "apiserver"],
            vec!["kubeconfig", "admin", "--kubeconfig-dir", &here],
            vec!["kubeconfig", "controller-manager", "--kubeconfig-dir", &here],
        ] {
            let mut kubeadm = Command::new(self.programs.join("kubeadm"));
            kubeadm.args(["init", "phase"]).args(phase).args(["--config", &configuration]);
            said(&kubeadm.output().unwrap());
        }
        // That phase alone would ask the internet for a version.
        let mut openssl = Command::new("openssl");
        said(&openssl.args(["genrsa", "-out", &self.path("pki/sa.key"), "2048"]).output().unwrap());
    }

    fn start_etcd(&mut self, client: u16, peer: u16) {
        let program = completed(etcd_programs(EtcdVersion::V3_4)).unwrap().join("etcd");
        let url = |port: u16| format!("http://127.0.0.1:{port}");
        let options = [
            format!("--data-dir={}", self.path("etcd")),
            format!("--listen-client-urls={}", url(client)),
            format!("--advertise-client-urls={}", url(client)),
            format!("--listen-peer-urls={}", url(peer)),
            format!("--initial-advertise-peer-urls={}", url(peer)),
            format!("--initial-cluster=default={}", url(peer)),
        ];
        self.spawn("etcd", &program, &options);
    }

    fn start_api_server(&mut self, etcd: u16) {
        let options = [
            format!("--etcd-servers=http://127.0.0.1:{etcd}"),
            format!("--secure-port={}", self.port),
            "--bind-address=127.0.0.1".to_owned(),
            format!("--client-ca-file={}", self.path("pki/ca.crt")),
            format!("--tls-cert-file={}", self.path("pki/apiserver.crt")),
            format!("--tls-private-key-file={}", self.path("pki/apiserver.key")),
            format!("--service-account-key-file={}", self.path("pki/sa.key")),
            format!("--service-account-signing-key-file={}", self.path("pki/sa.key")),
            "--service-account-issuer=https://kubernetes.default.svc".to_owned(),
            "--service-cluster-ip-range=10.96.0.0/12".to_owned(),
            "--authorization-mode=Node,RBAC".to_owned(),
            "--enable-admission-plugins=NodeRestriction".to_owned(),
            // Pods would wait for an account that a controller makes.
            "--disable-admission-plugins=ServiceAccount".to_owned(),
        ];
        let program = self.programs.join("kube-apiserver");
        self.spawn("kube-apiserver", &program, &options);
    }

    fn spawn(&mut self, name: &'static str, program: &Path, options: &[String]) {
        let log = std::fs::File::create(self.path(&format!("{name}.log"))).unwrap();
        let mut command = Command::new(program);
        command.args(options).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        self.running.push((name, command.spawn().unwrap()));
    }

    fn wait_until_ready(&self) {
        let end = Instant::now() + Duration::from_secs(120);
        while !self.kubectl(&["get", "--raw", "/readyz"], "").status.success() {
            assert!(Instant::now() < end, "{}", self.path("kube-apiserver.log"));
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    fn point_at_loopback(&self, configuration: &str) {
        let mut kubectl = Command::new(self.kubectl.join("kubectl"));
        kubectl.args(["--kubeconfig", configuration, "config", "set-cluster", "kubernetes"]);
        kubectl.arg(format!("--server=https://127.0.0.1:{}", self.port));
        said(&kubectl.arg("--tls-server-name=kubernetes").output().unwrap());
    }

    /// What a first control plane uploads, with this etcd, and the object by which others join it.
    pub(crate) fn kubeadm_uploads(&self, etcd: &str) {
        let configuration = self.path("upload.yaml");
        let text = format!(
            "apiVersion: kubeadm.k8s.io/v1beta2\nkind: InitConfiguration\n\
             nodeRegistration:\n  name: n1\nlocalAPIEndpoint:\n  advertiseAddress: 192.0.2.1\n---\n\
             apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\n\
             kubernetesVersion: v{VERSION}\n{etcd}"
        );
        std::fs::write(&configuration, text).unwrap();
        let admin = self.path("loopback.conf");
        std::fs::copy(self.path("admin.conf"), &admin).unwrap();
        self.point_at_loopback(&admin);
        for phase in [vec!["upload-config", "kubeadm"], vec!["bootstrap-token"]] {
            let mut kubeadm = Command::new(self.programs.join("kubeadm"));
            kubeadm.args(["init", "phase"]).args(phase);
            kubeadm.args(["--config", &configuration, "--kubeconfig", &admin]);
            said(&kubeadm.output().unwrap());
        }
    }

    /// The administrator's own kubectl.
    pub(crate) fn kubectl(&self, words: &[&str], stdin: &str) -> Output {
        let mut kubectl = Command::new(self.kubectl.join("kubectl"));
        kubectl.args(["--kubeconfig", &self.path("admin.conf"), "--tls-server-name=kubernetes"]);
        kubectl.arg(format!("--server=https://127.0.0.1:{}", self.port)).args(words);
        kubectl.arg(format!("--cache-dir={}", self.path("cache")));
        kubectl.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = kubectl.spawn().unwrap();
        child.stdin.take().unwrap().write_all(stdin.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    /// What it prints; it has to go well.
    pub(crate) fn must(&self, words: &[&str], stdin: &str) -> String {
        said(&self.kubectl(words, stdin))
    }

    /// What stands at a path of the API; `null` when nothing does.
    pub(crate) fn get(&self, path: &str) -> Value {
        let output = self.kubectl(&["get", "--raw", path], "");
        if !output.status.success() {
            return Value::Null;
        }
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Ends a server at once, as a power cut does.
    pub(crate) fn kill(&mut self, name: &str) {
        let at = self.running.iter().position(|(running, _)| *running == name).unwrap();
        let (_, mut child) = self.running.remove(at);
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// The arguments that every module needs here, with `more`.
    pub(crate) fn args(&self, more: &Value) -> Value {
        let mut args = json!({
            "kubeconfig": self.path("admin.conf"),
            "kube_apiserver_port": self.port,
            "bin_dir": self.kubectl.to_str().unwrap(),
        });
        for (name, value) in more.as_object().unwrap() {
            args[name] = value.clone();
        }
        args
    }

    /// Runs a module as a task would.
    pub(crate) async fn task(&self, module: &str, args: Value) -> Result<Outcome, ModuleError> {
        Host::behind(&[]).run(module, self.args(&args)).await
    }

    /// Runs a module that has to succeed.
    pub(crate) async fn done(&self, module: &str, args: Value) -> Outcome {
        let outcome = self.task(module, args.clone()).await;
        let outcome = outcome.unwrap_or_else(|error| panic!("{args}: {error}"));
        assert!(!outcome.failed, "{args}: {}", outcome.msg);
        outcome
    }

    /// Runs a module in check mode, and proves that the API holds what it held.
    pub(crate) async fn checked(&self, module: &str, args: Value) -> Outcome {
        let before = self.picture();
        let outcome = Host::behind(&[]).check(module, self.args(&args)).await.unwrap();
        assert_eq!(self.picture(), before, "{args}");
        outcome
    }

    fn picture(&self) -> Vec<Value> {
        let csrs = "/apis/certificates.k8s.io/v1/certificatesigningrequests";
        ["/api/v1/nodes", "/api/v1/pods", csrs]
            .iter()
            .map(|at| self.get(at)["items"].clone())
            .collect()
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        for (_, child) in self.running.iter_mut().rev() {
            // It may be gone already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
