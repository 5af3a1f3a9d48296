//! Tests the reset of a network in namespaces of its own. Interfaces, mounts and iptables are real. Cilium, `tc` and
//! `nft` are stand-ins.

use super::RESET;
use std::process::Command;

/// What Cilium and kube-proxy in nftables mode leave behind, next to things of the host's own.
const NODE: &str = r#"set -e
kubeadm_files=/var/lib/kubelet
mount -t sysfs none /sys
for path in /run /var/lib /sys/fs/bpf; do mount -t tmpfs none $path; done
ip link add cilium_host type veth peer name cilium_net
ip link add lxc0123456789ab type veth peer name lxc_health
ip link add lxcbr0 type bridge
mkdir -p /run/cilium/cgroupv2 /run/cilium/state /run/bin /run/nft /sys/fs/bpf/cilium/socketlb /sys/fs/bpf/tc/globals
mount -t tmpfs none /run/cilium/cgroupv2
touch /sys/fs/bpf/tc/globals/cilium_calls_1 /sys/fs/bpf/tc/globals/other
iptables -N CILIUM_INPUT
iptables -A INPUT -m comment --comment 'cilium-feeder: CILIUM_INPUT' -j CILIUM_INPUT
iptables -A INPUT -p tcp --dport 22 -j ACCEPT
touch '/run/nft/table ip kube-proxy' '/run/nft/table ip6 kube-proxy' '/run/nft/table inet firewalld'
for one in '1 cil_from_netdev-lxcbr0' '2 other'; do
    echo "filter protocol all pref ${one% *} bpf chain 0 handle 0x1 ${one#* } direct-action not_in_hw id 7"
done >/run/lxcbr0-ingress
cat >/run/bin/nft <<'END'
#!/bin/sh
case $1 in list) ls /run/nft ;; delete) shift && rm "/run/nft/$*" ;; esac
END
cat >/run/bin/tc <<'END'
#!/bin/sh
case $2 in
show) cat "/run/$4-$5" ;;
delete) [ -e /run/stuck ] || sed -i "/ pref $7 /d" "/run/$4-$5" ;;
esac
END
chmod 755 /run/bin/*
PATH=/run/bin:$PATH:/usr/sbin kept=/run/kept kubelet_root=/var/lib/kubelet flush=yes
set +e
"#;

const LEFT: &str = "ls -d /sys/class/net/lxc* /sys/class/net/cilium* /run/cilium /sys/fs/bpf/cilium /sys/fs/bpf/tc/globals/* \
    /run/nft/*; cut -d ' ' -f 11 /run/lxcbr0-ingress; iptables -S | grep -v -e -P";

fn after(script: &str) -> String {
    let mut shell = Command::new("unshare");
    let output = shell
        .args(["--mount", "--net", "sh", "-c", &[NODE, RESET, script].concat()])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn cilium_and_the_tables_of_kube_proxy_are_removed_and_nothing_else() {
    let left = after(&format!(
        "for one in mounts state network rules; do step $one; done | grep ^left; {LEFT}"
    ));
    let own = "/run/nft/table inet firewalld\n/sys/class/net/lxcbr0\n/sys/fs/bpf/tc/globals/other\nother\n\
               -A INPUT -p tcp -m tcp --dport 22 -j ACCEPT\n";
    assert_eq!(left, own);
}

/// Without its maps, a program that is still attached would drop the host's packets.
#[test]
fn a_filter_that_stays_keeps_its_maps_and_is_reported() {
    let left = after("touch /run/stuck; step network | grep ^left; ls /sys/fs/bpf/tc/globals");
    assert_eq!(
        left,
        "left\tdelete Cilium's filter on lxcbr0 ingress pref 1 handle 0x1\ncilium_calls_1\nother\n"
    );
}
