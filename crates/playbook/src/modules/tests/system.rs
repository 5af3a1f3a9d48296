//! Tests system modules against stubs of tools that no test host has.

use super::Bench;
use serde_json::json;

/// Package managers for which `old` and `new` are installed, and only `old` has an update.
const PACKAGE_MANAGERS: &[(&str, &str)] = &[
    ("rpm", "case $* in '-q --whatprovides old' | '-q new') ;; *) exit 1 ;; esac"),
    (
        "dnf",
        "case $* in *'check-update old') exit 100 ;; *broken) exit 1 ;; -y*) echo done ;; esac",
    ),
    ("zypper", "case $* in *'--dry-run new') echo 'Nothing to do.' ;; esac"),
    (
        "apk",
        "case $* in 'info -e missing') exit 1 ;; *'--simulate old') echo '(1/1) Upgrading old' ;; \
         *--simulate*) echo 'OK: 9 MiB' ;; esac",
    ),
];

async fn with_package_managers() -> Bench {
    let mut bench = Bench::new();
    for (program, script) in PACKAGE_MANAGERS {
        bench.stub(program, script).await;
    }
    bench
}

#[tokio::test]
async fn package_changes_only_the_packages_that_need_it() {
    let mut bench = with_package_managers().await;
    for (manager, state, expected) in [
        ("dnf", "present", &["dnf -y install missing"][..]),
        ("dnf", "latest", &["dnf -y install old missing"]),
        ("dnf", "absent", &["dnf -y remove old new"]),
        ("zypper", "present", &["zypper -n install missing"]),
        ("zypper", "latest", &["zypper -n install old missing", "zypper -n update old missing"]),
        ("zypper", "absent", &["zypper -n remove old new"]),
        ("apk", "present", &["apk add missing"]),
        ("apk", "latest", &["apk add -u old missing"]),
        ("apk", "absent", &["apk del old new"]),
    ] {
        let task = json!({"name": "old,new,missing", "state": state, "use": manager});
        bench.context.check = true;
        assert!(bench.run("package", task.clone()).await.unwrap().changed, "{task}");
        let queries = bench.calls();
        bench.context.check = false;
        assert!(bench.run("package", task.clone()).await.unwrap().changed, "{task}");
        assert_eq!(bench.calls()[queries.len()..], *expected, "{task}");
        let task = json!({"name": "new", "state": "latest", "use": manager});
        assert!(!bench.run("package", task).await.unwrap().changed, "{manager}");
        assert_eq!(bench.round_trips(), 1);
        bench.calls();
    }
}

#[tokio::test]
async fn package_refreshes_first_and_reports_the_managers_result() {
    let mut bench = with_package_managers().await;
    let task = json!({"name": "missing", "use": "dnf", "update_cache": true});
    assert_eq!(bench.run("package", task.clone()).await.unwrap().stdout, "done\n");
    assert_eq!(bench.calls()[0], "dnf -q makecache");
    assert!(bench.run("package", json!({"name": "broken", "use": "dnf"})).await.is_err());
    bench.calls();
    bench.context.check = true;
    bench.run("package", task).await.unwrap();
    assert!(bench.calls().iter().all(|call| call.starts_with("rpm ")));
}

#[tokio::test]
async fn hostname_sets_both_names_through_systemd() {
    let mut bench = Bench::new();
    let name = bench.host("name");
    std::fs::write(&name, "old\n").unwrap();
    bench.stub("uname", &format!("cat {name}")).await;
    bench.stub("hostname", "exit 1").await;
    let script = format!("case $1 in --static) cat {name} ;; --transient) echo $3 >{name} ;; esac");
    bench.stub("hostnamectl", &script).await;
    let task = json!({"name": "a.example.org", "use": "systemd"});
    let outcome = bench.run("hostname", task.clone()).await.unwrap();
    assert_eq!(outcome.diff, "-hostname = old\n+hostname = a.example.org\n");
    let persistent = "hostnamectl --pretty --static set-hostname a.example.org".to_owned();
    assert!(outcome.changed && bench.calls().contains(&persistent));
    let again = bench.run("hostname", task.clone()).await.unwrap();
    assert!(!again.changed);
    assert_eq!(again.values["ansible_facts"]["ansible_domain"], "example.org");
    bench.stub("hostnamectl", "echo 'no bus' >&2; exit 1").await;
    let error = bench.run("hostname", task).await.unwrap_err().to_string();
    assert!(error.contains("no bus"), "{error}");
}

#[tokio::test]
async fn service_facts_prefers_openrc_to_init_scripts() {
    let mut bench = Bench::new();
    bench.stub("systemctl", "").await;
    bench.stub("service", "echo ' [ + ]  cron'").await;
    let services = async |bench: &Bench| {
        let outcome = bench.run("service_facts", json!({})).await.unwrap();
        outcome.values["ansible_facts"]["services"].clone()
    };
    let cron = json!({"name": "cron", "state": "running", "source": "sysv"});
    assert_eq!(services(&bench).await, json!({"cron": cron}));
    bench.stub("rc-status", "echo ' sshd  [ started ]' >&2").await;
    bench.stub("rc-update", "echo ' sshd | default'").await;
    let sshd =
        json!({"name": "sshd", "runlevels": ["default"], "state": "started", "source": "openrc"});
    assert_eq!(services(&bench).await, json!({"sshd": sshd}));
    bench.stub("initctl", "echo 'ssh start/running, process 12'").await;
    let ssh = json!({"name": "ssh", "state": "running", "goal": "start", "source": "upstart"});
    assert_eq!(services(&bench).await, json!({"ssh": ssh}));
}

#[tokio::test]
async fn a_file_that_cannot_be_read_does_not_count_as_empty() {
    let mut bench = Bench::new();
    bench.stub("sysctl", "echo 1").await;
    bench.context.check = true;
    let directory = bench.host("directory");
    std::fs::create_dir(&directory).unwrap();
    for (module, task) in [
        ("sysctl", json!({"name": "a.b", "value": 1, "sysctl_file": directory})),
        ("mount", json!({"path": bench.host("a"), "state": "absent", "fstab": directory})),
    ] {
        let error = bench.run(module, task).await.unwrap_err().to_string();
        assert!(error.contains("Is a directory"), "{error}");
    }
}

#[tokio::test]
async fn modprobe_leaves_a_module_of_the_kernel_itself_alone() {
    let mut bench = Bench::new();
    bench.stub("modprobe", "").await;
    bench.stub("cat", "case $1 in */modules.builtin) echo kernel/net/built-in.ko ;; esac").await;
    for (name, changed) in [("built-in", false), ("in", true)] {
        let outcome = bench.run("modprobe", json!({"name": name})).await.unwrap();
        assert_eq!(outcome.changed, changed, "{name}");
    }
}
