use super::*;
use Edit::{Add, Remove, Retire, Revive, TakeOut};
use std::path::Path;

/// An inventory directory with these files.
struct Files(tempfile::TempDir);

impl Files {
    fn new(files: &[(&str, &str)]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        for (name, text) in files {
            std::fs::write(directory.path().join(name), text).unwrap();
        }
        Self(directory)
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn edit(&self, edit: &Edit<'_>) -> Result<Vec<Change>, Problems> {
        let inventory = vec![self.path().display().to_string()];
        let sources = Sources { inventory, ..Sources::default() };
        Inventory::load(&sources).unwrap().edit(&sources, edit)
    }

    /// The first file's text after the edit was written.
    fn after(&self, edit: &Edit<'_>) -> String {
        for change in self.edit(edit).unwrap() {
            change.write().unwrap();
        }
        let mut names: Vec<_> =
            std::fs::read_dir(self.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
        names.sort();
        std::fs::read_to_string(&names[0]).unwrap()
    }

    fn refused(&self, edit: &Edit<'_>) -> String {
        let text = self.edit(edit).unwrap_err().to_string();
        text.replace(&format!("{}/", self.path().display()), "")
    }
}

#[derive(Debug, Clone, Copy)]
enum Edit<'a> {
    /// Into `old_db`, which comes behind `db` when it is not there yet.
    Retire(&'a str),
    /// Out of `old_db` again.
    Revive(&'a str),
    Add(&'a str, &'a [&'a str], &'a [(&'a str, &'a str)]),
    Remove(&'a str),
    TakeOut(&'a str, &'a str),
}

impl ToSteps for Edit<'_> {
    fn to_steps(&self, inventory: &Inventory) -> Result<Vec<Step>, Problem> {
        let old = "old_db".to_owned();
        let has = |host: &str| inventory.named_in(host, &old).contains(&old);
        Ok(match *self {
            Retire(host) if has(host) => Vec::new(),
            Retire(host) => {
                let (behind, variables) = (vec!["db".to_owned()], IndexMap::new());
                vec![Step::Into { group: old, behind, host: host.to_owned(), variables }]
            }
            Revive(host) => vec![Step::OutOf { group: old, host: host.to_owned(), moving: false }],
            Add(host, groups, variables) => {
                let groups: Vec<String> = groups.iter().map(|&group| group.to_owned()).collect();
                let own = |&(name, value): &(&str, &str)| (name.to_owned(), value.to_owned());
                let variables: Vec<_> = variables.iter().map(own).collect();
                inventory.steps_to_add(host, &groups, &variables)?
            }
            Remove(host) => inventory.steps_to_remove(host)?,
            TakeOut(host, group) => inventory.steps_to_take_out(host, &[group.to_owned()])?,
        })
    }
}

const PLAIN: &str = "\
# Berlin
[all]
node1\tansible_host=10.0.0.1   # the first
node2\tansible_host=10.0.0.2

; applications
[app]
node1

[db]
node1
# node9 is gone
node2

[web]
node2
[site:children]
app
web
";

#[test]
fn a_new_group_comes_behind_another_and_stays_when_it_is_empty() {
    let files = Files::new(&[("hosts", PLAIN)]);
    let retired = format!("{PLAIN}\n[old_db]\nnode1\n");
    assert_eq!(files.after(&Retire("node1")), retired);
    assert_eq!(files.edit(&Retire("node1")).unwrap(), [], "a second time changes nothing");
    assert_eq!(files.after(&Retire("node2")), format!("{retired}node2\n"));
    files.after(&Revive("node2"));
    assert_eq!(files.after(&Revive("node1")), format!("{PLAIN}\n[old_db]\n"));
    assert_eq!(files.edit(&Revive("node1")).unwrap(), []);
}

#[test]
fn a_host_is_added_where_its_kind_stands_and_removed_everywhere() {
    let files = Files::new(&[("hosts", PLAIN)]);
    let variables = [("ansible_host", "10.0.0.3"), ("note", "two words")];
    let expected = PLAIN
        .replace(
            "node2\tansible_host=10.0.0.2\n",
            "node2\tansible_host=10.0.0.2\nnode3 ansible_host=10.0.0.3 note=\"two words\"\n",
        )
        .replace("# node9 is gone\nnode2\n", "# node9 is gone\nnode2\nnode3\n")
        .replace("[web]\nnode2\n", "[web]\nnode2\nnode3\n");
    assert_eq!(files.after(&Add("node3", &["db", "web"], &variables)), expected);
    assert_eq!(files.edit(&Add("node3", &["db"], &[])).unwrap(), []);
    assert_eq!(files.after(&Remove("node3")), PLAIN);
}

#[test]
fn line_ends_stay_and_a_last_line_without_one_gets_it() {
    let files = Files::new(&[("hosts", "[db]\r\nn1\r\nn2")]);
    assert_eq!(files.after(&Retire("n2")), "[db]\r\nn1\r\nn2\r\n\r\n[old_db]\r\nn2\r\n");
    let files = Files::new(&[("hosts", "[db]\nn1\n[old_db]\n\n\n# end")]);
    assert_eq!(files.after(&Retire("n1")), "[db]\nn1\n[old_db]\nn1\n\n\n# end");
}

const YAML: &str = "\
---
# Berlin
all:
  hosts:
    node1: {ansible_host: 10.0.0.1}   # the first
    node2:
      ansible_host: 10.0.0.2
      motd: |
        hello

        # not a comment
  children:
    app:
      hosts:
        node1:
    db:
      hosts:
        node1:
        node2:   # the second
    # spare
    cache:
      hosts: {}
    empty:
";

#[test]
fn yaml_keeps_its_style_and_comments() {
    let files = Files::new(&[("hosts.yml", YAML)]);
    let second = "        node2:   # the second\n";
    let old = "    old_db:\n      hosts:\n";
    let retired = YAML.replace(second, &format!("{second}{old}        node1:\n"));
    assert_eq!(files.after(&Retire("node1")), retired);
    let revived = YAML.replace(second, &format!("{second}{old}"));
    assert_eq!(files.after(&Revive("node1")), revived);
    assert_eq!(files.after(&Retire("node1")), retired, "an empty `hosts:` is filled again");
}

#[test]
fn yaml_hosts_come_and_go_with_their_variables() {
    let files = Files::new(&[("hosts.yml", YAML)]);
    let variables = [("ansible_host", "10.0.0.3"), ("port", "22"), ("word", "yes")];
    let expected = YAML
        .replace("        # not a comment\n", "        # not a comment\n    node3:\n      ansible_host: 10.0.0.3\n      port: 22\n      word: 'yes'\n")
        .replace("      hosts: {}\n", "      hosts:\n        node3:\n")
        .replace("    empty:\n", "    empty:\n      hosts:\n        node3:\n");
    assert_eq!(files.after(&Add("node3", &["cache", "empty"], &variables)), expected);
    let without = YAML
        .replace("    node2:\n      ansible_host: 10.0.0.2\n      motd: |\n        hello\n\n        # not a comment\n", "")
        .replace("        node2:   # the second\n", "");
    let files = Files::new(&[("hosts.yml", YAML)]);
    assert_eq!(files.after(&Remove("node2")), without);
}

#[test]
fn what_cannot_be_changed_safely_is_refused_at_its_place() {
    let range = Files::new(&[("hosts", "[db]\nnode[1:3]\n[old_db]\nnode[1:2]\n")]);
    assert!(range.refused(&Revive("node1")).starts_with("hosts:4:1: `node1` is part of the range"));
    assert!(range.refused(&Remove("node3")).starts_with("hosts:2:1: "));
    assert_eq!(range.after(&Retire("node3")).lines().last(), Some("node3"));
    let braces = Files::new(&[("hosts.yml", "all: {children: {db: {hosts: {n1: , n2: }}}}\n")]);
    assert!(braces.refused(&Retire("n1")).contains("written in braces"));
    assert!(braces.refused(&Remove("n1")).contains("written in braces"));
    let json = Files::new(&[(
        "hosts.json",
        "{\n  \"db\": {\n    \"hosts\": {\n      \"n1\": {}\n    }\n  }\n}\n",
    )]);
    assert!(json.refused(&Retire("n1")).contains("written in braces"));
    let alias = "db:\n  hosts:\n    n1: &a\n      x: 1\n    n2: *a\n";
    let alias = Files::new(&[("hosts.yml", alias)]);
    assert!(alias.refused(&Remove("n1")).contains("the file would no longer be valid"));
}

#[test]
fn what_makes_no_sense_is_refused() {
    let files = Files::new(&[("hosts", "[db]\nn1\n[web]\nn2\n[old_db]\nn3\n")]);
    for (edit, expected) in [
        (Remove("n9"), "no host named `n9` in the inventory"),
        (Add("n4", &["dbb"], &[]), "did you mean `db`?"),
        (Add("n[1:2]", &["db"], &[]), "is not a valid host name"),
        (Add("a b", &["db"], &[]), "is not a valid host name"),
        (Add("n1", &["web"], &[("x", "1")]), "`n1` is already in the inventory"),
    ] {
        let text = files.refused(&edit);
        assert!(text.contains(expected), "{edit:?}: {text}");
    }
    // RKE's own file.
    let files = Files::new(&[("cluster.yml", "nodes:\n- address: n1\n  role: [etcd]\n")]);
    for edit in [Remove("n1"), TakeOut("n1", "etcd")] {
        assert!(files.refused(&edit).contains("change the inventory by hand"), "{edit:?}");
    }
}

#[test]
fn a_host_leaves_one_group_and_keeps_its_variables() {
    let text = "[db]\nn1 ip=10.0.0.1 note='a b' # old\nn2\n[old_db]\nn1 # dead\n";
    let files = Files::new(&[("hosts", text)]);
    let without = "[db]\nn2\n[old_db]\nn1 ip=10.0.0.1 note=\"a b\" # dead\n";
    assert_eq!(files.after(&TakeOut("n1", "db")), without);
    assert!(files.refused(&TakeOut("n1", "db")).contains("`n1` is not in `db`"));
    let files = Files::new(&[("hosts", "[masters]\nn1\n[db:children]\nmasters\n")]);
    let refused = files.refused(&TakeOut("n1", "db"));
    assert!(refused.contains("remove the host from `masters`"), "{refused}");
}

#[test]
fn a_file_stays_as_its_editor_saved_it() {
    for text in ["\u{feff}[db]\r\nn1\r\n", "\u{feff}[db]\nn1\n", "[db]\rn1\r"] {
        let files = Files::new(&[("hosts", text)]);
        let end = if text.contains("\r\n") { "\r\n" } else { &text[text.len() - 1..] };
        let marked = format!("{text}{end}[old_db]{end}n1{end}");
        assert_eq!(files.after(&Retire("n1")), marked, "{text:?}");
        assert_eq!(files.edit(&Retire("n1")).unwrap(), [], "{text:?}");
    }
}

#[test]
fn a_file_that_somebody_else_changes_is_left_alone() {
    let files = Files::new(&[("hosts", "[db]\nn1\n")]);
    let changes = files.edit(&Retire("n1")).unwrap();
    std::fs::write(files.path().join("hosts"), "[db]\nn1\nn2\n").unwrap();
    assert!(changes[0].write().unwrap_err().message.contains("changed by another process"));
}

#[test]
fn mode_and_links_stay() {
    use std::os::unix::fs::{PermissionsExt, symlink};
    let files = Files::new(&[("real", "[db]\nn1\n")]);
    let mode = std::fs::Permissions::from_mode(0o640);
    std::fs::set_permissions(files.path().join("real"), mode).unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    let link = elsewhere.path().join("hosts");
    symlink(files.path().join("real"), &link).unwrap();
    let sources = Sources { inventory: vec![link.display().to_string()], ..Sources::default() };
    let changes = Inventory::load(&sources).unwrap().edit(&sources, &Retire("n1")).unwrap();
    changes[0].write().unwrap();
    assert!(link.is_symlink());
    let metadata = std::fs::metadata(&link).unwrap();
    assert_eq!(metadata.permissions().mode() & 0o777, 0o640);
    assert!(std::fs::read_to_string(&link).unwrap().ends_with("[old_db]\nn1\n"));
}

#[test]
fn lines_that_only_yaml_counts_are_refused() {
    for text in ["{\r\rdb:\n\r\r{hosts: {n1: }}}\r", "a:\r\r\ndb:\n  hosts:\n    n1:\n"] {
        let files = Files::new(&[("hosts.yml", text)]);
        for edit in [Retire("n1"), Remove("n1"), Add("n2", &["db"], &[])] {
            let found = files.refused(&edit);
            assert!(found.contains("a carriage return but no line feed"), "{text:?}: {found}");
        }
    }
}

#[test]
fn what_an_alias_repeats_is_taken_out_once() {
    let text = "all:\n  children:\n    a:\n      children: &c\n        db:\n          hosts:\n            \
                n1:\n            n2:\n    b:\n      children: *c\n";
    let files = Files::new(&[("hosts.yml", text)]);
    assert_eq!(files.after(&Remove("n1")), text.replace("            n1:\n", ""));
}
