//! Provides tests with ports and executables that no other test uses.

use crate::fake::FakeConnection;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU16, Ordering};

/// A port that nobody listens on and that no other test is given. It lies below those that the system
/// gives to connections, so that none of them takes it before a server does.
pub fn free_port() -> u16 {
    static GIVEN: AtomicU16 = AtomicU16::new(0);
    // Test processes that run side by side begin at different places.
    let first = 10_000 + 200 * u16::try_from(std::process::id() % 100).unwrap();
    loop {
        let port = first + GIVEN.fetch_add(1, Ordering::Relaxed);
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

/// Writes a program that can be run at once. A shell writes it: a file that this process has open for
/// writing stays open in whatever another test starts at that moment, and is then "Text file busy".
pub fn write_script(path: impl AsRef<Path>, text: &str) {
    let write = "printf %s \"$1\" >\"$0\" && chmod 755 \"$0\"";
    let mut shell = Command::new("sh");
    shell.args(["-c", write]).arg(path.as_ref()).arg(text);
    assert!(shell.status().unwrap().success());
}

/// The newest etcd version for tests that start etcd as a process: `RRECOVER_NEWEST_ETCD`, or else Debian's newest,
/// which needs no Go.
pub fn newest_etcd() -> &'static str {
    std::env::var("RRECOVER_NEWEST_ETCD").map_or("3.5", |version| version.leak())
}

/// Waits for it on a thread of its own: the test may be inside a runtime already.
pub fn completed<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    std::thread::spawn(move || runtime.block_on(work)).join().unwrap()
}

/// Returns a stand-in for a host on which the probe of the layout finds nothing.
pub fn fake_host(name: &str) -> FakeConnection {
    FakeConnection::new(name).on("with_paths", FakeConnection::says("== end\n"))
}
