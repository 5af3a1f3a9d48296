//! Commands that share one root shell behave as those with their own sudo do.

use super::help::*;
use super::run_as::{carries_everything, reason};
use rrecover_ssh::RunAs;
use rrecover_ssh::RunAsMethod::{Doas, Su, Sudo};
use rrecover_testing::write_script;
use std::path::Path;

const WITH_PASSWORD: &str = "@USER@ ALL=(ALL) ALL";

fn host_of(user: &User, settings: &[&str]) -> (Sshd, Pool) {
    let sshd = Sshd::start(settings);
    let pool = Pool::new(vec![sshd.target(&user.name)]).become_once(true);
    (sshd, pool)
}

fn sudo(user: &User) -> RunAs {
    User::run_as(Sudo, "root", Some(user.password.expose()))
}

/// Returns `run_as` with a program that counts its calls, and a function that reads the count.
fn counted(user: &User, run_as: RunAs, more: &str) -> (RunAs, impl Fn() -> usize + use<>) {
    let (program, calls) = (user.home().join("become"), user.home().join("calls"));
    let real = match run_as.method {
        Sudo => "sudo",
        Su => "su",
        Doas => "doas",
    };
    write_script(
        &program,
        &format!("#!/bin/sh\necho >>{}\nexec {more} {real} \"$@\"\n", calls.display()),
    );
    let count = move || std::fs::read_to_string(&calls).unwrap().lines().count();
    (RunAs { program: Some(program.display().to_string()), ..run_as }, count)
}

/// Checks streams and exit codes, and returns how often that has become root.
pub(crate) async fn calls_for_everything(
    connection: &Arc<dyn Connection>,
    user: &User,
    run_as: RunAs,
) -> usize {
    let (run_as, calls) = counted(user, run_as, "");
    carries_everything(connection, &run_as).await;
    calls()
}

#[tokio::test]
async fn root_finds_system_binaries_that_the_login_users_path_lacks() {
    let user = User::make(Some(&format!("Defaults:@USER@ !secure_path\n{WITH_PASSWORD}")));
    let (sshd, once) = host_of(&user, &[]);
    for pool in [once, Pool::new(vec![sshd.target(&user.name)])] {
        let (connection, find) = (connect(&pool).await, Command::new("which useradd"));
        assert!(!connection.run(find.clone()).await.unwrap().success());
        assert!(connection.run(find.run_as(Some(sudo(&user)))).await.unwrap().success());
    }
}

#[tokio::test]
async fn sudo_is_called_once_and_once_more_to_learn_of_requiretty() {
    for (defaults, calls) in
        [("!requiretty", 1), ("requiretty, !use_pty", 2), ("requiretty, use_pty", 2)]
    {
        let user = User::make(Some(&format!("Defaults:@USER@ {defaults}\n{WITH_PASSWORD}")));
        let (_sshd, pool) = host_of(&user, &[]);
        assert_eq!(
            calls_for_everything(&connect(&pool).await, &user, sudo(&user)).await,
            calls,
            "{defaults}"
        );
    }
}

#[tokio::test]
async fn su_is_called_once() {
    // Root's password is not the tests' to set, so su is called by root, through sudo.
    let user = User::make(Some("@USER@ ALL=(ALL) NOPASSWD: ALL"));
    let (_sshd, pool) = host_of(&user, &[]);
    let (run_as, calls) = counted(&user, User::run_as(Su, "root", None), "sudo");
    carries_everything(&connect(&pool).await, &run_as).await;
    assert_eq!(calls(), 1);
}

#[tokio::test]
async fn each_command_has_its_own_output_and_outcome() {
    let user = User::make(Some(WITH_PASSWORD));
    let (_sshd, pool) = host_of(&user, &[]);
    let (connection, (run_as, calls)) = (connect(&pool).await, counted(&user, sudo(&user), ""));
    let run = async |script: String| {
        connection.run(Command::new(script).run_as(Some(run_as.clone()))).await.unwrap()
    };
    for (script, rc) in
        [("kill -KILL $$", -9), ("exit 137", 137), ("cd /; x=1; trap '' TERM; exit 3", 3), ("'", 2)]
    {
        let output = run(format!("echo started\n{script}")).await;
        assert_eq!((output.rc, output.stdout_text()), (rc, "started\n".to_owned()), "{script}");
    }
    assert_eq!(
        run("echo \"$x$command$PWD\"".to_owned()).await.stdout_text().trim(),
        user.home().to_str().unwrap()
    );
    let all = futures_util::future::join_all(
        (0..250).map(|number| run(format!("echo {number}; exit {number}"))),
    )
    .await;
    for (number, output) in (0..).zip(all) {
        assert_eq!((output.rc, output.stdout_text()), (number, format!("{number}\n")));
    }
    assert_eq!(calls(), 1);
}

#[tokio::test]
async fn a_deadline_ends_one_commands_input_and_output_and_the_connection_ends_the_shell() {
    for defaults in ["!requiretty", "requiretty"] {
        let user = User::make(Some(&format!("Defaults:@USER@ {defaults}\n{WITH_PASSWORD}")));
        let (_sshd, pool) = host_of(&user, &[]);
        let (connection, file) = (connect(&pool).await, user.home().join("pid"));
        let command = |script: &str| Command::new(script).run_as(Some(sudo(&user)));
        let is_gone = |pid: &str| !Path::new(&format!("/proc/{}/fd/0", pid.trim())).is_symlink();
        let of_shell = "pid=$PPID; until tr -d '\\0' </proc/$pid/cmdline | grep -qx sh-s; do pid=$(cut -d' ' -f4 /proc/$pid/stat); done; echo $pid";
        let shell = connection.run(command(of_shell)).await.unwrap().stdout_text();
        let slow = command(&format!("echo $$ >{}; while echo; do sleep 0.1; done", file.display()));
        let late = connection.run(slow.deadline(Duration::from_secs(2))).await;
        assert!(matches!(late, Err(TransportError::Deadline { .. })), "{late:?}");
        until("the command's end", || is_gone(&std::fs::read_to_string(&file).unwrap())).await;
        assert_eq!(connection.run(command(of_shell)).await.unwrap().stdout_text(), shell);
        assert!(!is_gone(&shell));
        pool.close().await;
        until("the shell's end", || is_gone(&shell)).await;
        let left = || {
            std::process::Command::new("pgrep")
                .args(["-u", &user.name, "-f", "rrecover-relay"])
                .status()
                .unwrap()
        };
        until("the relay's end", || !left().success()).await;
    }
}

#[tokio::test]
async fn a_server_with_few_channels_runs_every_command() {
    for limit in ["MaxSessions 1", "MaxSessions 2", "MaxSessions 3"] {
        let user = User::make(Some(WITH_PASSWORD));
        let (_sshd, pool) = host_of(&user, &[limit]);
        let connection = connect(&pool).await;
        if limit != "MaxSessions 1" {
            // As a sandbox does, one command stays while another runs.
            let fifo = user.home().join("fifo").display().to_string();
            let run =
                |script: String| connection.run(Command::new(script).run_as(Some(sudo(&user))));
            run(format!("mkfifo {fifo}")).await.unwrap();
            tokio::try_join!(run(format!("cat {fifo}")), run(format!("echo >{fifo}"))).unwrap();
        }
        for run_as in [Some(sudo(&user)), None, Some(sudo(&user))] {
            let name = run_as.as_ref().map_or(&*user.name, |_| "root").to_owned();
            let all = (0..4).map(|_| connection.run(Command::new("id -un").run_as(run_as.clone())));
            for output in futures_util::future::join_all(all).await {
                assert_eq!(output.unwrap().stdout_text().trim(), name, "{limit}");
            }
        }
    }
}

#[tokio::test]
async fn a_wrong_password_is_tried_once() {
    let user = User::make(Some(WITH_PASSWORD));
    let (_sshd, pool) = host_of(&user, &[]);
    let (run_as, calls) = counted(&user, User::run_as(Sudo, "root", Some("not it")), "");
    let connection = connect(&pool).await;
    let all = (0..4).map(|_| connection.run(Command::new("id").run_as(Some(run_as.clone()))));
    for result in futures_util::future::join_all(all).await {
        assert_eq!(reason(result), "wrong password");
    }
    assert_eq!(calls(), 1);
}
