use super::*;
use rrecover_base::error::Problems;
use rrecover_testing::write_script;
use std::path::Path;

fn write(directory: &Path, name: &str, text: &str) -> String {
    let path = directory.join(name);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(&path, text).unwrap();
    path.display().to_string()
}

fn load(source: &str) -> Result<Inventory, rrecover_base::error::Problems> {
    Inventory::load(&Sources { inventory: vec![source.to_owned()], ..Sources::default() })
}

/// `line:column message` of every problem with `text` in a file of this name.
fn problems(name: &str, text: &str) -> Vec<String> {
    let directory = tempfile::tempdir().unwrap();
    let found = load(&write(directory.path(), name, text)).unwrap_err().0;
    for problem in &found {
        assert!(problem.hint.is_some(), "no hint: {problem}");
        assert!(problem.location.as_ref().unwrap().file.ends_with(name), "{problem}");
    }
    let place = |at: &rrecover_base::error::Location| format!("{}:{}", at.line, at.column);
    found.iter().map(|p| format!("{} {}", place(p.location.as_ref().unwrap()), p.message)).collect()
}

#[test]
fn all_mistakes_of_an_ini_file_are_reported_at_once() {
    let text = "[a]\nn1 x\nn2 y='z\n[b c]\n[a:kids]\nsomething\n[d:children]\nb\n  n[1:\n[e:vars]\nnothing\n";
    assert_eq!(
        problems("hosts.ini", text),
        [
            "2:4 `x` is not `key=value`",
            "3:6 a quote is not closed",
            "4:1 `[b c]` is not a valid section header",
            "5:1 unknown kind of section `kids`",
            "6:1 `something` is not `key=value`",
            "9:3 `n[1:` is not a valid group name",
            "11:1 `nothing` is not `key=value`",
        ]
        .into_iter()
        .chain([
            "8:1 `[d:children]` refers to the group `b`, which does not exist",
            "10:1 `[e:vars]` refers to the group `e`, which does not exist",
        ])
        .map(str::to_owned)
        .collect::<Vec<_>>()
    );
}

#[test]
fn what_a_web_page_put_around_an_inventory_is_no_host() {
    let markdown = "1:1 this line is Markdown, not a host";
    assert_eq!(problems("hosts.ini", "```ini\nnode1\n```\n")[0], markdown);
    assert_eq!(problems("hosts", "```\n[db]\nnode1\n```\n")[0], markdown);
}

#[test]
fn hosts_without_colons_are_not_one_host() {
    assert_eq!(
        problems("hosts.yml", "db:\n  hosts:\n    node1\n    node2\n"),
        ["3:5 `hosts` of the group `db` must be a mapping, not a string"]
    );
}

#[test]
fn all_mistakes_of_a_yaml_file_are_reported_at_once() {
    let text = "all:\n  hosts:\n    12:\n    a: [1]\n    b:\n      k: !vault |\n        $ANSIBLE_VAULT;1.1\n      l: !odd x\n  host: {}\n  children:\n    - c\nx: 5\n";
    let found = problems("hosts.yml", text);
    let places: Vec<&str> = found.iter().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(places, ["3:5", "4:8", "8:10", "9:3", "11:5", "12:4"], "{found:#?}");
}

#[test]
fn circles_of_groups_are_refused_where_they_close() {
    let found =
        problems("hosts.ini", "[a:children]\nb\n[b:children]\nc\n[c:children]\na\nall\nc\n");
    assert_eq!(found.len(), 3, "{found:#?}");
    assert!(found[0].starts_with("6:1 "));
}

#[test]
fn encrypted_and_undecodable_files_are_refused() {
    assert!(
        problems("hosts", "$ANSIBLE_VAULT;1.1;AES256\n313233\n")[0]
            .starts_with("1:1 the content is encrypted")
    );
    assert!(problems("hosts.toml", "[a]\n")[0].contains("TOML"));
    let directory = tempfile::tempdir().unwrap();
    let latin = directory.path().join("latin");
    std::fs::write(&latin, b"[a]\nn1 x=\xe4\n").unwrap();
    let problem = &load(&latin.display().to_string()).unwrap_err().0[0];
    assert_eq!(problem.location.as_ref().map(|at| (at.line, at.column)), Some((2, 6)));
}

#[test]
fn what_is_wrong_with_a_script_is_said() {
    let directory = tempfile::tempdir().unwrap();
    let script = directory.path().join("script").display().to_string();
    for (body, expected) in [
        ("echo oh >&2; exit 4", "--list` ended with exit status: 4: oh"),
        ("echo hello", "--list` is not JSON"),
        ("echo '[]'", "--list` is not a JSON object"),
        ("echo '{\"g\": {\"hosts\": \"n1\"}}'", "`g.hosts` is not a list of names"),
        ("echo '{\"g\": {\"hosts\": [1]}}'", "`g.hosts` is not a list of names"),
        ("echo '{\"g\": {\"vars\": []}}'", "`g.vars` is not an object"),
        ("echo '{\"g\": {\"children\": [\"g\"]}}'", "`g` cannot be its own child"),
        ("echo '{\"_meta\": {}}'", "`_meta` has no object `hostvars`"),
        (
            "echo '{\"_meta\": {\"hostvars\": {\"a\": 1}}, \"g\": [\"a\"]}'",
            "`_meta.hostvars.a` is not an object",
        ),
        (
            "echo '{\"_meta\": {\"hostvars\": {}, \"profile\": \"x\"}}'",
            "`_meta.profile` is `\"x\"`",
        ),
        ("[ $1 = --list ] && echo '{\"g\": [\"a\"]}'", "--host a` ended with exit status: 1"),
    ] {
        write_script(&script, &format!("#!/bin/sh\n{body}\n"));
        let found = load(&script).unwrap_err().to_string();
        assert!(found.contains(expected), "{body}: {found}");
    }
}

#[test]
fn a_missing_inventory_is_an_error_and_a_list_needs_a_comma() {
    let problem = load("no-such-host").unwrap_err().0.remove(0);
    assert!(problem.hint.unwrap().contains("`-i no-such-host,`"));
    assert_eq!(load("no-such-host,").unwrap().hosts().collect::<Vec<_>>(), ["no-such-host"]);
}

#[test]
fn a_mistyped_path_is_no_host() {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path(), "inventory/my-cluster/hosts.ini", "n1\n");
    let hint = |path: &str| {
        let path = directory.path().join(path).display().to_string();
        let problem = load(&path).unwrap_err().0.remove(0);
        problem.hint.unwrap().replace(&directory.path().display().to_string(), "")
    };
    assert_eq!(hint("inventory/mycluster"), "did you mean `/inventory/my-cluster`?");
    assert_eq!(hint("inventory/other"), "`ls /inventory` lists the existing files");
    assert_eq!(hint("inventroy/my-cluster"), "there is no directory `/inventroy`");
}

#[test]
fn an_inventory_that_is_empty_says_what_was_skipped() {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path(), "hosts.ini.txt", "n1\n");
    write(directory.path(), "group_vars/all.yml", "a: 1\n");
    let source = directory.path().display().to_string();
    let skipped = load(&source).unwrap().skipped();
    assert_eq!(skipped.len(), 1, "{skipped:?}");
    assert!(
        skipped[0].contains("hosts.ini.txt` was skipped") && skipped[0].contains("end in `.txt`")
    );
    write(directory.path(), "hosts.ini", "n1\n");
    assert_eq!(load(&source).unwrap().skipped(), Vec::<String>::new());
}

#[test]
fn a_key_or_a_kubeconfig_beside_the_hosts_is_passed_over() {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path(), "hosts.ini", "n1\n");
    write(directory.path(), "key", "-----BEGIN OPENSSH PRIVATE KEY-----\nc2VjcmV0\n");
    let kubeconfig = "apiVersion: v1\nclusters: []\nkind: Config\n";
    write(directory.path(), "artifacts/admin.conf", kubeconfig);
    write(directory.path(), "artifacts/admin.yml", kubeconfig);
    let source = directory.path().display().to_string();
    assert_eq!(load(&source).unwrap().hosts().collect::<Vec<_>>(), ["n1"]);
    let named = load(&format!("{source}/artifacts/admin.conf")).unwrap_err().to_string();
    assert!(named.contains("admin.conf:1:1: this file is a Kubernetes object"), "{named}");
    let named = load(&format!("{source}/key")).unwrap_err().to_string();
    assert!(named.contains("this file is a key") && !named.contains("c2V"), "{named}");
}

#[test]
fn variables_of_an_inventory_inside_the_given_one_are_told() {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path(), "inventory/hosts.ini", "n1\n");
    write(directory.path(), "inventory/group_vars/all.yml", "a: 1\n");
    let told = |source: &Path| load(&source.display().to_string()).unwrap().variables_not_read();
    let inner = directory.path().join("inventory");
    assert_eq!(told(&inner), Vec::<String>::new());
    let above = told(directory.path());
    assert_eq!(above.len(), 1, "{above:?}");
    assert!(above[0].ends_with(&format!("to read them: `-i {}`", inner.display())), "{above:?}");
    let refused =
        |source: &Path| load(&source.display().to_string()).unwrap().without_its_variables();
    assert!(refused(&inner).is_none());
    let hint = refused(directory.path()).unwrap().hint.unwrap();
    assert_eq!(hint, format!("did you mean `-i {}`?", inner.display()));
    // Whatever else lies there: the right directory is all that is said.
    write(directory.path(), "known_hosts", "10.0.0.1 ssh-ed25519 AAAA\n");
    let told = load(&directory.path().display().to_string()).unwrap_err();
    assert_eq!(told.0.len(), 1, "{told}");
    assert!(told.to_string().contains("did you mean"), "{told}");
    std::fs::remove_file(directory.path().join("known_hosts")).unwrap();
    // Who has variables above as well means both.
    write(directory.path(), "group_vars/all.yml", "b: 1\n");
    assert!(refused(directory.path()).is_none());
}

#[test]
fn files_of_variables_that_cannot_be_read_stop_only_who_needs_them() {
    let directory = tempfile::tempdir().unwrap();
    let hosts = write(directory.path(), "hosts", "[db]\nn1\n[monitoring]\ngrafana\n[web]\nw1\n");
    write(directory.path(), "group_vars/monitoring.yml", "$ANSIBLE_VAULT;1.1;AES256\n3132\n");
    write(directory.path(), "host_vars/w1.yml", "a: [\n");
    let inventory = load(&hosts).unwrap();
    assert_eq!(inventory.unread("n1"), Problems::default());
    let problem = inventory.unread("grafana").0.remove(0);
    assert!(problem.location.unwrap().file.ends_with("group_vars/monitoring.yml"));
    assert!(problem.hint.unwrap().contains("--ask-vault-pass"));
    assert_eq!(inventory.unread_of(["n1", "w1", "grafana", "grafana"]).0.len(), 2);
}

/// What nobody sees must not make another host or group.
#[test]
fn files_are_read_as_their_editors_mean_them() {
    let text = "# production\n[db]\nnode1 ip=10.0.0.1\nnode2\n";
    let directory = tempfile::tempdir().unwrap();
    let utf16: Vec<u8> =
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [
        format!("\u{feff}{text}").into_bytes(),
        text.replace("# production\n", "\u{feff}").into_bytes(),
        text.replace('\n', "\r").into_bytes(),
        text.replace(' ', "\u{a0}").into_bytes(),
        utf16,
    ] {
        let path = directory.path().join("hosts.ini");
        std::fs::write(&path, &bytes).unwrap();
        let inventory = load(&path.display().to_string()).unwrap();
        assert_eq!(inventory.group_hosts("db"), ["node1", "node2"], "{bytes:?}");
        assert_eq!(inventory.hosts().count(), 2, "{bytes:?}");
        assert_eq!(inventory.variables("node1")["ip"].value, "10.0.0.1", "{bytes:?}");
    }
    let hidden = "[db]\nnode\u{200b}1\n[data\u{200b}_node]\n";
    assert_eq!(
        problems("hosts.ini", hidden),
        [
            "2:1 character 5 of the name `node1` is invisible (U+200B)",
            "3:1 character 5 of the name `data_node` is invisible (U+200B)"
        ]
    );
}

#[test]
fn unknown_names_in_a_limit_are_refused_with_what_was_perhaps_meant() {
    let inventory = load("node1,node2,").unwrap();
    let problem = inventory.select("all:!nod1").unwrap_err();
    assert_eq!(problem.hint.unwrap(), "did you mean `node1`?");
    assert_eq!(inventory.matching("nowhere").unwrap(), Vec::<String>::new());
    assert!(inventory.select("all[2]").is_err());
    assert!(inventory.select("").is_err());
    assert!(inventory.select("~(").is_err());
}

#[test]
fn variables_know_where_they_were_written() {
    let directory = tempfile::tempdir().unwrap();
    let hosts = write(directory.path(), "hosts.ini", "[db]\nn1  ip=10.0.0.1\n");
    write(directory.path(), "group_vars/db.yml", "# c\ndb_retries: 10\n");
    let inventory = load(&hosts).unwrap();
    let variables = inventory.variables("n1");
    let place = |name: &str| {
        let at = variables[name].location.clone().unwrap();
        (at.line, at.column)
    };
    assert_eq!((place("ip"), place("db_retries")), ((2, 5), (2, 1)));
    assert_eq!(inventory.sources().len(), 2);
    assert_eq!(variables["inventory_hostname"].value, "n1");
}

#[test]
fn unsafe_text_stays_marked() {
    let directory = tempfile::tempdir().unwrap();
    let hosts =
        write(directory.path(), "hosts.yml", "all:\n  hosts:\n    a: {k: !unsafe '{{ x }}'}\n");
    let inventory = load(&hosts).unwrap();
    assert_eq!(inventory.variables("a")["k"].value[UNSAFE_KEY], "{{ x }}");
}

#[test]
fn a_long_name_is_a_key_that_can_be_read_again() {
    let long = "h".repeat(1100);
    let read = |file: &str, text: &str| {
        let sources = Sources { inventory: vec![file.to_owned()], ..Sources::default() };
        Inventory::load_with(&sources, [(file.into(), text.to_owned())].into()).unwrap()
    };
    let inventory = read("/nonexistent/hosts.ini", &format!("{long} a=1 b=\"[1, [2]]\"\n"));
    let printed = to_yaml(&inventory.list_nested(None));
    let again = read("/nonexistent/hosts.yml", &printed);
    assert_eq!(again.host(&long), inventory.host(&long), "{printed}");
}

#[test]
fn hostile_extra_variables_are_refused() {
    for option in ["nothing", "./file", "[1]", "@/no/such/file", "{a: [}", "a='x"] {
        let sources = Sources { extra_vars: vec![option.to_owned()], ..Sources::default() };
        assert!(Inventory::load(&sources).is_err(), "{option}");
    }
}

#[test]
fn the_machine_itself_is_known_without_being_named() {
    let inventory = load("node1,").unwrap();
    assert_eq!(inventory.select("localhost").unwrap(), ["localhost"]);
    assert_eq!(inventory.variables("localhost")["ansible_connection"].value, "local");
}

#[test]
fn a_circle_of_links_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path(), "inventory/hosts.ini", "n1\n");
    let inventory = directory.path().join("inventory");
    std::os::unix::fs::symlink(&inventory, inventory.join("again")).unwrap();
    let problems = load(&inventory.display().to_string()).unwrap_err();
    assert!(problems.to_string().contains("too many nested directories"), "{problems}");
}

/// Every prefix of every file of the corpus, and every file with one character replaced at a time:
/// an answer or a list of problems, never a panic.
#[test]
fn damaged_files_never_panic() {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures/inventories");
    let mut read = 0;
    for case in
        ["comments", "quoting", "typing", "ports", "ranges", "yaml_basic/inventory", "children"]
    {
        let directory = corpus.join(case);
        let Some(file) = std::fs::read_dir(directory).unwrap().next() else { continue };
        let text = std::fs::read_to_string(file.unwrap().path()).unwrap();
        let places: Vec<usize> = text.char_indices().map(|(at, _)| at).collect();
        for (at, damage) in places.iter().zip("'\"[]{}\\:=#,-(~\u{e4}0".chars().cycle()) {
            let prefix = &text[..*at];
            let rest = text[*at..].chars().skip(1);
            let changed: String = prefix.chars().chain([damage]).chain(rest).collect();
            for text in [prefix, changed.as_str()] {
                let mut tree = tree::Tree::default();
                let _outcome = load::read("f", "f", text, None, &mut tree);
                tree.settle();
                read += 1;
            }
        }
    }
    assert!(read > 5000, "only {read} damaged files");
}

#[test]
fn a_group_that_grows_has_the_order_of_the_inventory_whoever_comes_first() {
    let directory = tempfile::tempdir().unwrap();
    let written = "[web]\nh3\nh1\nh2\n[some]\nh2\n";
    let mut inventory = load(&write(directory.path(), "hosts.ini", written)).unwrap();
    for host in ["h2", "h1", "h3"] {
        inventory.add_to_group(host, "new", &[]);
        inventory.add_to_group(host, "some", &[]);
    }
    let groups = inventory.groups();
    assert_eq!(groups["new"], ["h3", "h1", "h2"]);
    assert_eq!(groups["some"], ["h2", "h1", "h3"], "a written group stays as it is written");
}

const OF_RKE: &str = "nodes:
- address: 192.0.2.1
  internal_address: 10.0.0.1
  hostname_override: One
  port: \"2222\"
  user: ubuntu
  role: [controlplane, etcd]
- address: 192.0.2.2
  user: ubuntu
  role:
  - worker
bastion_host:
  address: 192.0.2.9
  user: jump
ssh_key_path: /keys/rke
kubernetes_version: v1.32.2-rancher1-1
";

#[test]
fn the_file_that_rke_builds_clusters_from_is_an_inventory() {
    let directory = tempfile::tempdir().unwrap();
    let inventory = load(&write(directory.path(), "cluster.yml", OF_RKE)).unwrap();
    let group = |name: &str| inventory.group_hosts(name);
    assert_eq!(group("rke"), ["one", "192.0.2.2"]);
    assert_eq!((group("etcd"), group("worker")), (vec!["one".into()], vec!["192.0.2.2".into()]));
    let one = inventory.variables("one");
    let value = |name: &str| one[name].value.as_str().unwrap().to_owned();
    let names = ["ansible_host", "ip", "ansible_port", "etcd_member_name"];
    assert_eq!(names.map(value), ["192.0.2.1", "10.0.0.1", "2222", "etcd-one"]);
    assert_eq!(value("ansible_ssh_private_key_file"), "/keys/rke");
    assert_eq!(inventory.variables("bastion_host")["ansible_user"].value, "jump");

    // RKE writes it so where there is none. Its state lies beside the file.
    let empty = OF_RKE.replace("address: 192.0.2.9", "address: \"\"");
    let place = write(directory.path(), "cluster.yml", &empty);
    write(directory.path(), "cluster.rkestate", "{\"desiredState\": {}}");
    assert!(load(&place).unwrap().group_hosts("bastion").is_empty());
    assert_eq!(load(directory.path().to_str().unwrap()).unwrap().group_hosts("rke").len(), 2);
}

#[test]
fn mistakes_that_rke_would_refuse_are_named() {
    let said = |from: &str, to: &str| problems("cluster.yml", &OF_RKE.replace(from, to));
    assert_eq!(said("address: 192.0.2.1\n", "user: a\n")[0], "2:3 this node has no address");
    assert_eq!(said("[controlplane, etcd]", "[ETCD]"), ["7:10 RKE has no role `ETCD`"]);
    assert_eq!(said("role:\n", "roles:\n"), ["8:3 the node `192.0.2.2` has no role"]);
    assert_eq!(said("One", "192.0.2.2"), ["8:3 two nodes are called `192.0.2.2`"]);
    let key = "8:12 the SSH key of `192.0.2.2` is embedded in this file, which is not supported";
    assert_eq!(said("- address: 192.0.2.2", "- ssh_key: a\n  address: 192.0.2.2"), [key]);
    assert_eq!(problems("cluster.yml", "nodes: []\n"), ["1:8 this RKE file has no nodes"]);
}

const OF_K0SCTL: &str = "apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
spec:
  hosts:
  - role: controller
    hostname: one
    privateAddress: 10.0.0.1
    ssh:
      address: 192.0.2.1
      port: 2222
      keyPath: ~/.ssh/k0s
      bastion:
        address: 192.0.2.9
        user: jump
  - role: controller+worker
    openSSH:
      address: 192.0.2.2
      user: ubuntu
  - role: worker
    ssh:
      address: 192.0.2.3
";

#[test]
fn the_file_that_k0sctl_builds_clusters_from_is_an_inventory() {
    let directory = tempfile::tempdir().unwrap();
    let inventory = load(&write(directory.path(), "k0sctl.yaml", OF_K0SCTL)).unwrap();
    let group = |name: &str| inventory.group_hosts(name);
    assert_eq!(group("k0s"), ["one", "192.0.2.2", "192.0.2.3"]);
    assert_eq!(group("controller"), ["one", "192.0.2.2"]);
    assert_eq!(group("worker"), ["192.0.2.2", "192.0.2.3"]);
    let one = inventory.variables("one");
    let value = |name: &str| one[name].value.to_string();
    let names = ["ansible_host", "ansible_port", "ansible_user", "ip"];
    assert_eq!(names.map(value), ["\"192.0.2.1\"", "2222", "\"root\"", "\"10.0.0.1\""]);
    assert_eq!(inventory.variables("bastion_host")["ansible_user"].value, "jump");

    let unknown = OF_K0SCTL.replace("role: worker", "role: master");
    let error = load(&write(directory.path(), "other.yaml", &unknown)).unwrap_err();
    assert!(error.to_string().contains("other.yaml:19"), "{error}");
}

#[test]
fn the_case_of_an_extension_does_not_matter() {
    let directory = tempfile::tempdir().unwrap();
    let named = format!("cluster_name: shop\n{OF_RKE}");
    for (name, text, group, hosts) in [
        ("cluster.YML", OF_RKE, "rke", 2),
        ("named.Yml", &named, "rke", 2),
        ("k0sctl.YAML", OF_K0SCTL, "k0s", 3),
        ("hosts.JSON", r#"{"etcd": {"hosts": {"one": null}}}"#, "etcd", 1),
        ("ini.YML", "[etcd]\none\n", "etcd", 1),
    ] {
        let inventory = load(&write(directory.path(), name, text)).unwrap();
        assert_eq!(inventory.group_hosts(group).len(), hosts, "{name}");
    }
    let broken = named.replace("[controlplane, etcd]", "[controlplane");
    assert_eq!(problems("cluster.YML", &broken), problems("cluster.yml", &broken));
}
