//! Labs for tests: named after the test process, and gone when the test ends however it ends.

use clap::ValueEnum as _;
use rrecover_lab::{Flavour, HostTools, Lab, Spec};
use std::cell::RefCell;
use std::fs::File;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Weak};
use tempfile::TempDir;

/// A lab that is taken down on drop.
pub(crate) struct TestLab {
    lab: Lab,
    _directory: TempDir,
    _machine: Arc<File>,
}

/// Reserves this machine for the calling test until the result is dropped: `alone`, or shared with other light labs.
///
/// On two cores, a Kubernetes or an emulated machine misses its deadlines next to any other lab. The lock is a file,
/// so it holds however tests are started. A test's first reservation covers its later ones.
pub(crate) fn reserve_machine(alone: bool) -> Arc<File> {
    thread_local!(static HELD: RefCell<Weak<File>> = const { RefCell::new(Weak::new()) });
    HELD.with_borrow(Weak::upgrade).unwrap_or_else(|| {
        let file = Arc::new(File::create("/run/lock/rrecover-test-labs").unwrap());
        if alone { file.lock() } else { file.lock_shared() }.unwrap();
        HELD.set(Arc::downgrade(&file));
        file
    })
}

/// Boots `spec` under a name that no other test process uses.
#[expect(clippy::print_stdout, reason = "`tools/test.py` records the versions with the result")]
pub(crate) async fn boot(tag: &str, spec: Spec) -> TestLab {
    // The nodes of OKD 3 are stand-ins that run no pods.
    let has_pods = spec.kubernetes.is_some() && spec.flavour != Flavour::Okd3;
    // In these lanes, the runner limits how many run at a time.
    let is_limited =
        matches!(std::env::var("RRECOVER_LANE").as_deref(), Ok("kubernetes" | "small"));
    let machine = reserve_machine(has_pods && !is_limited);
    let directory = tempfile::tempdir().unwrap();
    let name = format!("test-{tag}-{}", std::process::id());
    let forced = std::env::var("RRECOVER_HOST_TOOLS").ok();
    let host_tools =
        forced.map_or(spec.host_tools, |name| HostTools::from_str(&name, false).unwrap());
    let spec = Spec { name, directory: Some(directory.path().join("lab")), host_tools, ..spec };
    let kubernetes = spec.kubernetes.as_ref().and(spec.kubernetes_release.to_possible_value());
    println!("lab: etcd {}", spec.etcd_version.number());
    if let Some(version) = kubernetes {
        println!("lab: Kubernetes {}", version.get_name());
    }
    if let Some(version) = spec.containerd.and_then(|release| release.to_possible_value()) {
        println!("lab: containerd {}", version.get_name());
    }
    TestLab { lab: Lab::up(spec).await.unwrap(), _directory: directory, _machine: machine }
}

impl Deref for TestLab {
    type Target = Lab;

    fn deref(&self) -> &Lab {
        &self.lab
    }
}

impl DerefMut for TestLab {
    fn deref_mut(&mut self) -> &mut Lab {
        &mut self.lab
    }
}

impl Drop for TestLab {
    fn drop(&mut self) {
        let name = self.lab.name().to_owned();
        // The test's own runtime may be the one that is panicking.
        let down = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on(Lab::remove(&name))
        });
        let removed = down.join();
        if !std::thread::panicking() {
            removed.unwrap().unwrap();
        }
    }
}
