//! Tests the collector on this machine.

use super::{Answers, Asked, Collector, Log, Run, all};
use crate::{LookError, ProbeLimits};
use rrecover_ssh::{Connection, LocalConnection};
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
