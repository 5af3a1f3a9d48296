//! Tests that every spelling of the unsafe settings is found and cleanly removed.

use super::{without_force, without_new};

#[test]
fn force_new_cluster_is_removed_in_every_form_and_the_rest_stays() {
    for (before, after) in [
        ("A=1\nETCD_FORCE_NEW_CLUSTER=true\nB=2\n", "A=1\nB=2\n"),
        ("A=1\r\n ETCD_FORCE_NEW_CLUSTER = \"True\"\r\n", "A=1\r\n"),
        ("A=1\nexport ETCD_FORCE_NEW_CLUSTER='1'", "A=1\n"),
        ("[Service]\nEnvironment=ETCD_FORCE_NEW_CLUSTER=true\n", "[Service]\n"),
        ("[Service]\nEnvironment=\"ETCD_FORCE_NEW_CLUSTER=true\"\n", "[Service]\n"),
        ("Environment=\"A=1\" \"ETCD_FORCE_NEW_CLUSTER=t\" B=2\n", "Environment=\"A=1\" B=2\n"),
        ("ExecStart=/bin/etcd --force-new-cluster\nA=1\n", "ExecStart=/bin/etcd\nA=1\n"),
        ("ExecStart=etcd -force-new-cluster=true --name a\n", "ExecStart=etcd --name a\n"),
        ("ExecStart=etcd \\\n  --force-new-cluster\nA=1\n", "ExecStart=etcd\nA=1\n"),
        ("etcd \\\n  --force-new-cluster \\\n  --name a\n", "etcd \\\n  --name a\n"),
        ("OPTIONS=\"--force-new-cluster --name a\"\n", "OPTIONS=\" --name a\"\n"),
        ("docker run -e ETCD_FORCE_NEW_CLUSTER=true etcd\n", "docker run etcd\n"),
        ("  - etcd\n  - --force-new-cluster\n  - --a=b\n", "  - etcd\n  - --a=b\n"),
        ("  - etcd\n  - \"--force-new-cluster=true\"\n", "  - etcd\n"),
        ("command: [etcd, \"--force-new-cluster\", --a=b]\n", "command: [etcd, --a=b]\n"),
        ("env:\n- name: ETCD_FORCE_NEW_CLUSTER\n  value: \"true\"\nimage: a\n", "env:\nimage: a\n"),
        ("name: a\nforce-new-cluster: true\n", "name: a\n"),
        ("{\n  \"force-new-cluster\": true,\n  \"name\": \"a\"\n}\n", "{\n  \"name\": \"a\"\n}\n"),
        ("etcd-arg:\n  - force-new-cluster=true\n", "etcd-arg:\n"),
    ] {
        assert_eq!(without_force(before).as_deref(), Some(after), "{before}");
        assert_eq!(without_force(after), None, "{after}");
    }
}

#[test]
fn what_systemd_and_docker_have_loaded_is_recognized() {
    for loaded in [
        "ExecStart={ path=/bin/etcd ; argv[]=/bin/etcd --force-new-cluster ; ignore_errors=no }\n",
        "Environment=A=1 ETCD_FORCE_NEW_CLUSTER=true\n",
        "[--name=a --force-new-cluster] [PATH=/bin]\n",
    ] {
        assert!(without_force(loaded).is_some(), "{loaded}");
    }
}

#[test]
fn comments_and_false_values_are_left_alone() {
    for text in [
        "#ETCD_FORCE_NEW_CLUSTER=true\n",
        "  ; --force-new-cluster\n",
        "A=1 # was --force-new-cluster\n",
        "ETCD_FORCE_NEW_CLUSTER=false\n",
        "ETCD_FORCE_NEW_CLUSTER=\n",
        "etcd --force-new-cluster=false\n",
        "etcd --force-new-cluster-bump-amount=1\n",
        "force-new-cluster: false\n",
    ] {
        assert_eq!(without_force(text), None, "{text}");
    }
}

#[test]
fn a_new_cluster_state_becomes_existing() {
    for text in [
        "ETCD_INITIAL_CLUSTER_STATE=new\n",
        "Environment=\"ETCD_INITIAL_CLUSTER_STATE=new\"\n",
        "etcd --initial-cluster-state new \\\n",
        "initial-cluster-state: 'new'\n",
    ] {
        assert_eq!(without_new(text), Some(text.replace("new", "existing")), "{text}");
    }
    assert_eq!(without_new("#ETCD_INITIAL_CLUSTER_STATE=new\n"), None);
    assert_eq!(without_new("ETCD_INITIAL_CLUSTER_STATE=existing\n"), None);
}
