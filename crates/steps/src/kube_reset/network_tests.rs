//! Tests the reset of a network in namespaces of its own. Interfaces, mounts and iptables are real. Cilium, `tc` and
//! `nft` are stand-ins.

use super::{Host, steps};
use crate::{Args, Context, Outcome};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_ssh::{BoxStream, Command, Connection, LocalConnection, Output, TransportError};
use serde_json::json;
use std::io::Read as _;
use std::process::Stdio;
use std::sync::Arc;

/// What Cilium and kube-proxy in nftables mode leave behind, next to things of the host's own.
const NODE: &str = r#"set -e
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
echo && read -r _
"#;

const LEFT: &str = "ls -d /sys/class/net/lxc* /sys/class/net/cilium* /run/cilium /sys/fs/bpf/cilium /sys/fs/bpf/tc/globals/* \
    /run/nft/*; cut -d ' ' -f 11 /run/lxcbr0-ingress; iptables -S | grep -v -e -P";

/// This machine, in the namespaces of the process with this ID.
#[derive(Debug)]
struct Inside(u32);

#[async_trait]
impl Connection for Inside {
    fn host(&self) -> &'static str {
        "inside"
    }

    async fn run(&self, command: Command) -> Result<Output, TransportError> {
        let script = format!("exec nsenter -t {} -m -n sh -c {}", self.0, quote(&command.script));
        LocalConnection::new("inside").run(Command { script, ..command }).await
    }

    async fn open_tcp(&self, _: &str, _: u16) -> Result<BoxStream, TransportError> {
        unreachable!("a reset opens no port")
    }
}

/// Resets the mounts, the state and the network after a script, and returns the output of another.
async fn reset(before: &str, after: &str) -> (Outcome, String) {
    let mut shell = std::process::Command::new("unshare");
    shell.args(["--mount", "--net", "sh", "-c", NODE]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let (mut node, directory) = (shell.spawn().unwrap(), tempfile::tempdir().unwrap());
    node.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    let context = rrecover_testing::etcd::context("inside", directory.path());
    let context = Context { connection: Arc::new(Inside(node.id())), ..context };
    let args = json!({"bin_dir": "/run/bin"});
    let args = Args(args.as_object().unwrap().clone());
    context.sh(before).await.unwrap();
    let outcome =
        Host::read(&context, &args).await.unwrap().reset(&steps(true)[2..6]).await.unwrap();
    let left = context.sh(after).await.unwrap().stdout_text();
    node.wait().unwrap();
    (outcome, left)
}

#[tokio::test]
async fn cilium_and_the_tables_of_kube_proxy_are_removed_and_nothing_else() {
    let (outcome, left) = reset(":", LEFT).await;
    assert!(!outcome.failed, "{outcome:?}");
    let own = "/run/nft/table inet firewalld\n/sys/class/net/lxcbr0\n/sys/fs/bpf/tc/globals/other\nother\n\
               -A INPUT -p tcp -m tcp --dport 22 -j ACCEPT\n";
    assert_eq!(left, own);
}

/// Without its maps, a program that is still attached would drop the host's packets.
#[tokio::test]
async fn a_filter_that_stays_keeps_its_maps_and_is_reported() {
    let (outcome, left) = reset("touch /run/stuck", "ls /sys/fs/bpf/tc/globals").await;
    let filter = "delete Cilium's filter on lxcbr0 ingress pref 1 handle 0x1";
    assert_eq!((&outcome.values["remains"], &*left), (&json!([filter]), "cilium_calls_1\nother\n"));
}
