use super::Proof;
use crate::testing::task;
use crate::{Args, Context, ModuleError, Outcome};
use rrecover_testing::etcd::{Cluster, Elsewhere, context};
use rrecover_testing::fake::FakeConnection;
use rrecover_testing::{free_port, newest_etcd};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;

/// A cluster of one, and the settings of a host that is to join it.
struct Bench {
    cluster: Cluster,
    /// Where the new member is to listen.
    url: String,
}

impl Bench {
    fn new(version: &str) -> Self {
        let bench = Self {
            cluster: Cluster::start(version, 1),
            url: format!("http://127.0.0.1:{}", free_port()),
        };
        bench.listens_at(&bench.url);
        bench
    }

    fn listens_at(&self, url: &str) {
        let text = format!("ETCD_LISTEN_PEER_URLS={url}\n");
        std::fs::write(self.cluster.directory.path().join("etcd.env"), text).unwrap();
    }

    fn args(&self, peer_url: &str) -> Value {
        let directory = self.cluster.directory.path();
        let member = &self.cluster.members[0].peer_url;
        let more = json!({
            "peer_url": peer_url, "coordinator": "node1",
            "members": [{"host": "node1", "peer_url": member}, {"host": "node3", "peer_url": "http://127.0.0.1:1"}],
            "env_file": directory.join("etcd.env"), "remote_dir": directory.join("state"),
        });
        self.cluster.args(0, &more)
    }

    async fn prove(&self, peer_url: &str) -> Result<Outcome, ModuleError> {
        let context = context("node2", self.cluster.directory.path());
        task(&context, "etcd_address", self.args(peer_url)).await
    }

    async fn refused(&self, peer_url: &str) -> (String, String) {
        match self.prove(peer_url).await {
            Err(ModuleError::Refused { reason, hint }) => (reason, hint),
            other => panic!("not refused: {other:?}"),
        }
    }

    /// Nobody listens there, and nothing is left.
    fn is_over(&self) {
        let place = self.url.trim_start_matches("http://");
        assert!(std::net::TcpStream::connect(place).is_err(), "the temporary etcd still listens");
        assert!(!self.cluster.directory.path().join("state/listener").exists());
        let members = self.cluster.etcdctl(0, &["member", "list"]).unwrap();
        assert_eq!(members.lines().count(), 1);
    }
}

async fn an_address_that_works_is_proved(version: &str) {
    let bench = Bench::new(version);
    let proved = bench.prove(&bench.url).await.unwrap();
    assert!(!proved.changed, "{proved:?}");
    assert_eq!(proved.msg, format!("node1 and node2 reach each other at {}", bench.url));
    bench.is_over();
}

#[tokio::test]
async fn an_address_that_works_is_proved_on_3_4() {
    an_address_that_works_is_proved("3.4").await;
}

#[tokio::test]
async fn an_address_that_works_is_proved_on_the_newest_etcd() {
    an_address_that_works_is_proved(newest_etcd()).await;
}

#[tokio::test]
async fn an_address_where_nobody_is_reached_is_refused() {
    let bench = Bench::new(newest_etcd());
    let wrong = format!("http://127.0.0.1:{}", free_port());
    let (reason, hint) = bench.refused(&wrong).await;
    assert!(reason.starts_with(&format!("node1 cannot reach node2 at {wrong}: ")), "{reason}");
    assert!(reason.contains("connection refused. No member was added"), "{reason}");
    assert!(hint.contains("the address of node2 in the inventory"), "{hint}");
    bench.is_over();
}

/// The host is only played, so that no address but this machine's is ever used, whatever the module does.
#[tokio::test]
async fn an_address_that_the_host_does_not_have_is_refused_before_anybody_listens() {
    let directory = tempfile::tempdir().unwrap();
    let seen = FakeConnection::says("listen http://10.0.0.9:2380\nown 10.0.0.2\n");
    let host = FakeConnection::new("node2").on("with_paths", FakeConnection::says("== end\n"));
    let host = Arc::new(host.on("fib_trie", seen));
    let context =
        Context { connection: Arc::clone(&host) as Arc<_>, ..context("node2", directory.path()) };
    let member = json!({"host": "node1", "peer_url": "http://127.0.0.1:1"});
    let args = json!({
        "peer_url": "http://127.0.0.1:2", "coordinator": "node1", "members": [member],
    });
    let refused = task(&context, "etcd_address", args).await.unwrap_err().to_string();
    let reason = "node2 does not have the address 10.0.0.9; it has 10.0.0.2. No member was added";
    assert!(refused.starts_with(reason), "{refused}");
    let others = host.sent().into_iter().filter(|it| !it.script.contains("with_paths"));
    assert_eq!(others.count(), 1, "besides the layout, only its addresses are read");
}

#[tokio::test]
async fn the_address_of_another_member_is_refused() {
    let bench = Bench::new(newest_etcd());
    let (reason, _) = bench.refused(&bench.cluster.members[0].peer_url).await;
    assert!(reason.contains("belongs to the member etcd1, not node2"), "{reason}");
    bench.is_over();
}

#[tokio::test]
async fn one_that_was_left_behind_is_replaced() {
    let bench = Bench::new(newest_etcd());
    let context = context("node2", bench.cluster.directory.path());
    let Value::Object(args) = bench.args(&bench.url) else { panic!("arguments are a map") };
    let args = Args(args);
    let proof = Proof::new(&context, &args).unwrap();
    let own = proof.look().await.unwrap();
    proof.listen(&own).await.unwrap();
    // Whoever started it is gone.
    bench.prove(&bench.url).await.unwrap();
    bench.is_over();
}

#[tokio::test]
async fn under_check_mode_nobody_listens() {
    let bench = Bench::new(newest_etcd());
    let mut check = context("node2", bench.cluster.directory.path());
    check.check = true;
    let would = task(&check, "etcd_address", bench.args(&bench.url)).await.unwrap();
    assert!(!would.changed && would.msg.starts_with("would check"), "{would:?}");
    bench.is_over();
}

/// Makes etcd's authority in $1, and a member's certificate.
const AUTHORITY: &str = r#"set -eu
mkdir -p "$1" && cd "$1"
openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=etcd-ca -keyout ca.key -out ca.crt
openssl req -newkey rsa:2048 -nodes -subj /CN=node1 -keyout peer.key -out request
openssl x509 -req -in request -days 2 -CA ca.crt -CAkey ca.key -set_serial 1 -out peer.crt"#;

/// A cluster of one, and a host that is to join it with kubeadm's own etcd: it has the authority, and neither
/// settings nor certificates. What is in `/etc/kubernetes` lies in the bench's directory.
struct Stacked {
    bench: Bench,
    context: Context,
}

impl Stacked {
    fn new() -> Self {
        let bench = Bench::new(newest_etcd());
        let directory = bench.cluster.directory.path();
        let here = directory.join("kubernetes");
        let mut sh = std::process::Command::new("sh");
        let made = sh.args(["-c", AUTHORITY, "sh"]).arg(here.join("ssl/etcd")).output().unwrap();
        assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
        let host = Elsewhere::new(Path::new("/etc/kubernetes"), &here);
        let context = Context {
            connection: Arc::new(host.clone()),
            peers: Arc::new(host),
            ..context("node2", directory)
        };
        Self { bench, context }
    }

    /// Proves `url`, while the new member is to listen at `listens`.
    async fn prove(&self, listens: &str, url: &str) -> Result<Outcome, ModuleError> {
        let manifests = self.bench.cluster.directory.path().join("kubernetes/manifests");
        std::fs::create_dir_all(&manifests).unwrap();
        let text = format!("    - --listen-peer-urls={listens}\n");
        std::fs::write(manifests.join("etcd.yaml"), text).unwrap();
        let mut args = self.bench.args(url);
        args["stacked"] = json!(true);
        task(&self.context, "etcd_address", args).await
    }
}

fn with_tls() -> String {
    format!("https://127.0.0.1:{}", free_port())
}

#[tokio::test]
async fn before_a_stacked_member_comes_its_stand_in_is_asked() {
    let stacked = Stacked::new();
    let url = with_tls();
    let proved = stacked.prove(&url, &url).await.unwrap();
    assert_eq!(proved.msg, format!("node1 and elsewhere reach each other at {url}"));
    assert!(!proved.changed);
    let gone = std::net::TcpStream::connect(url.trim_start_matches("https://")).is_err();
    assert!(gone, "openssl still listens");
    stacked.bench.is_over();
}

#[tokio::test]
async fn an_address_where_the_stand_in_is_not_reached_is_refused() {
    let stacked = Stacked::new();
    let wrong = with_tls();
    let refused = stacked.prove(&with_tls(), &wrong).await.unwrap_err().to_string();
    let reason = format!("node1 cannot reach elsewhere at {wrong}: ");
    assert!(refused.starts_with(&reason), "{refused}");
    assert!(
        refused.to_lowercase().contains("connection refused. no member was added"),
        "{refused}"
    );

    // Somebody listens there, and is not the new host.
    let port = wrong.rsplit(':').next().unwrap();
    let certificates = stacked.bench.cluster.directory.path().join("kubernetes/ssl/etcd");
    let mut other = std::process::Command::new("openssl")
        .args(["s_server", "-www", "-cert", "peer.crt", "-key", "peer.key", "-accept", port])
        .current_dir(certificates)
        .stdin(std::process::Stdio::null())
        .stdout(std::process::Stdio::null())
        .spawn()
        .unwrap();
    while std::net::TcpStream::connect(format!("127.0.0.1:{port}")).is_err() {
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
    let refused = stacked.prove(&with_tls(), &wrong).await.unwrap_err().to_string();
    let taken = stacked.prove(&wrong, &wrong).await.unwrap_err().to_string();
    other.kill().unwrap();
    other.wait().unwrap();
    assert!(refused.contains("another program answers at that URL"), "{refused}");
    assert!(taken.contains("Address already in use. No member was added"), "{taken}");
    stacked.bench.is_over();
}
