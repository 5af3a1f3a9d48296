//! What only happens on a real terminal: a pseudo-terminal whose other end is the operator.

use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};
use std::fs::File;
use std::io::{Read as _, Write as _};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

/// A prompt that does not come within this time never comes.
const DEADLINE: Duration = Duration::from_secs(120);

/// Runs the binary on a terminal of its own and answers each prompt. Gives stdout and what stood on
/// the terminal.
fn on_terminal(
    home: &tempfile::TempDir,
    arguments: &[&str],
    answers: &[(&str, &str)],
) -> (String, String) {
    let master = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).unwrap();
    grantpt(&master).unwrap();
    unlockpt(&master).unwrap();
    let name = ptsname(&master, Vec::new()).unwrap().into_string().unwrap();
    let slave = File::options().read(true).write(true).open(name).unwrap();
    let mut child = Command::new("setsid")
        .args(["--ctty", "--wait", env!("CARGO_BIN_EXE_rrecover")])
        .args(arguments)
        .current_dir(home.path())
        .env("HOME", home.path())
        .env_remove("ANSIBLE_CONFIG")
        .stdin(slave)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut master = File::from(master);
    let shown = reader(master.try_clone().unwrap());
    let mut seen = String::new();
    for (prompt, answer) in answers {
        while !seen.ends_with(prompt) {
            let Ok(byte) = shown.recv_timeout(DEADLINE) else {
                child.kill().unwrap();
                let output = child.wait_with_output().unwrap();
                let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
                panic!("it never asked {prompt}; seen: {seen}; {stderr}");
            };
            seen.push(char::from(byte));
        }
        master.write_all(format!("{answer}\n").as_bytes()).unwrap();
    }
    let output = child.wait_with_output().unwrap();
    seen.extend(shown.try_iter().map(char::from));
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{stderr}");
    (String::from_utf8_lossy(&output.stdout).into_owned(), seen)
}

/// Runs a playbook with a destructive task on a terminal that is `columns` wide, with all three streams on it, and
/// types `answer` at the question. Gives the exit code and what stood on the terminal.
fn asked(home: &tempfile::TempDir, columns: u16, answer: &str) -> (i32, String) {
    let (mut master, stream) = terminal(columns);
    let mut child = Command::new("setsid")
        .args(["--ctty", "--wait", env!("CARGO_BIN_EXE_rrecover"), "play", "site.yml"])
        .args(["-i", "localhost,", "-e", "ansible_connection=local"])
        .current_dir(home.path())
        .env("HOME", home.path())
        .env("NO_COLOR", "1")
        .env("TERM", "xterm")
        .env_remove("ANSIBLE_CONFIG")
        .stdin(stream())
        .stdout(stream())
        .stderr(stream())
        .spawn()
        .unwrap();
    let shown = reader(master.try_clone().unwrap());
    let mut seen = String::new();
    while !seen.ends_with("to cancel:") {
        let byte = shown.recv_timeout(DEADLINE);
        seen.push(char::from(byte.unwrap_or_else(|_| panic!("it never asked: {seen}"))));
    }
    master.write_all(answer.as_bytes()).unwrap();
    let status = child.wait().unwrap();
    seen.push_str(&rest(&shown));
    (status.code().unwrap(), seen)
}

/// Runs the binary with all three streams on a terminal of 80 columns; `path` is where it finds programs. Gives
/// what stood on the terminal.
fn read_on_terminal(path: &str, arguments: &[&str]) -> String {
    let (master, stream) = terminal(80);
    let mut command = Command::new(env!("CARGO_BIN_EXE_rrecover"));
    command.args(arguments).env("PATH", path).env("NO_COLOR", "1");
    command.stdin(stream()).stdout(stream()).stderr(stream());
    let shown = reader(master);
    let status = command.status().unwrap();
    let seen = rest(&shown);
    assert!(status.success(), "{seen}");
    seen
}

/// A terminal that is `columns` wide: the operator's end, and what gives the other end as often as it is needed.
fn terminal(columns: u16) -> (File, impl Fn() -> Stdio) {
    let master = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).unwrap();
    grantpt(&master).unwrap();
    unlockpt(&master).unwrap();
    let size = Winsize { ws_row: 30, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    tcsetwinsize(&master, size).unwrap();
    let name = ptsname(&master, Vec::new()).unwrap().into_string().unwrap();
    let stream = move || Stdio::from(File::options().read(true).write(true).open(&name).unwrap());
    (File::from(master), stream)
}

/// What else stands on the terminal.
fn rest(shown: &Receiver<u8>) -> String {
    let bytes = std::iter::from_fn(|| shown.recv_timeout(Duration::from_millis(200)).ok());
    bytes.map(char::from).collect()
}

/// What stands on the terminal, until its other end is closed.
fn reader(mut terminal: File) -> Receiver<u8> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut byte = [0];
        while terminal.read(&mut byte).is_ok_and(|count| count == 1) {
            if sender.send(byte[0]).is_err() {
                break;
            }
        }
    });
    receiver
}

fn home(group_vars: &str) -> tempfile::TempDir {
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("hosts.ini"), "[etcd]\nnode1 ip=127.0.0.1\n").unwrap();
    std::fs::create_dir(home.path().join("group_vars")).unwrap();
    std::fs::write(home.path().join("group_vars/all.yml"), group_vars).unwrap();
    home
}

/// `kubeadm` under the password `pw`.
const SEALED: &str = "\
etcd_deployment_type: !vault |
          $ANSIBLE_VAULT;1.1;AES256
          62386563376462626663393135346264333333633232373665373430326564333930646465353032
          6238636331303435663363353238313339376632643636370a316639626231616636623536393730
          34613336313162643933643930353836326536333034363037383139343831366331643334613433
          3964633334336261620a383730646331326664363831353638386266303832626638373338653236
          3962
";

#[test]
fn vault_passwords_are_asked_for_and_not_shown() {
    let graph = ["inventory", "-i", "hosts.ini", "--graph", "--vars"];
    for (option, prompt) in [
        (&["--ask-vault-pass"][..], "Vault password: "),
        (&["--vault-id", "berlin@prompt"], "Vault password (berlin): "),
    ] {
        let arguments = [&graph[..], option].concat();
        let (stdout, seen) = on_terminal(&home(SEALED), &arguments, &[(prompt, "pw")]);
        assert!(stdout.contains("{etcd_deployment_type = kubeadm}"), "{stdout}");
        assert!(!seen.contains("pw\r"), "what is typed must not be seen: {seen}");
    }
}

#[test]
fn login_and_become_passwords_are_asked_for_in_this_order() {
    let arguments =
        ["play", "recover-control-plane", "-i", "hosts.ini", "-k", "-K", "--list-tasks"];
    let answers = [("SSH password: ", "hunter2"), ("BECOME password: ", "hunter3")];
    let (stdout, seen) = on_terminal(&home("{}\n"), &arguments, &answers);
    assert!(stdout.contains("Restore one member"), "{stdout}");
    assert!(!seen.contains("hunter"), "{seen}");
}

#[test]
fn only_a_yes_goes_on_and_everything_else_changes_nothing() {
    let home = home("{}\n");
    let made = home.path().join("made");
    let play = "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - name: Write the note that this test \
                looks for, with a name that is longer than one line of a narrow terminal\n      destructive: true\n      \
                command: touch made\n      args: {chdir: \"{{ playbook_dir }}\"}\n";
    std::fs::write(home.path().join("site.yml"), play).unwrap();
    let (code, seen) = asked(&home, 80, "n\n");
    assert_eq!(code, 3, "{seen}");
    assert!(seen.contains("Cancelled: nothing was changed") && !seen.contains("error"), "{seen}");
    let longest = seen.lines().map(|line| line.trim_end().chars().count()).max();
    assert!(longest <= Some(80), "{seen}");
    // Ctrl-C.
    let (code, seen) = asked(&home, 80, "\x03");
    assert_eq!(code, 5, "{seen}");
    assert!(seen.contains("Interrupted: nothing was changed"), "{seen}");
    assert!(!made.exists(), "{seen}");
    let (code, seen) = asked(&home, 80, "Y\n");
    assert_eq!(code, 0, "{seen}");
    assert!(made.exists(), "{seen}");
}

#[test]
fn what_people_read_fits_their_terminal() {
    let list = read_on_terminal("/usr/bin:/bin", &["playbooks"]);
    assert!(list.contains("restore-cluster-state"), "{list}");
    let mut lines = list.lines().map(str::trim_end);
    assert!(lines.all(|line| line.chars().count() <= 80), "{list}");
}

#[test]
fn the_manual_can_be_read_on_a_terminal() {
    let programs = tempfile::tempdir().unwrap();
    let path = programs.path().display().to_string();
    let without = read_on_terminal(&path, &["man", "play"]);
    assert!(without.contains("Usage: rrecover play") && !without.contains(".TH"), "{without}");
    let man = programs.path().join("man");
    std::fs::write(
        &man,
        "#!/bin/sh\necho \"man $*\"\nread -r _; read -r _; read -r line; echo \"$line\"\n",
    )
    .unwrap();
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(&man, mode).unwrap();
    let with = read_on_terminal(&path, &["man", "play"]);
    assert!(with.starts_with("man -l -") && with.contains(".TH rrecover-play"), "{with}");
}
