use super::*;
use rrecover_playbook::inventory::Sources;
use rrecover_state::goal::Goal;

/// What an inventory wants of etcd: `host name peer-URL`, with `!` in front where it is declared broken.
fn of(text: &str) -> Result<Vec<String>, Problem> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("hosts.ini");
    std::fs::write(&path, text).unwrap();
    let sources = Sources { inventory: vec![path.display().to_string()], ..Sources::default() };
    let inventory = Inventory::load(&sources).unwrap();
    let lookup = |host: &str, name: &str| {
        let host = inventory.variables(host);
        Ok(host.get(name).map(|variable| variable.value.clone()))
    };
    let wanted = wanted(&inventory, &lookup, "RUN")?;
    let line = |host: &WantedHost| {
        let mark = if host.declared_broken { "!" } else { "" };
        format!("{mark}{} {} {}", host.host, host.member_name, host.peer_url)
    };
    Ok(wanted.hosts.iter().map(line).collect())
}

const PLANES: &str = "\
[kube_control_plane]
n1 ip=10.0.0.1 etcd_member_name=etcd1
N2 ip=10.0.0.2 access_ip=192.0.2.2
[broken_kube_control_plane]
N2
n3 ip=10.0.0.3
";

const STACKED: [&str; 3] =
    ["n1 n1 https://10.0.0.1:2380", "!N2 n2 https://10.0.0.2:2380", "!n3 n3 https://10.0.0.3:2380"];

#[test]
fn kubeadms_own_etcd_is_on_the_control_planes_and_called_as_they_are() {
    assert_eq!(of(PLANES).unwrap(), STACKED);
    // Whatever stands in `etcd`, when the inventory says it.
    let said = format!("{PLANES}[etcd]\nn1\n[all:vars]\netcd_deployment_type=kubeadm\n");
    assert_eq!(of(&said).unwrap(), STACKED);
}

#[test]
fn every_name_of_a_decision_has_its_goal_and_no_other_name_recovers() {
    let host = |name: &str| WantedHost { host: name.to_owned(), ..WantedHost::default() };
    let wanted = WantedCluster { hosts: vec![host("n1"), host("n2")], ..WantedCluster::default() };
    let lookup = |_: &str, name: &str| Ok((name == "node").then(|| Value::from("n2")));
    for name in rrecover_state::goal::NAMES {
        let goal = super::goal(name, &wanted, &lookup).unwrap();
        assert_eq!(goal == Goal::Recover, name == "recover-control-plane", "{name}");
    }
    assert!(super::goal("recover", &wanted, &lookup).is_err());
}

#[test]
fn an_external_etcd_is_on_the_hosts_of_its_own_group() {
    let external = format!("{PLANES}[etcd]\nn1\n[broken_etcd]\nN2\n");
    let expected = ["n1 etcd1 https://10.0.0.1:2380", "!N2  https://192.0.2.2:2380"];
    assert_eq!(of(&external).unwrap(), expected);
    let nobody = format!("{PLANES}[all:vars]\netcd_deployment_type=host\n");
    assert!(of(&nobody).unwrap_err().message.contains("`etcd`"));
    assert!(of("[kube_node]\nn4\n").is_err());
}

#[test]
fn a_cluster_without_ipv4_has_its_members_at_their_ipv6_addresses() {
    let text = "[etcd]\nn1 ip=10.0.0.1 ip6=fd00::1\nn2 ip6=fd00::2 access_ip6=fd00:1::2\n";
    let both = ["n1 etcd1 https://10.0.0.1:2380", "n2 etcd2 https://[fd00:1::2]:2380"];
    assert_eq!(of(text).unwrap(), both);
    let alone = ["n1 etcd1 https://[fd00::1]:2380", "n2 etcd2 https://[fd00:1::2]:2380"];
    assert_eq!(of(&format!("{text}[all:vars]\nipv4_stack=false\n")).unwrap(), alone);
}

#[test]
fn a_node_has_an_address_of_each_family_of_its_cluster() {
    let host = [("ip", "10.0.0.1"), ("ip6", "fd00::1")];
    for (stack, wanted) in [
        (vec![], vec!["10.0.0.1"]),
        (vec!["ipv6_stack"], vec!["10.0.0.1", "fd00::1"]),
        (vec!["enable_dual_stack_networks"], vec!["10.0.0.1", "fd00::1"]),
        (vec!["!ipv4_stack"], vec!["fd00::1"]),
    ] {
        let lookup = |_: &str, name: &str| {
            let text = host.iter().find(|(known, _)| *known == name);
            let on = stack.contains(&name).then_some(Value::Bool(true));
            let off = stack.contains(&format!("!{name}").as_str()).then_some(Value::Bool(false));
            Ok(text.map(|(_, text)| Value::from(*text)).or(on).or(off))
        };
        assert_eq!(node_ips("n1", &lookup).unwrap(), wanted, "{stack:?}");
    }
}

#[test]
fn hosts_of_microshift_are_no_members_of_one_cluster() {
    let one = "[etcd]\nn1 ip=10.0.0.1\n[microshift]\nn1\n";
    assert_eq!(of(one).unwrap(), ["n1 etcd1 https://10.0.0.1:2380"]);
    let error = of(&format!("{one}n2\n")).unwrap_err().to_string();
    assert!(error.contains("has 2 hosts, each a separate cluster"), "{error}");
}
