//! Tests the renewal of a kubelet's certificate with the real scripts and openssl. Renewal by kubeadm is tested on
//! real control planes (`tests/kubernetes/renewed.rs`).

use crate::testing::task;
use crate::{Context, ModuleError, Outcome};
use rrecover_testing::etcd::{Elsewhere, context};
use rrecover_testing::fake::FakeConnection;
use serde_json::{Value, json};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::PathBuf;
use std::sync::Arc;

/// Makes an authority in $1, and ended certificates of a kubelet in $2.
const MAKE: &str = r#"set -eu
mkdir -p "$1/ssl" "$2/ssl" "$2/kubelet/pki"
openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=kubernetes \
    -keyout "$1/ssl/ca.key" -out "$1/ssl/ca.crt"
cp "$1/ssl/ca.crt" "$2/ssl/"
printf '%s\n' '[ca]' 'default_ca=x' '[x]' "new_certs_dir=$2" "database=$2/index" rand_serial=yes \
    default_md=sha256 policy=y '[y]' organizationName=optional commonName=optional >"$2/settings"
: >"$2/index"
openssl req -newkey rsa:2048 -nodes -subj /O=system:nodes/CN=system:node:worker1 \
    -keyout "$2/old.key" -out "$2/request"
openssl ca -batch -config "$2/settings" -cert "$1/ssl/ca.crt" -keyfile "$1/ssl/ca.key" -notext \
    -startdate 20200101000000Z -enddate 20210101000000Z -in "$2/request" -out "$2/old.crt"
cat "$2/old.crt" "$2/old.key" >"$2/kubelet/pki/kubelet-client-old.pem"
printf 'users:\n- user:\n    client-certificate-data: %s\n    client-key-data: %s\n' \
    "$(base64 -w 0 "$2/old.crt")" "$(base64 -w 0 "$2/old.key")" >"$2/kubelet.conf"
"#;

/// A worker, and a control plane with the authority's key. Both are this machine.
struct Bench {
    directory: tempfile::TempDir,
}

fn sh(script: &str, words: &[&str]) -> String {
    let output =
        std::process::Command::new("sh").args(["-c", script, "sh"]).args(words).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

impl Bench {
    fn new() -> Self {
        let bench = Self { directory: tempfile::tempdir().unwrap() };
        sh(MAKE, &[&bench.text("plane"), &bench.text("worker")]);
        let current = bench.path("worker/kubelet/pki/kubelet-client-current.pem");
        symlink(bench.path("worker/kubelet/pki/kubelet-client-old.pem"), current).unwrap();
        bench
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn text(&self, name: &str) -> String {
        self.path(name).to_str().unwrap().to_owned()
    }

    fn context(&self) -> Context {
        let peers = Elsewhere::new(&self.path("worker"), &self.path("plane"));
        Context { peers: Arc::new(peers), ..context("worker1", self.directory.path()) }
    }

    fn args(&self, state: &str) -> Value {
        json!({
            "state": state, "node": "worker1", "ca_host": "plane",
            "kube_config_dir": self.path("worker"), "kube_cert_dir": self.path("worker/ssl"),
            "kubelet_dir": self.path("worker/kubelet"), "cert_dir": self.path("none"),
            "remote_dir": self.path("state"),
        })
    }

    async fn run(&self, context: &Context, state: &str) -> Result<Outcome, ModuleError> {
        task(context, "kube_certificates", self.args(state)).await
    }

    /// Every file with its content's sum.
    fn tree(&self) -> String {
        sh("find \"$1\" -type f -exec cksum {} + | sort", &[&self.text("")])
    }
}

#[tokio::test]
async fn a_kubelet_that_is_shut_out_gets_a_certificate_and_keeps_its_key() {
    let bench = Bench::new();
    let before = bench.tree();
    let check = Context { check: true, ..bench.context() };
    let outcome = bench.run(&check, "renewed").await.unwrap();
    assert!(outcome.changed && outcome.msg.starts_with("would renew"), "{outcome:?}");
    assert_eq!(bench.tree(), before);

    let outcome = bench.run(&bench.context(), "renewed").await.unwrap();
    assert!(outcome.changed, "{outcome:?}");
    let current = bench.text("worker/kubelet/pki/kubelet-client-current.pem");
    let verify = "openssl verify -purpose sslclient -CAfile \"$1\" \"$2\" &&
        openssl x509 -in \"$2\" -noout -subject -nameopt RFC2253";
    let said = sh(verify, &[&bench.text("plane/ssl/ca.crt"), &current]);
    assert!(said.contains("CN=system:node:worker1,O=system:nodes"), "{said}");
    let target = std::fs::read_link(&current).unwrap();
    assert_eq!(target.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let conf = std::fs::read_to_string(bench.path("worker/kubelet.conf")).unwrap();
    let expected =
        format!("users:\n- user:\n    client-certificate: {current}\n    client-key: {current}\n");
    assert_eq!(conf, expected);
    let kept = format!("state/01RUN/certificates{}/kubelet.conf", bench.text("worker"));
    assert!(std::fs::read_to_string(bench.path(&kept)).unwrap().contains("client-key-data"));
    assert_eq!(sh("ls \"$1\"", &[&bench.text("plane/ssl")]), "ca.crt\nca.key\n");
    assert_eq!(sh("ls \"$1\"", &[&bench.text("state/01RUN")]), "certificates\n");

    let after = bench.tree();
    let again = bench.run(&bench.context(), "renewed").await.unwrap();
    assert!(!again.changed, "{again:?}");
    assert_eq!(bench.tree(), after);
}

#[tokio::test]
async fn each_certificate_is_told_with_its_end() {
    let bench = Bench::new();
    let before = bench.tree();
    let outcome = bench.run(&bench.context(), "looked_up").await.unwrap();
    assert!(!outcome.changed && !outcome.failed);
    assert!(outcome.msg.starts_with("2 of "), "{}", outcome.msg);
    let line = format!("2021-01-01  {}  has expired", bench.text("worker/kubelet.conf"));
    assert!(outcome.msg.lines().any(|one| one == line), "{}", outcome.msg);
    assert_eq!(outcome.values["ending"].as_array().unwrap().len(), 2);
    assert_eq!(bench.tree(), before);
}

/// A host that somebody took over asks for an administrator's certificate.
#[tokio::test]
async fn what_a_host_asks_for_is_checked_before_it_is_signed() {
    let bench = Bench::new();
    let ended = sh("sed 's/^/|/' \"$1\"", &[&bench.text("worker/old.crt")]);
    let path = bench.text("worker/kubelet/pki/kubelet-client-current.pem");
    let found = format!(
        "== status\n|0\n|81a4|1|1||1|0|1:1|0|root|root\t{path}\n== public {path}\n{ended}== end\n"
    );
    let make = "openssl req -newkey rsa:2048 -nodes -keyout /dev/null -subj \"$1\" 2>/dev/null";
    let request = sh(make, &["/O=system:masters/CN=system:node:worker1"]);
    let host = FakeConnection::new("worker1")
        .on("openssl ecparam", FakeConnection::says(request))
        .on("with_paths", FakeConnection::says(found));
    let context = Context { connection: Arc::new(host), ..bench.context() };
    let error = bench.run(&context, "renewed").await.unwrap_err().to_string();
    assert!(error.contains("a certificate that is not for node"), "{error}");
}
