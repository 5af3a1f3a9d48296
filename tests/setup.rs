//! `tools/setup.sh` on machines of which only the Docker client, or nothing, is there. What it calls are
//! scripts of this test; the machine's own engine and packages are left alone.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::{Command, Output};
use tempfile::TempDir;

/// What the script needs to run at all.
const REAL: &str = "sh id cat date sleep timeout nohup touch rm cp chmod";
/// What it looks for, and needs no more than to find.
const FOUND: &str = "protoc cc debootstrap sshd ssh-keygen sudo doas dropbear busybox fish tcsh curl openssl \
                     python3 shellcheck skopeo zsh groff strace tmux";
/// The client: there is an engine as soon as somebody made the file `up`.
const CLIENT: &str = "#!/bin/sh\n[ -e \"$MACHINE/up\" ]\n";
/// Installs what `packages` holds.
const APT: &str =
    "#!/bin/sh\n[ \"$1\" = update ] || cp \"$MACHINE\"/packages/* \"$MACHINE/bin/\"\n";

struct Machine(TempDir);

impl Machine {
    /// A machine with everything but the Docker engine, whose package holds this `dockerd`.
    fn without_engine(engine: &str) -> Self {
        let machine = Self(tempfile::tempdir().unwrap());
        for directory in ["bin", "packages"] {
            fs::create_dir(machine.0.path().join(directory)).unwrap();
        }
        for name in REAL.split_whitespace() {
            let found = Command::new("sh").args(["-c", "command -v \"$1\"", "sh", name]).output();
            let place = String::from_utf8(found.unwrap().stdout).unwrap();
            symlink(place.trim(), machine.0.path().join("bin").join(name)).unwrap();
        }
        for name in FOUND.split_whitespace() {
            machine.program("bin", name, "#!/bin/sh\n");
        }
        machine.program("bin", "docker", CLIENT);
        machine.program("bin", "apt-get", APT);
        machine.program("packages", "dockerd", engine);
        machine
    }

    fn program(&self, directory: &str, name: &str, text: &str) {
        let path = self.0.path().join(directory).join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs the script where nothing of the real machine's engine is seen.
    fn set_up(&self, patience: &str) -> Output {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tools/setup.sh");
        let hide = "mount -t tmpfs none /run && mount -t tmpfs none /var/log && \
                    PATH=$MACHINE/bin exec sh \"$1\"";
        Command::new("unshare")
            .args(["--mount", "sh", "-c", hide, "sh"])
            .arg(script)
            .env("MACHINE", self.0.path())
            .env("RRECOVER_ENGINE_PATIENCE", patience)
            .env_remove("DOCKER_HOST")
            .output()
            .unwrap()
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn the_client_alone_gets_its_engine_be_it_slow() {
    let slow = "#!/bin/sh\nsleep 3\ntouch \"$MACHINE/up\"\nsleep 5\n";
    let machine = Machine::without_engine(slow);
    let output = machine.set_up("60");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(text(&output.stdout), "installing: docker.io\nstarting the Docker engine\n");

    let again = machine.set_up("60");
    assert!(again.status.success(), "{again:?}");
    assert_eq!(text(&again.stdout), "", "all is there");
}

#[test]
fn an_engine_that_cannot_run_is_said_in_one_sentence() {
    let output = Machine::without_engine("#!/bin/sh\nexit 1\n").set_up("60");
    assert_eq!(output.status.code(), Some(1));
    let rest = "(see /var/log/dockerd.log); `cargo test`, `make check` and `make build` need neither root nor Docker\n";
    assert_eq!(
        text(&output.stderr),
        format!("setup: the Docker engine exited before it answered {rest}")
    );

    let output = Machine::without_engine("#!/bin/sh\nsleep 5\n").set_up("1");
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(
        text(&output.stderr),
        format!("setup: the Docker engine does not answer after 1 s {rest}")
    );
}
