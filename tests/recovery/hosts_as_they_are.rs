//! Hosts as they are: a full disk, a wrong password, a changed host key, no forwarding, no etcdutl.
//! Each ends in the right behaviour or in a clear refusal that changed nothing.

use super::on_one_version;
use super::rehearsal::{ALL, Rehearsal};
use rrecover_lab::{DataDirectory, EtcdVersion, Spec};

on_one_version!(the_host_key_changed);
on_one_version!(slow: no_room_for_the_copy, the_sudo_password_is_wrong);
slow!(forwarding_is_forbidden_and_etcdutl_is_absent);

async fn no_room_for_the_copy(version: EtcdVersion) {
    let data = DataDirectory::Sized("256m".to_owned());
    let spec = Spec { etcd_version: version, data, ..Spec::new("") };
    let mut lab = Rehearsal::with("full", spec).await;
    lab.lose(&ALL[1..]).await;
    lab.fill_disk("node1").await.unwrap();
    let before = lab.listing(&ALL).await;
    lab.recover(&[]).exits(3).says("node1");
    assert_eq!(lab.listing(&ALL).await, before);

    lab.heal("node1").await.unwrap();
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&ALL).await;
    lab.assert_keys("node2").await;
}

async fn the_sudo_password_is_wrong(version: EtcdVersion) {
    let spec = Spec { etcd_version: version, sudo_password: true, ..Spec::new("") };
    let mut lab = Rehearsal::with("sudo", spec).await;
    lab.lose(&ALL[1..]).await;
    let wrong = lab.state().with_file_name("wrong");
    std::fs::write(&wrong, "not the password\n").unwrap();
    let before = lab.listing(&ALL).await;
    let file = wrong.display().to_string();
    lab.recover(&["--become-password-file", &file]).exits(3).says("password");
    lab.recover(&[]).exits(3).says("password");
    assert_eq!(lab.listing(&ALL).await, before);

    let right = lab.become_password_path().unwrap().display().to_string();
    let calls = "journalctl --quiet --identifier sudo | grep -c COMMAND= || :";
    let mut earlier = Vec::new();
    for host in ALL {
        earlier.push(lab.exec(host, calls).await.unwrap().trim().parse::<u32>().unwrap());
    }
    let ran = lab.recover(&["--become-password-file", &right]).exits(0);
    for (host, earlier) in ALL.into_iter().zip(earlier) {
        let now: u32 = lab.exec(host, calls).await.unwrap().trim().parse().unwrap();
        assert!((1..=3).contains(&(now - earlier)), "{host}: {earlier}, then {now} calls of sudo");
    }
    assert!(ran.stdout.lines().count() + ran.stderr.lines().count() <= 50, "{}", ran.stderr);
    lab.assert_cluster(&ALL).await;
    let password = std::fs::read_to_string(right).unwrap();
    assert!(!ran.stderr.contains(password.trim()), "the password was printed");
}

async fn the_host_key_changed(version: EtcdVersion) {
    let mut lab = Rehearsal::three("hostkey", version).await;
    lab.lose(&ALL[1..]).await;
    let known_hosts = lab.directory().join("known_hosts");
    let before = lab.listing(&ALL).await;
    let saved = std::fs::read_to_string(&known_hosts).unwrap();
    // Somebody else's keys under node1's address.
    let (node1, node2) = (lab.host("node1").unwrap(), lab.host("node2").unwrap());
    let swapped: String = saved
        .lines()
        .filter(|line| !line.starts_with(&format!("{} ", node1.address)))
        .map(|line| match line.strip_prefix(&format!("{} ", node2.address)) {
            Some(key) => format!("{line}\n{} {key}\n", node1.address),
            None => format!("{line}\n"),
        })
        .collect();
    std::fs::write(&known_hosts, swapped).unwrap();
    lab.recover(&[]).exits(3).says("host key").says("known_hosts");
    assert_eq!(lab.listing(&ALL).await, before);
    std::fs::write(&known_hosts, saved).unwrap();
}

/// sshd forbids tunnels, and only etcdctl is there: everything goes through it, on the hosts. The oldest one
/// restores, too.
async fn forwarding_is_forbidden_and_etcdutl_is_absent() {
    let mut lab = Rehearsal::three("bare", crate::OLDEST).await;
    lab.lose(&ALL[1..]).await;
    for host in ALL {
        lab.exec(
            host,
            "rm -f /usr/local/bin/etcdutl
             echo 'AllowTcpForwarding no' >/etc/ssh/sshd_config.d/00-no-forwarding.conf
             systemctl reload ssh",
        )
        .await
        .unwrap();
    }
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&ALL).await;
    lab.assert_keys("node3").await;
}
