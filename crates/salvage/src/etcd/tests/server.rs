//! Runs one real etcd on a data directory, and talks to its JSON gateway.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rrecover_testing::free_port;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// A key as etcd returns it: its value, and its create revision, mod revision, version and lease.
pub(super) type Stored = (Vec<u8>, [i64; 4]);

pub(super) fn encoded(bytes: impl AsRef<[u8]>) -> String {
    STANDARD.encode(bytes)
}

/// The gateway writes 64-bit numbers as text, and leaves out zeros.
pub(super) fn number(value: &Value) -> i64 {
    value.as_str().map_or(0, |text| text.parse().unwrap())
}

pub(super) struct Server {
    child: Child,
    port: u16,
    /// How long it may take to start, and to answer.
    time: Duration,
}

impl Server {
    /// Starts etcd, and waits until it takes requests.
    pub(super) fn start(bin: &Path, data: &Path) -> Self {
        Self::try_start(bin, data, Duration::from_secs(60)).unwrap()
    }

    /// `None` if etcd exits, or takes no request within `time`.
    pub(super) fn try_start(bin: &Path, data: &Path, time: Duration) -> Option<Self> {
        let port = free_port();
        let url = format!("http://127.0.0.1:{port}");
        let mut child = Command::new(bin.join("etcd"));
        child
            .arg("--data-dir")
            .arg(data)
            .args(["--listen-client-urls", &url, "--advertise-client-urls", &url])
            .args(["--listen-peer-urls", &format!("http://127.0.0.1:{}", free_port())])
            .args([
                "--heartbeat-interval=10",
                "--election-timeout=100",
                "--backend-batch-interval=20ms",
            ])
            .args(["--snapshot-count=40", "--max-wals=1"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let mut server = Self { child: child.spawn().unwrap(), port, time };
        let end = Instant::now() + time;
        while server
            .try_call("kv/range", &json!({"key": encoded("none")}))
            .is_none_or(|it| it["header"].is_null())
        {
            (server.child.try_wait().unwrap().is_none() && Instant::now() < end).then_some(())?;
            std::thread::sleep(Duration::from_millis(20));
        }
        Some(server)
    }

    fn try_call(&self, path: &str, request: &Value) -> Option<Value> {
        let (mut stream, body) =
            (TcpStream::connect(("127.0.0.1", self.port)).ok()?, request.to_string());
        stream.set_read_timeout(Some(self.time)).unwrap();
        let head = format!(
            "POST /v3/{path} HTTP/1.0\r\nHost: 127.0.0.1\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all((head + &body).as_bytes()).ok()?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).ok()?;
        serde_json::from_str(answer.split_once("\r\n\r\n")?.1).ok()
    }

    /// Returns the answer, which may be an error.
    pub(super) fn call(&self, path: &str, request: &Value) -> Value {
        self.try_call(path, request).unwrap()
    }

    pub(super) fn keys(&self) -> BTreeMap<String, Stored> {
        let answer =
            self.call("kv/range", &json!({"key": encoded([0]), "range_end": encoded([0])}));
        let bytes = |value: &Value| STANDARD.decode(value.as_str().unwrap_or_default()).unwrap();
        let stored = |kv: &Value| {
            let numbers = ["create_revision", "mod_revision", "version", "lease"]
                .map(|name| number(&kv[name]));
            (String::from_utf8(bytes(&kv["key"])).unwrap(), (bytes(&kv["value"]), numbers))
        };
        answer["kvs"].as_array().unwrap().iter().map(stored).collect()
    }

    pub(super) fn leases(&self) -> Vec<i64> {
        let answer = self.call("lease/leases", &json!({}));
        let mut ids: Vec<i64> =
            answer["leases"].as_array().into_iter().flatten().map(|it| number(&it["ID"])).collect();
        ids.sort_unstable();
        ids
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        self.child.wait().unwrap();
    }
}
