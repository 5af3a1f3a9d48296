//! Tests `kube_reset` in a systemd container that holds a kubelet's leftovers. The container runtimes' clients are
//! simulated; mounts, processes, interfaces and files are real.

use crate::support::modules::Container;
use rrecover_playbook::modules::{ModuleError, Outcome};
use serde_json::{Value, json};

slow!(a_host_that_leaves_keeps_what_cannot_be_made_anew);

/// A node: kubelet, certificates, a process in a pod's cgroup, mounts, an interface.
const NODE: &str = r#"set -eu
cp /bin/sleep /usr/local/bin/kubelet
printf '[Service]\nExecStart=/usr/local/bin/kubelet infinity\n[Install]\nWantedBy=multi-user.target\n' \
    >/etc/systemd/system/kubelet.service
mkdir -p /etc/systemd/system/kubelet.service.d
printf '[Service]\nRestart=always\n' >/etc/systemd/system/kubelet.service.d/10-kubeadm.conf
systemctl daemon-reload
systemctl enable --now kubelet
pki=/var/lib/kubelet/pki
mkdir -p /etc/kubernetes/manifests /etc/kubernetes/ssl $pki /etc/cni/net.d /etc/nginx /etc/haproxy \
    /var/lib/cni/networks /run/calico
openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj '/O=system:nodes/CN=system:node:w1' \
    -keyout $pki/key.pem -out $pki/cert.pem 2>/dev/null
cat $pki/cert.pem $pki/key.pem >$pki/kubelet-client-current.pem
printf 'users:\n- name: a\n  user:\n    client-certificate: %s/kubelet-client-current.pem\n' $pki \
    >/etc/kubernetes/kubelet.conf
echo proxy >/etc/kubernetes/manifests/nginx-proxy.yml
for path in /etc/kubernetes/ssl/ca.key /etc/cni/net.d/10-x.conflist /etc/cni/net.d/.hidden \
    /etc/nginx/nginx.conf /etc/haproxy/haproxy.cfg /var/lib/kubelet/config.yaml \
    /var/lib/kubelet/cpu_manager_state /var/lib/cni/networks/10.0.0.1 /run/calico/x; do
    echo "$path" >"$path"
done
mkdir -p '/var/lib/kubelet/pods/a b/volumes/mem' /var/lib/kubelet/pods/c/volumes/local /srv/gold
echo gold >/srv/gold/file
mount -t tmpfs none '/var/lib/kubelet/pods/a b/volumes/mem'
mkdir '/var/lib/kubelet/pods/a b/volumes/mem/deep'
mount --bind /srv/gold '/var/lib/kubelet/pods/a b/volumes/mem/deep'
mount --bind /srv/gold /var/lib/kubelet/pods/c/volumes/local
systemd-run --quiet --slice=kubepods-burstable.slice --unit=pod sleep infinity
systemd-run --quiet --unit=beside sleep infinity
ip link add cni0 type bridge
ip link add cali0 type bridge
iptables -P FORWARD DROP
iptables -N KUBE-FIREWALL
iptables -A INPUT -j KUBE-FIREWALL
iptables -A INPUT -p tcp --dport 22 -j ACCEPT
mkdir -p /var/lib/etcd/member /etc/ssl/etcd/ssl
echo data >/var/lib/etcd/member/db
echo key >/etc/ssl/etcd/ssl/ca-key.pem
echo env >/etc/etcd.env
"#;

/// What must not change when a reset is refused, or only looks.
const PICTURE: &str = "systemctl is-active kubelet pod beside; systemctl is-enabled kubelet; \
    find /etc/kubernetes /etc/cni /etc/nginx /etc/haproxy /var/lib/kubelet /var/lib/cni /run/calico \
    /var/lib/rrecover /var/lib/etcd 2>/dev/null | sort; cut -d ' ' -f 5 /proc/self/mountinfo; \
    ls /sys/class/net; iptables-save | grep -v '^#'";

struct Node(Container);

impl Node {
    async fn sh(&self, script: &str) -> String {
        self.0.host.sh(script).await
    }

    async fn reset(&self, args: &Value) -> Outcome {
        let outcome = self.0.host.run("kube_reset", args.clone()).await;
        outcome.unwrap_or_else(|error| panic!("{args}: {error}"))
    }

    async fn refused(&self, args: Value) -> String {
        let before = self.sh(PICTURE).await;
        let outcome = self.0.host.run("kube_reset", args.clone()).await;
        assert_eq!(self.sh(PICTURE).await, before, "{args}");
        match outcome {
            Err(ModuleError::Refused { reason, hint }) => format!("{reason} | {hint}"),
            other => panic!("{args}: {other:?}"),
        }
    }
}

fn texts(outcome: &Outcome, key: &str) -> Vec<String> {
    let list = outcome.values[key].as_array().unwrap().iter();
    list.map(|item| item.as_str().unwrap().to_owned()).collect()
}

async fn a_host_that_leaves_keeps_what_cannot_be_made_anew() {
    let node = Node(Container::boot("reset", &[]).await);
    node.sh(NODE).await;
    only_the_right_host_is_reset(&node).await;
    check_mode_lists_and_writes_nothing(&node).await;
    a_busy_mount_stops_it(&node).await;
    the_rest_goes(&node).await;
    a_second_run_finds_nothing(&node).await;
    clients_of_runtimes_are_asked(&node).await;
}

slow!(a_linked_directory_is_emptied_and_a_volume_of_any_name_is_unmounted);

async fn a_linked_directory_is_emptied_and_a_volume_of_any_name_is_unmounted() {
    let node = Node(Container::boot("reset-linked", &[]).await);
    node.sh(NODE).await;
    node.sh(r#"mv /etc/kubernetes /srv/; ln -s /srv/kubernetes /etc/
        volume=/var/lib/kubelet/pods/c/$(printf 'donn\351es'); mkdir "$volume"; mount --bind /srv/gold "$volume""#)
        .await;
    let outcome = node.reset(&json!({"node": "w1"})).await;
    assert!(!outcome.failed, "{}", outcome.msg);
    let left = "ls -A /etc/kubernetes/; grep -a kubelet /proc/self/mountinfo; cat /srv/gold/file";
    assert_eq!(node.sh(left).await.trim(), "gold");
}

async fn only_the_right_host_is_reset(node: &Node) {
    let said = node.refused(json!({"node": "w10"})).await;
    assert!(
        said.contains("the kubelet's certificate is for `system:node:w1`, not `system:node:w10`"),
        "{said}"
    );
    node.sh("echo etcd >/etc/kubernetes/manifests/etcd.yaml").await;
    let said = node.refused(json!({"node": "w1"})).await;
    assert!(said.contains("an etcd member") && said.contains("stacked_etcd_removed"), "{said}");
    node.sh("rm /etc/kubernetes/manifests/etcd.yaml").await;
    node.sh("mv /var/lib/kubelet/pki /var/lib/kubelet/gone").await;
    let said = node.refused(json!({"node": "w1"})).await;
    assert!(said.contains("references no certificate"), "{said}");
    node.sh("mv /var/lib/kubelet/gone /var/lib/kubelet/pki").await;
    for directory in ["/etc", "/var/lib/rrecover"] {
        let args = json!({"node": "w1", "kube_config_dir": directory});
        let outcome = node.0.host.run("kube_reset", args).await;
        assert!(matches!(outcome, Err(ModuleError::Argument { .. })), "{directory}: {outcome:?}");
    }
    // A directory of somebody else's holds nothing of Kubernetes.
    node.sh("mv /var/lib/kubelet/pki /var/lib/kubelet/gone").await;
    let said = node.refused(json!({"node": "w1", "kube_config_dir": "/etc/haproxy"})).await;
    assert!(said.contains("contains no Kubernetes files"), "{said}");
    node.sh("mv /var/lib/kubelet/gone /var/lib/kubelet/pki").await;
}

async fn check_mode_lists_and_writes_nothing(node: &Node) {
    let before = node.sh(PICTURE).await;
    let would = node.0.host.check("kube_reset", json!({"node": "w1"})).await.unwrap();
    assert_eq!(node.sh(PICTURE).await, before);
    assert!(would.changed && would.msg.starts_with("would stop the kubelet"), "{would:?}");
    let steps = texts(&would, "steps");
    for step in [
        "disable the kubelet",
        "unmount /var/lib/kubelet/pods/a b/volumes/mem/deep",
        "remove /var/lib/kubelet/pods",
        "delete the interface cni0",
        "move /etc/nginx aside",
        "move /etc/kubernetes aside",
    ] {
        assert!(steps.iter().any(|found| found == step), "{step}: {steps:#?}");
    }
    assert!(
        steps.iter().any(|step| step.starts_with("kill process ") && step.ends_with("(sleep)"))
    );
    let others = |step: &&String| {
        ["haproxy", "etcd", "iptables", "cali0"].iter().any(|word| step.contains(word))
    };
    assert_eq!(steps.iter().find(others), None);
}

/// What is behind a mount that stays may be a volume's only copy.
async fn a_busy_mount_stops_it(node: &Node) {
    node.sh(
        "systemd-run --quiet --unit=busy --working-directory=/var/lib/kubelet/pods/c/volumes/local \
             sleep infinity",
    )
    .await;
    let outcome = node.reset(&json!({"node": "w1"})).await;
    assert!(outcome.failed && outcome.changed, "{outcome:?}");
    assert_eq!(texts(&outcome, "remains"), ["unmount /var/lib/kubelet/pods/c/volumes/local"]);
    assert!(
        outcome.msg.contains("busy") && outcome.msg.contains("stop the kubelet"),
        "{outcome:?}"
    );
    assert_eq!(node.sh("cat /srv/gold/file").await, "gold\n");
    let there = "ls /etc/kubernetes/kubelet.conf /var/lib/kubelet/cpu_manager_state";
    assert_eq!(node.sh(there).await.lines().count(), 2);
    node.sh("systemctl stop busy").await;
}

async fn the_rest_goes(node: &Node) {
    let files = "cd /var/lib/rrecover/RUN/reset && find . ! -type d | sort";
    let outcome = node.reset(&json!({"node": "w1", "flush_iptables": true})).await;
    assert!(outcome.changed && !outcome.failed, "{outcome:?}");
    assert_eq!(texts(&outcome, "remains"), Vec::<String>::new());
    assert_eq!(outcome.values["kept"], "/var/lib/rrecover/RUN/reset");
    let kept = node.sh(files).await;
    for path in [
        "./etc/cni/net.d/.hidden",
        "./etc/cni/net.d/10-x.conflist",
        "./etc/kubernetes/kubelet.conf",
        "./etc/kubernetes/manifests/nginx-proxy.yml",
        "./etc/kubernetes/ssl/ca.key",
        "./etc/nginx/nginx.conf",
        "./var/lib/kubelet/config.yaml",
        "./var/lib/kubelet/pki/kubelet-client-current.pem",
    ] {
        assert!(kept.lines().any(|line| line == path), "{path}: {kept}");
    }
    assert_eq!(node.sh("stat -c %a /var/lib/rrecover/RUN").await, "700\n");
    let state = "systemctl is-active kubelet pod; systemctl is-active beside; \
                 systemctl is-enabled kubelet || true";
    assert_eq!(node.sh(state).await, "inactive\ninactive\nactive\ndisabled\n");
    let gone = "for path in /etc/kubernetes /var/lib/kubelet/pods /var/lib/kubelet/pki /var/lib/cni \
                /run/calico /sys/class/net/cni0; do [ ! -e $path ] || echo $path; done; \
                grep /var/lib/kubelet /proc/self/mountinfo || true";
    assert_eq!(node.sh(gone).await, "");
    let stays = "cat /srv/gold/file /etc/haproxy/haproxy.cfg /var/lib/etcd/member/db \
                 /etc/ssl/etcd/ssl/ca-key.pem /etc/etcd.env && ls -d /etc/cni/net.d \
                 /sys/class/net/cali0 /etc/systemd/system/kubelet.service.d/10-kubeadm.conf";
    node.sh(stays).await;
    let rules = node.sh("iptables-save").await;
    assert!(!rules.contains("KUBE-"), "{rules}");
    assert!(rules.contains(":FORWARD DROP") && rules.contains("--dport 22 -j ACCEPT"), "{rules}");
}

async fn a_second_run_finds_nothing(node: &Node) {
    let args = json!({"node": "w1", "flush_iptables": true});
    let outcome = node.reset(&args).await;
    assert!(!outcome.changed && !outcome.failed, "{outcome:?}");
    // Another join and another reset of the same run lose nothing of the first.
    // It was cut off before the kubelet had the certificate that its kubelet.conf leads to.
    node.sh(
        "mkdir -p /etc/kubernetes/manifests && cd /etc/kubernetes && echo new >admin.conf
             cp /var/lib/rrecover/RUN/reset/etc/kubernetes/kubelet.conf . && touch bootstrap-kubelet.conf",
    )
    .await;
    assert!(node.reset(&args).await.changed);
    let kept = "cat /var/lib/rrecover/RUN/reset/etc/kubernetes.1/admin.conf; \
                ls /var/lib/rrecover/RUN/reset/etc/kubernetes/kubelet.conf";
    assert!(node.sh(kept).await.starts_with("new\n"));
}

/// Each client keeps its list in a directory, and writes down what it was asked for.
async fn clients_of_runtimes_are_asked(node: &Node) {
    for (client, socket, list, removed) in [
        ("crictl", "/run/crio/crio.sock", "pods", "rmp"),
        ("nerdctl", "/run/containerd/containerd.sock", "ps", "rm"),
        ("ctr", "/run/containerd/containerd.sock", "containers ls", "containers rm"),
        ("docker", "/var/run/docker.sock", "ps", "rm"),
    ] {
        let play = format!(
            r#"set -eu
printf '[Socket]\nListenStream=%s\n' {socket} >/etc/systemd/system/played.socket
printf '[Service]\nExecStart=/bin/true\n' >/etc/systemd/system/played.service
systemctl daemon-reload; systemctl start played.socket
mkdir -p /run/played; touch /run/played/one /run/played/two
cat >/usr/local/bin/{client} <<'END'
#!/bin/sh
echo "$*" >>/run/played.log
for last; do :; done
case " $* " in
*' {list} '*) ls /run/played ;;
*' {removed} '*) rm "/run/played/$last" ;;
esac
END
chmod 755 /usr/local/bin/{client}"#
        );
        node.sh(&play).await;
        let outcome = node.reset(&json!({"node": "w1"})).await;
        let mut steps = texts(&outcome, "steps");
        steps.sort();
        let expected = [format!("remove one ({client})"), format!("remove two ({client})")];
        assert_eq!(steps, expected, "{outcome:?}");
        assert_eq!(node.sh("ls /run/played").await, "");
        let log = node.sh("cat /run/played.log").await;
        let label = client == "crictl" || log.contains("io.kubernetes.pod.uid");
        assert!(label && (client != "crictl" || log.contains("stopp one")), "{log}");
        let stop = format!(
            "systemctl stop played.socket; rm -r /usr/local/bin/{client} {socket} /run/played*"
        );
        node.sh(&stop).await;
    }
}
