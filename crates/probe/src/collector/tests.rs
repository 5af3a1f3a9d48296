//! Tests the collector on this machine.

use super::{Answers, Asked, Collector, Log, Run, all};
use crate::{LookError, ProbeLimits};
use rrecover_ssh::{Connection, LocalConnection};
use rrecover_testing::fake::FakeConnection;
use std::cell::Cell;
use std::time::Duration;

/// A temporary directory that stands in for a host's files.
pub(crate) struct Directory(tempfile::TempDir);

impl Directory {
    pub(crate) fn with(files: &[(&str, &str)]) -> Self {
        let directory = Self(tempfile::tempdir().unwrap());
        for (name, text) in files {
            let path = directory.0.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        directory
    }

    pub(crate) fn root(&self) -> &str {
        self.0.path().to_str().unwrap()
    }

    pub(crate) fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.root())
    }

    /// Adds a stand-in for a tool, which the collector finds first.
    pub(crate) fn tool(&self, name: &str, code: &str) {
        rrecover_testing::write_script(self.path(name), &format!("#!/bin/sh\n{code}\n"));
    }

    async fn try_read<T>(
        &self,
        limits: &ProbeLimits,
        reader: impl Fn(&Answers) -> Asked<T>,
    ) -> Result<T, LookError> {
        let host: &dyn Connection = &LocalConnection::new(self.root());
        Collector::new(host, None, limits, self.root()).read(reader).await
    }

    pub(crate) async fn read<T>(&self, reader: impl Fn(&Answers) -> Asked<T>) -> T {
        self.try_read(&ProbeLimits::patient(), reader).await.unwrap()
    }

    /// Returns how many round trips a reader takes.
    pub(crate) async fn round_trips<T>(&self, reader: impl Fn(&Answers) -> Asked<T>) -> usize {
        let passes = Cell::new(0);
        self.read(|host| {
            passes.set(passes.get() + 1);
            reader(host)
        })
        .await;
        passes.get() - 1
    }
}

#[tokio::test]
async fn a_text_keeps_every_character_and_cannot_pose_as_another_file() {
    let forged = "one\r\n\n== text /etc/forged\n|two\n== end\n";
    let place = Directory::with(&[
        ("a b's $(x) [1]?.conf", forged),
        (".hidden.conf", ""),
        ("z.conf", "no newline"),
    ]);
    let texts = place.read(|host| {
        let texts = host.texts(&place.path("*.conf"))?.into_iter();
        Ok((Vec::from_iter(texts.map(|it| it.1)), host.fetched_texts()[0].len()))
    });
    assert_eq!(texts.await, (vec![forged.to_owned(), "no newline\n".to_owned()], 2));
}

#[tokio::test]
async fn a_batch_may_be_longer_than_a_command_line() {
    let place = Directory::with(&[("4999", "")]);
    let found =
        place.read(|host| all((0..5000).map(|it| host.exists(&place.path(&format!("{it:/>30}"))))));
    assert_eq!(found.await.iter().position(|it| *it), Some(4999));
}

#[tokio::test]
async fn bytes_arrive_unchanged_up_to_their_limit() {
    let place = Directory::with(&[]);
    let (path, bytes) = (place.path("all"), Vec::from_iter(0..=255));
    std::fs::write(&path, &bytes).unwrap();
    let read =
        place.read(|host| all([999, 3].map(|limit| Ok(host.bytes(&path, limit)?.remove(0).1))));
    assert_eq!(read.await, [bytes, vec![0, 1, 2]]);
}

#[tokio::test]
async fn no_key_or_token_is_in_a_public_text_and_no_pem_key_in_any_text() {
    let block = |kind: &str, content: &str| {
        format!("-----BEGIN {kind}-----\n{content}\n-----END {kind}-----\n")
    };
    let (certificate, key) = (block("CERTIFICATE", "public"), block("EC PRIVATE KEY", "secret"));
    let kubeconfig = "    server: https://a:1\n    client-key-data: secret\n    token: secret\n";
    let place = Directory::with(&[
        ("both.pem", &format!("{key}{certificate}{key}")),
        ("torn.pem", "-----BEGIN CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----\nsecret"),
        ("admin.conf", kubeconfig),
        (
            "compact.conf",
            "{\n\"server\":\"a\",\"token\":\"secret\"\n\"clusters\":[{\"token\":\"secret\"}]\n}",
        ),
    ]);
    let texts = place.read(|host| {
        let texts = all([host.public_texts(&place.path("*")), host.texts(&place.path("*.pem"))])?;
        Ok(texts.concat().into_iter().map(|it| it.1).collect::<Vec<_>>())
    });
    let torn = "-----BEGIN CERTIFICATE-----\n";
    assert_eq!(
        texts.await,
        ["    server: https://a:1\n", &certificate, "", torn, &certificate, torn]
    );
}

/// The kernel refuses to read the start of a process's memory.
#[tokio::test]
async fn a_file_that_cannot_be_read_hides_no_other() {
    let place = Directory::with(&[("after", "text\n")]);
    let texts =
        place.read(|host| all(["/proc/self/mem", &place.path("after")].map(|it| host.text(it))));
    assert_eq!(texts.await[1].as_deref(), Some("text\n"));
}

#[tokio::test]
async fn a_file_has_its_metadata_and_a_digest_only_if_it_is_small() {
    let place = Directory::with(&[("small", "a"), ("large", &"a".repeat(128 << 10))]);
    let of = |host: &Answers, name| {
        let (status, digest) = (host.status(&place.path(name)), host.digest(&place.path(name))?);
        Ok((status?.filter(super::Status::is_file).map(|it| it.size), digest.map(str::to_owned)))
    };
    let digest = rrecover_state::kube::last_ran::digest("a");
    assert_eq!(
        place.read(|host| all(["small", "large", "none"].map(|it| of(host, it)))).await,
        [(Some(1), Some(digest)), (Some(128 << 10), None), (None, None)]
    );
}

#[tokio::test]
async fn independent_requests_share_a_round_trip_and_a_pattern_answers_for_its_paths() {
    let place = Directory::with(&[("a.conf", "b.conf\n"), ("b.conf", "")]);
    let follow = |host: &Answers| {
        let date = host.run(Run::new("date"));
        host.text(&place.path(host.text(&place.path("a.conf"))?.unwrap().trim()))?;
        date.map(drop)
    };
    assert_eq!(place.round_trips(follow).await, 2);
    let with_guess = |host: &Answers| {
        host.guess(|| host.texts(&place.path("*.conf")));
        follow(host)
    };
    assert_eq!(place.round_trips(with_guess).await, 1);
    for expected in [2, 1] {
        assert_eq!(
            place.round_trips(|host| host.as_last_time("test", || follow(host))).await,
            expected
        );
    }
}

#[tokio::test]
async fn a_log_is_filtered_and_bounded_on_the_host() {
    let long = format!("E1 {}\n", "x".repeat(16 << 10)).repeat(300);
    let place = Directory::with(&[(
        "log",
        &format!("E0 first\n{long}I2 routine\nE3 &Container{{Env:secret}}\nE4 last"),
    )]);
    let lines = async |log| {
        place
            .read(|host| {
                Ok(host.run(Run::new("cat").with([place.path("log")]).log(log))?.lines.to_vec())
            })
            .await
    };
    let errors = lines(Log::matching("^E")).await;
    assert_eq!((errors.len(), errors[254].len(), &*errors[255]), (256, 4096, "E4 last"));
    assert_eq!(lines(Log { first: 1, ..Log::ALL }).await, ["E0 first"]);
}

#[tokio::test]
async fn a_guess_runs_no_command() {
    let place = Directory::with(&[]);
    let reader = |host: &Answers| {
        host.guess(|| host.run(Run::new("touch").with([place.path("ran")])));
        host.exists("/")
    };
    assert!(place.read(reader).await && !std::fs::exists(place.path("ran")).unwrap());
}

#[tokio::test]
async fn a_unit_is_found_under_an_alias() {
    let place = Directory::with(&[]);
    place
        .tool("systemctl", r"printf 'Id=real.service\nMainPID=1\n\nMainPID=2\nId=other.service\n'");
    let pids = place.read(|host| all(["alias", "other"].map(|it| Ok(host.unit(it)?.pid()))));
    assert_eq!(pids.await, [Some(1), Some(2)]);
}

#[tokio::test]
async fn a_command_that_times_out_fails_the_probe_only_if_it_is_required() {
    let place = Directory::with(&[]);
    // As `timeout` exits.
    place.tool("slow", "echo '*'; exit 124");
    let output = place
        .read(|host| host.run(Run::new("slow")).map(|it| (it.has_succeeded, it.lines.to_vec())));
    assert_eq!(output.await, (false, vec!["*".to_owned()]));
    let limits = ProbeLimits { host: Duration::from_secs(60), ..ProbeLimits::default() };
    let required = place.try_read(&limits, |host| host.run(Run::new("slow").required()).map(drop));
    assert_eq!(required.await, Err(LookError::Unanswered(vec!["slow".to_owned()])));
}

#[tokio::test]
async fn a_host_without_a_usable_stat_is_not_taken_for_one_without_files() {
    for code in ["exit 127", "echo '?|1|?\t/'"] {
        let place = Directory::with(&[]);
        place.tool("stat", code);
        let error =
            place.try_read(&ProbeLimits::patient(), |host| host.exists("/")).await.unwrap_err();
        assert!(error.to_string().contains("`stat`"), "{error}");
    }
}

#[tokio::test]
async fn a_late_command_is_not_run_again_and_hides_no_other_answer() {
    let place = Directory::with(&[("file", "text")]);
    place.tool("slow", r#"printf x >>"$0.starts"; exit 124"#);
    let (host, limits) = (LocalConnection::new(place.root()), ProbeLimits::patient());
    let mut collector = Collector::new(&host, None, &limits, place.root());
    let both =
        |host: &Answers| host.run(Run::new("slow").required()).and(host.text(&place.path("file")));
    for _ in 0..2 {
        assert_eq!(collector.read(both).await, Err(LookError::Unanswered(vec!["slow".to_owned()])));
    }
    std::fs::remove_file(place.path("file")).unwrap();
    assert_eq!(
        collector.read(|host| host.text(&place.path("file"))).await.unwrap().as_deref(),
        Some("text\n")
    );
    assert_eq!(std::fs::read_to_string(place.path("slow.starts")).unwrap(), "x");
}

/// Each command waits for the other one at a named pipe, and prints more than a pipe holds.
#[tokio::test]
async fn parallel_commands_run_at_once_and_their_outputs_stay_apart() {
    let place = Directory::with(&[]);
    assert!(
        std::process::Command::new("mkfifo").arg(place.path("pipe")).status().unwrap().success()
    );
    place.tool("writer", r#"echo >"${0%/*}/pipe"; yes a | head -n 99999"#);
    place.tool("reader", r#"read -r _ <"${0%/*}/pipe"; yes b | head -n 99999; exit 3"#);
    let outputs = place.read(|host| {
        let outputs = all([
            Run::new("writer").parallel(),
            Run::new("reader").parallel(),
            Run::new("echo c"),
        ]
        .map(|it| host.run(it)))?;
        Ok(outputs.iter().map(|it| (it.status, it.lines.concat())).collect::<Vec<_>>())
    });
    assert_eq!(
        outputs.await,
        [(Some(0), "a".repeat(99999)), (Some(3), "b".repeat(99999)), (Some(0), "c".to_owned())]
    );
}

#[tokio::test]
async fn a_folded_output_lacks_indentation_and_bulk() {
    let place = Directory::with(&[(
        "json",
        "Warning\n{\n  \"bulk\": [\n    {\n    }\n  ],\n  \"b\": [\n    1\n  ]\n}",
    )]);
    place.tool("client", r#"cat "${0%/*}/json"; exit 7"#);
    let output = place.read(|host| {
        host.run(Run::new("client").folded("bulk")).map(|it| (it.status, it.lines.join("\n")))
    });
    assert_eq!(output.await, (Some(7), "Warning\n{\"bulk\": [],\"b\": [1]\n}".to_owned()));
}

#[tokio::test]
async fn a_secret_reaches_a_command_and_its_digest_the_reader() {
    let place =
        Directory::with(&[("admin.conf", "  \"client-key-data\": \"a2V5Cg==\",\n  secret: abc\n")]);
    let path = place.path("admin.conf");
    let found = place.read(|host| {
        let digests = host.secret_digests("s/.*secret: //p", &path);
        let command =
            Run::new("cat /dev/fd/5 /dev/fd/6 -").with_identity("it's a CA", "$certificate", &path);
        Ok((host.run(command)?.lines.join("|"), digests?.concat()))
    });
    assert_eq!(
        found.await,
        ("it's a CA|$certificate|key".to_owned(), rrecover_state::kube::last_ran::digest("abc"))
    );
}

/// Returns the clock offset of a stand-in that prints this user ID and time.
async fn identified(user: &str, time: &str) -> Result<Option<i64>, LookError> {
    let said = FakeConnection::says(format!("== user\n|{user}\n== date#0\n|0\n|{time}\n== end\n"));
    let (host, limits) =
        (FakeConnection::new("node").on("with_paths", said), ProbeLimits::patient());
    let mut collector = Collector::new(&host, None, &limits, "").identifying();
    collector.read(|_| Ok(())).await.map(|()| collector.clock_offset_ms)
}

#[tokio::test]
async fn a_host_on_which_commands_do_not_run_as_root_is_not_read() {
    assert_eq!(identified("1000", "").await, Err(LookError::NotRoot("1000".to_owned())));
}

#[tokio::test]
async fn the_hosts_clock_is_compared_with_ours() {
    let now = || jiff::Timestamp::now().as_millisecond();
    // BusyBox does not know `%N`.
    for (time, theirs) in [("1000:+0000:500000000", 1_000_500), ("1000:+0000:%N", 1_000_000)] {
        let (before, offset) = (now(), identified("0", time).await.unwrap().unwrap());
        assert!((before..=now()).contains(&(theirs - offset)), "{time}");
    }
    assert_eq!(identified("0", "").await, Ok(None));
}

#[test]
fn an_answer_that_ends_too_early_or_has_a_foreign_line_is_no_answer() {
    use super::{FrameError, Sections};
    for text in ["", "== begin\n|1\n"] {
        assert_eq!(Sections::parse(text).unwrap_err(), FrameError::Short);
    }
    for text in ["Welcome\n== begin\n== end\n", "== begin\nWelcome\n== end\n"] {
        assert_eq!(Sections::parse(text).unwrap_err(), FrameError::Foreign("Welcome".to_owned()));
    }
}

#[tokio::test]
async fn a_batch_whose_shell_is_killed_has_no_answers() {
    let place = Directory::with(&[]);
    place.tool("killer", "kill -KILL $PPID");
    let reader = |host: &Answers| {
        let commands = [Run::new("killer").untimed(), Run::new("true").parallel()];
        all(commands.map(|it| host.run(it))).and(host.exists("/"))
    };
    let error = place.try_read(&ProbeLimits::patient(), reader).await.unwrap_err();
    assert!(matches!(error, LookError::Script { .. }), "{error}");
}
