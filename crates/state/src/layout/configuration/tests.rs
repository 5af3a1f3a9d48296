use super::super::{Facts, File, Layout, UnitFacts, files_needed};
use super::Configuration;
use crate::paths::EtcdPaths;

const UNIT: &str = "/etc/systemd/system/etcd.service";
const DROP_IN: &str = "/etc/systemd/system/etcd.service.d/10-cluster.conf";
const PLAIN: &str = "[Service]\nExecStart=/usr/local/bin/etcd\n";
const CLUSTER: &str = "ETCD_INITIAL_CLUSTER";
const TOKEN: &str = "ETCD_INITIAL_CLUSTER_TOKEN";

/// A host `node1.example` with these files. Those under `systemd` are its units and their drop-ins.
fn facts(files: &[(&str, &str)]) -> Facts {
    let mut facts = Facts { hostname: "node1.example".to_owned(), ..Facts::default() };
    for (path, text) in files {
        facts.files.insert((*path).to_owned(), File::new(text.as_bytes(), None));
        let name = path.split_once("systemd/system/").and_then(|it| it.1.split_once(".service"));
        if let Some((name, _)) = name {
            let unit = UnitFacts { files: Vec::new(), pid: Some(7) };
            facts.units.entry(name.to_owned()).or_insert(unit).files.push((*path).to_owned());
        }
    }
    facts
}

/// The configuration of a host with these files.
fn of(files: &[(&str, &str)]) -> Configuration {
    Configuration::find(&facts(files), &EtcdPaths::default())
}

/// The text of one of its files.
fn text<'a>(configuration: &'a Configuration, path: &str) -> &'a str {
    &configuration.facts().files[path].text
}

/// Checks that `path` sets the member's name and cluster, and that it is `expected` after the cluster has changed, a token
/// was added and discovery removed. No other file may change.
fn assert_edited(files: &[(&str, &str)], path: &str, expected: &str) {
    let mut configuration = of(files);
    assert_eq!(configuration.get("ETCD_NAME"), Some("node1"));
    assert_eq!(configuration.get(CLUSTER), Some("a=https://x:1"));
    assert!(configuration.source(CLUSTER).unwrap().starts_with(path));
    configuration.set(CLUSTER, "a=https://x:1,b=https://[::2]:1").unwrap();
    configuration.set(TOKEN, "new").unwrap();
    configuration.remove("ETCD_DISCOVERY").unwrap();
    for (other, before) in files {
        let expected = if *other == path { expected } else { before };
        let expected = expected.replace("NEW", "a=https://x:1,b=https://[::2]:1");
        assert_eq!(text(&configuration, other), expected);
    }
}

#[test]
fn later_environment_files_override_earlier_ones_and_the_unit() {
    let unit = "[Service]\nEnvironmentFile=/etc/a.env\nEnvironmentFile=-/etc/none\nEnvironmentFile=/etc/%p.d/*.env\n\
                Environment=ETCD_NAME=unit\nExecStart=/usr/local/bin/etcd\n";
    let first = "ETCD_NAME='node1'\r\nETCD_INITIAL_CLUSTER=old\r\n";
    let last = "# members\r\nETCD_INITIAL_CLUSTER = \"a=https:\\\r\n//x:1\"\r\nETCD_DISCOVERY=https://d\r\nX=1";
    assert_edited(
        &[(UNIT, unit), ("/etc/a.env", first), ("/etc/etcd.d/b.env", last)],
        "/etc/etcd.d/b.env",
        "# members\r\nETCD_INITIAL_CLUSTER = NEW\r\nX=1\r\nETCD_INITIAL_CLUSTER_TOKEN=new\r\n",
    );
}

#[test]
fn a_drop_in_is_edited_in_place_and_never_becomes_a_reset() {
    let unit = "[Service]\nEnvironment=ETCD_WAL_DIR=/old\nExecStart=/usr/local/bin/etcd\n";
    let drop_in = "[Service]\nEnvironment=\nEnvironment=\"ETCD_NAME=%l\" \\\n# why\n  ETCD_INITIAL_CLUSTER=\"a=https://x:1\"\n\
                   Environment=ETCD_DISCOVERY=https://d\n#Environment=ETCD_NAME=old\n";
    let files = [(UNIT, unit), (DROP_IN, drop_in)];
    assert_eq!(of(&files).get("ETCD_WAL_DIR"), None);
    assert_edited(
        &files,
        DROP_IN,
        "[Service]\nEnvironment=\nEnvironment=ETCD_INITIAL_CLUSTER_TOKEN=new\n\
         Environment=\"ETCD_NAME=%l\" \\\n# why\n  ETCD_INITIAL_CLUSTER=\"NEW\"\n#Environment=ETCD_NAME=old\n",
    );
}

#[test]
fn flags_of_the_last_exec_start_are_edited_in_place() {
    let unit = "[Service]\nExecStart=/usr/local/bin/etcd --name old\n";
    let drop_in = "[Service]\nExecStart=\nExecStart=/usr/bin/nice -n5 /opt/etcd/bin/etcd \\\n  --client-cert-auth \\\n  \
                   -name node1 \\\n#  --name=old \\\n  --initial-cluster a=https://x:1 \"--discovery=https://d\"\n";
    let files = [(UNIT, unit), (DROP_IN, drop_in)];
    let expected = drop_in
        .replace(
            "--initial-cluster a=https://x:1",
            "--initial-cluster-token=new --initial-cluster NEW",
        )
        .replace("\"--discovery=https://d\"", "");
    assert_edited(&files, DROP_IN, &expected);
    let configuration = of(&files);
    assert_eq!(configuration.get("ETCD_CLIENT_CERT_AUTH"), Some("true"));
    assert_eq!(configuration.data_dir().unwrap(), "/node1.etcd", "etcd's default");
    assert!(files_needed(&configuration).contains(&"/opt/etcd/bin/etcdctl".to_owned()));
}

#[test]
fn a_flag_whose_value_is_a_variable_is_changed_in_that_variable() {
    let unit = "[Service]\nEnvironmentFile=/etc/etcd/etcd.conf\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) \
                /usr/bin/etcd --name=\\\"${NAME}\\\" --initial-cluster=\\\"${MEMBERS}\\\"\"\n";
    assert_edited(
        &[(UNIT, unit), ("/etc/etcd/etcd.conf", "NAME=node1\nMEMBERS=a=https://x:1\n")],
        "/etc/etcd/etcd.conf",
        "NAME=node1\nMEMBERS=NEW\nETCD_INITIAL_CLUSTER_TOKEN=new\n",
    );
}

#[test]
fn debians_unit_stays_as_it_was_packaged() {
    let unit = "[Service]\nEnvironment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%l\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/default\n\
                EnvironmentFile=-/etc/default/%p\nUser=etcd\nExecStart=/usr/bin/etcd $DAEMON_ARGS\n";
    let packaged = ("/lib/systemd/system/etcd.service", unit);
    assert!(!of(&[packaged, ("/etc/default/etcd", "# ETCD_NAME=\n")]).is_member());
    let files =
        [packaged, ("/etc/default/etcd", "DAEMON_ARGS=\"--initial-cluster a=https://x:1\"\n")];
    let expected = "DAEMON_ARGS=\"--initial-cluster-token=new --initial-cluster NEW\"\n";
    assert_edited(&files, "/etc/default/etcd", expected);
    let mut configuration = of(&files);
    configuration.set("ETCD_NAME", "other").unwrap();
    assert_eq!(text(&configuration, files[1].0), format!("{}ETCD_NAME=other\n", files[1].1));

    let mut configuration = of(&[packaged, ("/etc/default/etcd", "ETCD_INITIAL_CLUSTER=a=b\n")]);
    configuration.set("ETCD_NAME", "other").unwrap();
    assert_eq!(text(&configuration, packaged.0), unit);
    assert_eq!(configuration.source("ETCD_NAME").unwrap(), "/etc/default/etcd:2");
    let layout = Layout::of(&configuration, &EtcdPaths::default());
    assert_eq!(
        (layout.user.as_deref(), &*layout.data_dir),
        (Some("etcd"), "/var/lib/etcd/default")
    );
}

#[test]
fn a_wrapper_script_is_followed_to_its_flags_and_variables() {
    let unit = "[Service]\nExecStart=/usr/local/sbin/start-etcd --wal-dir /log\n";
    let script = "#!/bin/bash\n. /etc/etcd/vars\ncd /var/lib/etcd\nARGS=(\n  --name \"$(hostname -s)\"\n)\n\
                  exec \"$BIN/etcd\" \"${ARGS[@]}\" \\\n  --initial-cluster='a=https://x:1' \"$@\" # --name x\n";
    let files =
        [(UNIT, unit), ("/usr/local/sbin/start-etcd", script), ("/etc/etcd/vars", "BIN=/opt/e\n")];
    let expected = script.replace(
        "--initial-cluster='a=https://x:1'",
        "--initial-cluster-token=new --initial-cluster='NEW'",
    );
    assert_edited(&files, "/usr/local/sbin/start-etcd", &expected);
    assert_eq!(of(&files).binary(), Some("/opt/e/etcd"));
    assert_eq!(of(&files).get("ETCD_WAL_DIR"), Some("/log"));
}

#[test]
fn a_value_that_only_a_shell_knows_comes_from_the_process() {
    let unit = "[Service]\nExecStart=/bin/sh -c 'exec etcd --initial-cluster $(members) --data-dir \"/my data\"'\n";
    let stopped = of(&[(UNIT, unit)]);
    assert!(stopped.is_member());
    assert_eq!((stopped.get(CLUSTER), stopped.data_dir()), (None, None));
    let running = of(&[
        (UNIT, unit),
        ("/proc/7/cmdline", "etcd\0--initial-cluster\0a=b\0--data-dir\0/my data\0"),
    ]);
    assert_eq!(
        (running.get(CLUSTER), running.get("ETCD_DATA_DIR")),
        (Some("a=b"), Some("/my data"))
    );
}

#[test]
fn a_configuration_file_overrides_everything_else() {
    let unit = "[Service]\nEnvironment=ETCD_NAME=ignored ETCD_WAL_DIR=/ignored\n\
                ExecStart=/usr/local/bin/etcd --config-file /etc/etcd/etcd.yml\n";
    let yaml = "\u{feff}name: 'node1'\nwal-dir:\ndiscovery: https://d\ninitial-cluster: >-\n  a=https://x:1\n# TLS\n\
                peer-transport-security:\n  cert-file: /pki/peer.crt # mine\n  allowed-cn: [a, b]\n";
    let files = [(UNIT, unit), ("/etc/etcd/etcd.yml", yaml)];
    let expected = yaml.replace(
        "discovery: https://d\ninitial-cluster: >-\n  a=https://x:1",
        "initial-cluster-token: \"new\"\ninitial-cluster: \"NEW\"",
    );
    assert_edited(&files, "/etc/etcd/etcd.yml", &expected);
    let mut configuration = of(&files);
    assert_eq!(configuration.get("ETCD_WAL_DIR"), None);
    assert_eq!(configuration.get("ETCD_PEER_CERT_ALLOWED_CN"), Some("a,b"));
    configuration.set("ETCD_PEER_CERT_FILE", "/pki/new.crt").unwrap();
    configuration.set("ETCD_WAL_DIR", "/log").unwrap();
    configuration.set("ETCD_QUOTA_BACKEND_BYTES", "8").unwrap();
    for line in [
        "  cert-file: \"/pki/new.crt\" # mine\n",
        "wal-dir: \"/log\"\n",
        "\nquota-backend-bytes: 8\n",
    ] {
        assert!(text(&configuration, "/etc/etcd/etcd.yml").contains(line), "{line}");
    }

    let json = "{\n  \"name\": \"node1\",\n  \"initial-cluster\": \"a=https://x:1\"\n}\n";
    let expected = "{\n  \"name\": \"node1\",\n  \"initial-cluster-token\": \"new\",\n  \"initial-cluster\": \"NEW\"\n}\n";
    assert_edited(&[(UNIT, unit), ("/etc/etcd/etcd.yml", json)], "/etc/etcd/etcd.yml", expected);
}

#[test]
fn the_options_of_a_container_are_not_etcds() {
    let script = "#!/bin/bash\n/usr/bin/docker run --env-file=/etc/e.env -v /var/lib/etcd:/data --name=container \\\n  \
                  etcd:v3.5 /usr/local/bin/etcd \"$@\"\n";
    let variables = "ETCD_NAME=node1\nETCD_DATA_DIR=/data\nETCD_INITIAL_CLUSTER=a=b\n";
    let configuration =
        of(&[(UNIT, PLAIN), ("/usr/local/bin/etcd", script), ("/etc/e.env", variables)]);
    assert_eq!(configuration.get("ETCD_NAME"), Some("node1"));
    let layout = Layout::of(&configuration, &EtcdPaths::default());
    assert_eq!((layout.in_container, &*layout.data_dir), (true, "/var/lib/etcd"));
}

#[test]
fn a_unit_of_another_name_is_taken_unless_it_is_a_proxy_or_on_another_port() {
    let unit = |port: u16| {
        format!("[Service]\nExecStart=/usr/bin/etcd --advertise-client-urls https://x:{port}\n")
    };
    let (member, other) = (unit(2379), unit(6666));
    let proxy = (
        UNIT,
        "[Service]\nExecStart=/usr/bin/etcd grpc-proxy start --advertise-client-urls x:2379\n",
    );
    let calico = ("/etc/systemd/system/calico.service", &*other);
    assert_eq!(
        of(&[proxy, calico, ("/etc/systemd/system/store.service", &member)]).unit(),
        Some("store")
    );
    assert!(!of(&[proxy, calico]).is_member());
}

#[test]
fn an_environment_file_with_a_name_of_its_own_counts_alone() {
    let unit = "[Service]\nEnvironment=ETCD_INITIAL_CLUSTER=main\nExecStart=/usr/bin/etcd\n";
    let facts = facts(&[(UNIT, unit), ("/etc/etcd-events.env", "ETCD_INITIAL_CLUSTER=events\n")]);
    let declared =
        EtcdPaths { env_file: "/etc/etcd-events.env".to_owned(), ..EtcdPaths::default() };
    assert_eq!(Configuration::find(&facts, &declared).get(CLUSTER), Some("events"));
}

#[test]
fn the_layout_names_both_where_the_inventory_disagrees_and_has_no_password() {
    let variables = "ETCD_INITIAL_CLUSTER=a=b\nETCD_DATA_DIR=/data/etcd/\nETCD_DISCOVERY_USER=u:hunter2\nETCD_ROOT_PASSWORD=hunter2\n";
    let configuration = of(&[("/etc/etcd.env", variables)]);
    let mut layout = Layout::of(&configuration, &EtcdPaths::default());
    layout.compare(|name| (name == "etcd_data_dir").then(|| "/srv/etcd".to_owned()));
    assert_eq!(
        layout.disagreements,
        [
            "the inventory has `etcd_data_dir: /srv/etcd`, but rrecover uses `/data/etcd` (/etc/etcd.env:2), like etcd"
        ]
    );
    assert!(!format!("{layout:?}").contains("hunter2"));
}

#[test]
fn a_value_that_would_need_quotes_in_a_command_is_refused() {
    let mut configuration =
        of(&[(UNIT, "[Service]\nExecStart=/usr/bin/etcd --initial-cluster a=b\n")]);
    assert!(configuration.set(CLUSTER, "a; reboot").unwrap_err().contains(UNIT));
    assert!(!text(&configuration, UNIT).contains("reboot"));
}

#[test]
fn a_setting_is_not_removed_together_with_others() {
    let unit = "[Service]\nExecStart=/usr/bin/etcd --config-file /c.json\n";
    let mut configuration =
        of(&[(UNIT, unit), ("/c.json", r#"{"discovery": "https://d", "name": "a"}"#)]);
    assert!(configuration.remove("ETCD_DISCOVERY").unwrap_err().contains("/c.json"));
}

#[test]
fn the_default_of_red_hats_package_is_not_a_member() {
    assert!(
        !of(&[("/etc/etcd.env", "ETCD_ADVERTISE_CLIENT_URLS=\"http://localhost:2379\"\n")])
            .is_member()
    );
}

#[test]
fn a_file_in_latin_1_keeps_its_bytes() {
    let mut file = File::new(b"# \xe9\n# \xe8\nA=1 # caf\xe9 \xc3\xa9\n", None);
    file.text = file.text.replace("A=1", "A=2");
    assert_eq!(file.bytes(), b"# \xe9\n# \xe8\nA=2 # caf\xe9 \xc3\xa9\n");
}

/// Seeded: whatever a host has in its files, reading and editing end without a panic.
#[test]
fn damaged_files_cause_no_panic() {
    let unit = "[Service]\nEnvironment=\"A=--name é\" B='x'\nEnvironmentFile=/e\nExecStart=/s $A ${B} --config-file=/y\n";
    let script = "#!/bin/sh\nexport C=(--x \"$C\")\netcd $C --initial-cluster=\"$D\" --discovery \\\n x \"$@\"\n";
    let whole = [
        (UNIT, unit),
        ("/s", script),
        ("/e", "D=\"é\"\n"),
        ("/y", "é: x\ninitial-cluster: 'a'\ndiscovery: x"),
    ];
    let mut random = fastrand::Rng::with_seed(34);
    for _ in 0..1000 {
        let damaged = whole.map(|(path, text)| {
            let mut characters: Vec<char> = text.chars().collect();
            for _ in 0..random.usize(..3) {
                let at = random.usize(..characters.len());
                characters[at] =
                    random.choice("\"'\\\n\r =$(){}#:-é".chars().collect::<Vec<_>>()).unwrap();
            }
            (path, characters.into_iter().collect::<String>())
        });
        let mut configuration = of(&damaged.each_ref().map(|(path, text)| (*path, text.as_str())));
        Layout::of(&configuration, &EtcdPaths::default());
        if configuration.remove("ETCD_DISCOVERY").is_ok()
            && configuration.set(CLUSTER, "a=b").is_ok()
        {
            assert_eq!(configuration.get(CLUSTER), Some("a=b"));
        }
    }
}

#[test]
fn the_command_of_a_unit_is_joined_as_systemd_does() {
    let unit = "ExecStart=/old\nExecStart=\nExecStart=/bin/k3s \\\n  server \\\n# --off \\\n\t'--label=a b' \\\n\nUser=a\n";
    let command = super::start_command(unit).unwrap();
    assert_eq!(
        Vec::from_iter(command.split_whitespace()),
        ["/bin/k3s", "server", "'--label=a", "b'"]
    );
    assert_eq!(super::start_command("ExecStartPre=/a\n"), None);
}
