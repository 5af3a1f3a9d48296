//! Under an enforcing SELinux policy, whatever a run places on a host has the label of its path.
//!
//! A container cannot load a policy, so these hosts are Debian guests that qemu emulates.

use crate::keys::said;
use crate::rehearsal::{Ran, Rehearsal, Running};
use crate::support::reserve_machine;
use rrecover_lab::Spec;
use rrecover_testing::free_port;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

slow!(everything_has_the_label_of_its_path);

/// Labels that no file inherits from its directory, as the policies of other systems have them.
const RULES: &str = r"printf '%s system_u:object_r:%s:s0\n' '/etc/etcd\.env' net_conf_t \
    '/etc/ssl/etcd(/.*)?' usr_t '/etc/ssl/etcd/.*-key\.pem' tls_privkey_t '/var/lib/etcd(/.*)?' var_spool_t \
    >/etc/selinux/default/contexts/files/file_contexts.local";
/// Lists wrong labels. What was moved aside keeps the label that it needs when it is moved back.
const MISLABELLED: &str = "restorecon -nvR /etc /usr/local /var/lib | grep -v -e /var/lib/rrecover/ -e '[.]rrecover-' || :";

/// An empty host. Its disk is discarded when it ends.
struct Guest {
    _process: Running,
    number: u8,
    /// The options of `ssh`.
    options: String,
    port: u16,
}

impl Guest {
    /// `link` is its own port and the other guest's, for the network between them.
    fn start(number: u8, link: (u16, u16)) -> Self {
        let image = said(Command::new("sh").arg("tests/tools/selinux-guest.sh"));
        let (port, (own, other)) = (free_port(), link);
        let machine = format!(
            "-accel tcg -m 1536 -nodefaults -display none -kernel vmlinuz -initrd initrd.img \
             -drive file=disk.img,format=raw,if=virtio,snapshot=on -device virtio-rng-pci \
             -nic user,model=virtio,restrict=on,hostfwd=tcp:127.0.0.1:{port}-:22 \
             -nic socket,model=virtio,mac=52:54:00:00:00:0{number},localaddr=127.0.0.1:{own},udp=127.0.0.1:{other}"
        );
        let kernel = format!(
            "root=/dev/vda rw net.ifnames=0 mitigations=off security=selinux enforcing=1 systemd.hostname=node{number}"
        );
        let mut qemu = Command::new("qemu-system-x86_64");
        qemu.args(machine.split(' ')).args(["-append", &kernel]).current_dir(&image);
        let options =
            format!("-o IdentityFile={image}/key -o UserKnownHostsFile={image}/known_hosts");
        Self {
            _process: Running(qemu.stdin(Stdio::null()).spawn().unwrap()),
            number,
            options,
            port,
        }
    }

    fn run(&self, script: &str) -> Ran {
        let mut ssh = Command::new("timeout");
        ssh.args(["300", "ssh", "-oBatchMode=yes", "-oConnectTimeout=20"])
            .args(self.options.split(' '));
        Ran::of(ssh.args(["-p", &self.port.to_string(), "root@127.0.0.1", script]))
    }

    /// Waits for its boot, gives it its address, and returns its line of the inventory.
    fn set_up(&self) -> String {
        let end = Instant::now() + Duration::from_secs(600);
        while self.run("systemctl is-system-running --wait || :").code != 0 {
            assert!(Instant::now() < end, "the guest does not boot");
            std::thread::sleep(Duration::from_secs(1));
        }
        let Self { number, options, port, .. } = self;
        let address = format!("10.215.0.{number}");
        self.run(&format!("ip address add {address}/24 dev eth1 && ip link set eth1 up")).exits(0);
        self.run(&format!("{RULES} && restorecon -R /etc /var/lib")).exits(0);
        format!(
            "node{number} ansible_host=127.0.0.1 ansible_port={port} ansible_user=root ip={address} \
             ansible_ssh_common_args='{options}'\n"
        )
    }
}

async fn everything_has_the_label_of_its_path() {
    let _machine = reserve_machine(true);
    let link = (free_port(), free_port());
    let guests = [Guest::start(1, link), Guest::start(2, (link.1, link.0))];
    // The backup has no labels, and another address.
    let lab = Rehearsal::with("selinux", Spec { etcd: 1, ..Spec::new("") }).await;
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    let (backup, hosts) =
        (format!("backup={}", backup.display()), guests.each_ref().map(Guest::set_up));
    let inventory = store.path().join("inventory.ini").display().to_string();

    let mut mislabelled = String::new();
    let mut play = |members: usize, playbook: &[&str]| {
        std::fs::write(&inventory, format!("[etcd]\n{}", hosts[..members].concat())).unwrap();
        let play = ["play", "--yes", "--probe-timeout", "120", "-i", &inventory];
        lab.here(&[&play, playbook].concat()).exits(0).says("VERIFIED");
        mislabelled += &guests[members - 1].run(MISLABELLED).exits(0).stdout;
    };
    play(1, &["bootstrap-from-backup", "-e", &backup]);
    let age = include_str!("../support/age.sh");
    let expires = "age member-node1.pem member-node1-key.pem ca.pem ca-key.pem '5 days'";
    guests[0].run(&format!("{age}cd /etc/ssl/etcd/ssl && {expires} && restorecon -R .")).exits(0);
    play(1, &["recover-certificates"]);
    play(2, &["grow-etcd"]);
    assert!(mislabelled.is_empty(), "{mislabelled}");
    for guest in &guests {
        let read = "getenforce && set -a && . /etc/etcd.env && etcdctl --dial-timeout 30s get /before/0019";
        guest.run(read).exits(0).says("Enforcing").says("value-19");
    }
}
