//! Clusters that neither Kubespray nor kubeadm laid out are looked at, and their members are
//! started; nothing else is touched.

use super::cut_off::kill_at;
use super::keys::Keys;
use super::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Flavour, Kubernetes, Spec};

ci!(
    an_etcd_that_no_unit_runs_is_seen_through_its_process,
    an_etcd_that_outlives_its_server_is_stopped_before_its_data_moves
);
slow!(
    openshift_3_has_its_members_started_and_no_more,
    openshift_3_gets_its_members_back_and_its_masters_follow,
    openshift_3_gets_its_files_back_and_lets_a_member_go,
    openshift_3_retires_a_node_and_its_first_master,
    openshift_3_has_etcd_in_static_pods,
    openshift_3_tells_flannel_who_the_members_are,
    openshift_3_gets_data_of_etcds_version_2_back
);

/// Puts etcd where OpenShift 3 has it.
const OKD3: &str = "systemctl stop etcd
    mkdir -p /etc/etcd
    mv /etc/ssl/etcd/ssl/ca.pem /etc/etcd/ca.crt
    mv /etc/ssl/etcd/ssl/member-$(hostname).pem /etc/etcd/server.crt
    mv /etc/ssl/etcd/ssl/member-$(hostname)-key.pem /etc/etcd/server.key
    cp /etc/etcd/server.crt /etc/etcd/peer.crt
    rm -r /etc/ssl/etcd
    sed -e 's#/etc/ssl/etcd/ssl/ca.pem#/etc/etcd/ca.crt#' -e 's#/etc/ssl/etcd/ssl/[^ ]*-key.pem#/etc/etcd/server.key#' \
        -e 's#/etc/ssl/etcd/ssl/[^ ]*.pem#/etc/etcd/server.crt#' /etc/etcd.env >/etc/etcd/etcd.conf
    rm /etc/etcd.env
    sed -i 's#/etc/etcd.env#/etc/etcd/etcd.conf#' /etc/systemd/system/etcd.service
    systemctl daemon-reload";

/// Lets a kubelet run etcd, as masters of OpenShift 3.10 do. `origin-node` stands for it: it runs the manifest in a PID
/// namespace of its own, with programs that the host itself has not. `docker` is a stand-in that only has the image.
const PODS: &str = r#"set -eu
    systemctl disable --now etcd
    rm /usr/lib/systemd/system/etcd.service
    systemctl daemon-reload
    image=/var/lib/docker/overlay2/etcd/diff/usr/local/bin
    mkdir -p $image /etc/origin/node/pods
    mv /usr/bin/etcd /usr/bin/etcdutl $image/
    cp /usr/bin/etcdctl $image/
    printf '%s\n' 'kind: Pod' 'spec:' '  containers:' '  - name: etcd' '    image: quay.io/coreos/etcd:v3' \
        '    args:' '    - |' '      set -o allexport' '      . /etc/etcd/etcd.conf' '      exec etcd' \
        "    livenessProbe: {exec: {command: [etcdctl, --endpoints, 'https://$(hostname -i):2379', cluster-health]}}" \
        >/etc/origin/node/pods/etcd.yaml
    cat >/usr/bin/origin-node <<'END'
#!/bin/sh
manifest=/etc/origin/node/pods/etcd.yaml
while sleep 1; do
    [ -f $manifest ] || continue
    sed -n '/set -o/,/exec/ s/^      //p' $manifest >/run/etcd-pod
    unshare --pid --fork --mount --kill-child \
        sh -c 'mount --bind /var/lib/docker/overlay2/etcd/diff/usr/local/bin /usr/local/bin && PATH=/usr/local/bin:$PATH && . /run/etcd-pod' &
    while [ -f $manifest ] && kill -0 $! 2>/dev/null; do sleep 1; done
    pkill -P $! 2>/dev/null
    wait $!
done
END
    printf '%s\n' '#!/bin/sh' "[ \$1 != cp ] || exec cp $image/\${3##*/} \$4" \
        'case $1 in image | create | rm) ;; *) exit 1 ;; esac' >/usr/bin/docker
    chmod 0755 /usr/bin/origin-node /usr/bin/docker
    printf '%s\n' '[Service]' 'ExecStart=/usr/bin/origin-node' 'Restart=always' '[Install]' \
        'WantedBy=multi-user.target' >/etc/systemd/system/origin-node.service
    systemctl enable --now origin-node"#;

/// Lets somebody else run etcd, with arguments, and nothing left of its unit and settings.
const RKE1: &str = "systemctl disable --now etcd
    sed -n 's/^ETCD_\\([A-Z_]*\\)=/\\1=/p' /etc/etcd.env | grep -v -e PROXY -e '^LOG' |
        while IFS='=' read -r name value; do
            printf -- '--%s=%s\\n' \"$(echo \"$name\" | tr A-Z_ a-z-)\" \"$value\"
        done >/root/arguments
    rm /etc/etcd.env /etc/systemd/system/etcd.service
    systemctl daemon-reload
    mv /etc/ssl/etcd/ssl /etc/ssl/elsewhere
    sed -i 's#/etc/ssl/etcd/ssl/#/etc/ssl/elsewhere/#' /root/arguments
    mkdir -p /etc/kubernetes/ssl
    touch /etc/kubernetes/ssl/kube-ca.pem
    systemd-run --quiet --unit somebody xargs -a /root/arguments /usr/local/bin/etcd";

impl Rehearsal {
    /// Its inventory says nothing of how etcd is run, as that of another installer. The lab writes that
    /// anew with the groups.
    fn forget_deployment(&self) {
        let path = self.inventory_path().join("group_vars/all/all.yml");
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, text.replace("etcd_deployment_type: host\n", "")).unwrap();
    }
}

async fn openshift_3_has_its_members_started_and_no_more() {
    let mut lab = Rehearsal::three("okd3", EtcdVersion::V3_5).await;
    lab.forget_deployment();
    for host in ["node1", "node2", "node3"] {
        lab.exec(host, OKD3).await.unwrap();
    }
    lab.exec("node1", "systemctl start --no-block etcd").await.unwrap();
    lab.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 voters healthy");

    lab.exec("node3", "systemctl stop etcd; rm -r /var/lib/etcd/member").await.unwrap();
    let hosts = ["node1", "node2", "node3"];
    let before = lab.listing(&hosts).await;
    lab.groups(&hosts, &["node3"]);
    lab.forget_deployment();
    lab.recover(&[]).exits(3).says("the layout of `okd3`").says("OSEv3");
    assert_eq!(lab.listing(&hosts).await, before);
}

async fn an_etcd_that_no_unit_runs_is_seen_through_its_process() {
    let lab = Rehearsal::with("rke1", Spec { etcd: 1, ..Spec::new("") }).await;
    lab.forget_deployment();
    lab.exec("node1", RKE1).await.unwrap();
    lab.rrecover(&["diagnose"]).exits(0).says("etcd is healthy: 1 of 1 voters healthy");
}

async fn openshift_3_gets_its_members_back_and_its_masters_follow() {
    let spec = Spec { etcd: 2, flavour: Flavour::Okd3, spare: 1, ..Spec::new("") };
    let mut lab = Rehearsal::with("openshift3", spec).await;
    lab.rrecover(&["diagnose"]).exits(0).says("2 of 2 voters healthy");

    // The quorum is lost with it; another host takes its place.
    lab.kill("node2").await.unwrap();
    lab.groups(&["node1", "node3"], &["node2"]);
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_cluster(&["node1", "node3"]).await;
    lab.assert_keys("node3").await;
    let owner = "stat -c %U /var/lib/etcd/member /etc/etcd/peer.key /etc/etcd/ca/ca.key";
    assert_eq!(lab.exec("node3", owner).await.unwrap(), "etcd\netcd\nroot\n");

    let urls = "sed -n 's/^  - //p' /etc/origin/master/master-config.yaml | sort";
    let urls = lab.exec("node1", urls).await.unwrap();
    assert_eq!(urls, "https://node1:2379\nhttps://node3:2379\n");
    let healthz = "curl --silent --insecure https://127.0.0.1:8443/healthz";
    assert_eq!(lab.exec("node1", healthz).await.unwrap(), "ok\n");
    lab.recover(&[]).exits(0).says("no changes needed");
}

async fn openshift_3_gets_its_files_back_and_lets_a_member_go() {
    let spec = Spec { etcd: 2, flavour: Flavour::Okd3, ..Spec::new("") };
    let lab = Rehearsal::with("openshift3-files", spec).await;
    let trust =
        "cp /etc/etcd/ca.crt /usr/local/share/ca-certificates/own.crt && update-ca-certificates";
    lab.exec("node1", trust).await.unwrap();
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let file = |name: &str| keys.file(name).display().to_string();
    let (recipient, signs, signer) =
        (keys.recipient("ours"), file("ours.ssh"), file("ours.ssh.pub"));
    let place = ["--store", store.path().to_str().unwrap(), "--cluster", "prod"];
    let create = ["backup", "create", "--recipient", &recipient, "--sign-with", &signs];
    lab.rrecover(&[&create[..], &place].concat()).exits(0);
    let opened = store.path().join("opened").display().to_string();
    let identity = file("ours");
    let fetch =
        ["backup", "fetch", "--signer", &signer, "--identity", &identity, "--into", &opened];
    lab.here(&[&fetch[..], &place].concat()).exits(0);

    let lose =
        "echo broken >/etc/origin/master/master-config.yaml; systemctl restart origin-master-api
                rm /usr/local/share/ca-certificates/own.crt; update-ca-certificates --fresh";
    lab.exec("node1", lose).await.unwrap();
    let backup = format!("backup={opened}");
    let files = "files=/etc/origin,/usr/local/share/ca-certificates";
    lab.rrecover(&["play", "restore-files", "--yes", "-e", &backup, "-e", files]).exits(0);
    let back = "test -e /etc/ssl/certs/own.pem && curl --silent --insecure --retry 20 --retry-connrefused \
                --retry-delay 1 https://127.0.0.1:8443/healthz";
    assert_eq!(lab.exec("node1", back).await.unwrap(), "ok\n");

    let removed = lab.rrecover(&["play", "remove-etcd", "--yes", "-e", "node=node2"]).exits(0);
    removed.says("take node2 out of the inventory");
    let urls = "sed -n 's/^  - //p' /etc/origin/master/master-config.yaml";
    assert_eq!(lab.exec("node2", urls).await.unwrap(), "https://node1:2379\n");
    assert_eq!(lab.members("node1").await.len(), 1);
}

/// A pod that nobody makes again, bound to a node.
const POD: &str = r#"kubectl create -f - <<END
{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "on-$node", "namespace": "default"},
 "spec": {"nodeName": "$node", "containers": [{"name": "c", "image": "nothing"}]}}
END"#;

async fn openshift_3_retires_a_node_and_its_first_master() {
    let kubernetes =
        Kubernetes { control_plane: 3, workers: 1, stacked_etcd: false, haproxy: true };
    let flavour = Flavour::Okd3;
    let spec = Spec { flavour, kubernetes: Some(kubernetes), ..Spec::new("") };
    let lab = Rehearsal::with("openshift3-nodes", spec).await;
    let admin = "export KUBECONFIG=/etc/origin/master/admin.kubeconfig";
    for node in ["node1", "node4"] {
        lab.exec("node2", &format!("{admin}; node={node}; {POD}")).await.unwrap();
    }
    let seen = format!("{admin}; kubectl get nodes,pods -o name | tr '\\n' ' '");
    let balanced =
        "sed -n 's/^ *server *//p' /etc/haproxy/haproxy.cfg | cut -d ' ' -f 1 | tr '\\n' ' '";
    let on = "systemctl is-active origin-node origin-master-api origin-master-controllers etcd
        systemctl is-enabled origin-node origin-master-api origin-master-controllers etcd";

    // The lines are gone by then, and haproxy may not know it.
    assert!(kill_at(&lab, &["deprecate-node", "-enode=node4"], "reload-haproxy"));
    let process = lab.exec("lb", "pgrep -nx haproxy").await.unwrap();
    lab.rrecover(&["play", "deprecate-node", "--yes", "-e", "node=node4"]).exits(0);
    assert_ne!(lab.exec("lb", "pgrep -nx haproxy").await.unwrap(), process);
    let left = lab.exec("node2", &seen).await.unwrap();
    assert_eq!(left, "node/node1 node/node2 node/node3 pod/on-node1 ");
    assert_eq!(lab.exec("lb", balanced).await.unwrap(), "node1 node2 node3 ");
    let stopped = "systemctl is-active origin-node; systemctl is-enabled origin-node; true";
    assert_eq!(lab.exec("node4", stopped).await.unwrap(), "inactive\ndisabled\n");

    let first = ["play", "deprecate-master", "--yes", "-e", "node=node1"];
    lab.rrecover(&first).exits(0).says("rrecover inventory remove node1");
    assert_eq!(lab.exec("node2", &seen).await.unwrap(), "node/node2 node/node3 ");
    assert_eq!(lab.exec("lb", balanced).await.unwrap(), "node2 node3 ");
    let stopped = lab.run("node1", on).await.unwrap().stdout;
    assert_eq!(stopped, "inactive\n".repeat(4) + &"disabled\n".repeat(4));
    lab.assert_cluster(&["node2", "node3"]).await;
    let urls = "sed -n 's/^  - //p' /etc/origin/master/master-config.yaml | sort";
    let urls = lab.exec("node3", urls).await.unwrap();
    assert_eq!(urls, "https://node2:2379\nhttps://node3:2379\n");
    lab.exec("node3", "test -s /etc/etcd/ca/ca.key").await.unwrap();
    lab.rrecover(&first).exits(0).says("no changes needed");
}

async fn openshift_3_has_etcd_in_static_pods() {
    let flavour = Flavour::Okd3;
    let lab = Rehearsal::with("openshift3-pods", Spec { flavour, ..Spec::new("") }).await;
    let hosts = ["node1", "node2", "node3"];
    futures_util::future::join_all(hosts.map(|host| lab.exec(host, PODS))).await;
    for host in hosts {
        lab.wait_for_quorum(host).await;
    }
    lab.rrecover(&["diagnose"]).exits(0).says("3 of 3 voters healthy");
    lab.rrecover(&["diagnose", "--exit-code"]).exits(12).says("[not-checked]");
    lab.rrecover(&["diagnose", "--exit-code", "-e", "rr_acknowledged=not-checked"]).exits(0);

    // Two of three lose their data.
    for host in ["node2", "node3"] {
        lab.exec(host, "rm -r /var/lib/etcd/member; pkill -KILL -x etcd").await.unwrap();
    }
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;
    assert_eq!(lab.members("node2").await.len(), 3);

    // One leaves, and is there again.
    lab.rrecover(&["play", "remove-etcd", "--yes", "-e", "node=node3"]).exits(0);
    let stopped = "ls /etc/origin/node/pods /etc/origin/node/pods-stopped; pgrep -x etcd";
    let stopped = lab.run("node3", stopped).await.unwrap().stdout;
    assert_eq!(stopped, "/etc/origin/node/pods:\n\n/etc/origin/node/pods-stopped:\netcd.yaml\n");
    assert_eq!(lab.members("node1").await.len(), 2);
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;
    assert_eq!(lab.members("node1").await.len(), 3);
    lab.exec("node3", "ls /etc/origin/node/pods/etcd.yaml").await.unwrap();
}

/// What stands for Flannel has its settings, and can be seen to restart.
const FLANNEL: &str = "mkdir -p /etc/sysconfig
    printf '%s\\n' FLANNEL_ETCD_ENDPOINTS=https://node1:2379,https://node2:2379 \
        FLANNEL_ETCD_PREFIX=/openshift.com/network >/etc/sysconfig/flanneld
    printf '%s\\n' '[Service]' 'ExecStart=/bin/sleep infinity' >/etc/systemd/system/flanneld.service
    systemctl daemon-reload; systemctl start flanneld";

async fn openshift_3_tells_flannel_who_the_members_are() {
    let spec = Spec { etcd: 2, flavour: Flavour::Okd3, ..Spec::new("") };
    let lab = Rehearsal::with("openshift3-flannel", spec).await;
    for host in ["node1", "node2"] {
        lab.exec(host, FLANNEL).await.unwrap();
    }
    let known = "head -n 1 /etc/sysconfig/flanneld";
    let start = "systemctl show flanneld --property ExecMainStartTimestampMonotonic";
    lab.rrecover(&["play", "remove-etcd", "--yes", "-e", "node=node2"]).exits(0);
    let mut starts = Vec::new();
    for host in ["node1", "node2"] {
        let told = lab.exec(host, known).await.unwrap();
        assert_eq!(told, "FLANNEL_ETCD_ENDPOINTS=https://node1:2379\n", "{host}");
        starts.push(lab.exec(host, start).await.unwrap());
    }

    // Somebody changed two lists by hand.
    let stale = "sed -i s/node1:2379/gone:2379/";
    lab.exec("node1", &format!("{stale} /etc/sysconfig/flanneld")).await.unwrap();
    lab.exec("node2", &format!("{stale} /etc/origin/master/master-config.yaml")).await.unwrap();
    lab.rrecover(&["play", "sync-etcd-endpoints", "--yes"]).exits(0);
    let told = lab.exec("node1", known).await.unwrap();
    assert_eq!(told, "FLANNEL_ETCD_ENDPOINTS=https://node1:2379\n");
    let urls = "sed -n 's/^  - //p' /etc/origin/master/master-config.yaml";
    assert_eq!(lab.exec("node2", urls).await.unwrap(), "https://node1:2379\n");
    assert_ne!(lab.exec("node1", start).await.unwrap(), starts[0], "it has to read its settings");
    assert_eq!(lab.exec("node2", start).await.unwrap(), starts[1], "nothing changed for it");
}

/// etcd's client of version 2, behind its settings.
const ETCDCTL2: &str = "set -a; . /etc/etcd/etcd.conf; ETCDCTL_API=2
    etcdctl2() { etcdctl --ca-file $ETCDCTL_CACERT --cert-file $ETCDCTL_CERT --key-file $ETCDCTL_KEY \"$@\"; }";

async fn openshift_3_gets_data_of_etcds_version_2_back() {
    let spec =
        Spec { etcd: 2, flavour: Flavour::Okd3, etcd_version: EtcdVersion::V3_4, ..Spec::new("") };
    let mut lab = Rehearsal::with("openshift3-v2", spec).await;
    let enable =
        "echo ETCD_ENABLE_V2=true >>/etc/etcd/etcd.conf; systemctl --no-block restart etcd";
    for host in ["node1", "node2"] {
        lab.exec(host, enable).await.unwrap();
    }
    lab.wait_for_quorum("node1").await;
    let network = "{\"Network\": \"10.1.0.0/16\"}\n\n";
    let write = format!(
        "{ETCDCTL2}\nprintf '%s' '{network}' | etcdctl2 set /openshift.com/network/config >&2
         etcdctl2 mkdir /openshift.com/empty >&2; printf %s '-- value' | etcdctl2 set /-odd >&2"
    );
    lab.exec("node1", &write).await.unwrap();
    let read = format!(
        "{ETCDCTL2}\netcdctl2 get /openshift.com/network/config; etcdctl2 ls -p --sort /openshift.com; etcdctl2 get /-odd"
    );
    let before = lab.exec("node1", &read).await.unwrap();
    assert!(before.starts_with(network) && before.contains("/openshift.com/empty/"), "{before}");
    let store = tempfile::tempdir().unwrap();
    let opened = lab.back_up("etcd", store.path());

    // With the quorum goes what no snapshot has.
    lab.kill("node2").await.unwrap();
    lab.groups(&["node1"], &["node2"]);
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node1").await;
    assert_eq!(lab.exec("node1", &read).await.unwrap(), before);

    let lose = format!("{ETCDCTL2}\netcdctl2 rm -r /openshift.com; etcdctl2 set /new key");
    lab.exec("node1", &lose).await.unwrap();
    let backup = format!("backup={}", opened.display());
    lab.rrecover(&["play", "restore-etcd-v2", "--yes", "-e", &backup]).exits(0);
    let after = lab.exec("node1", &read).await.unwrap();
    assert_eq!(after, before);
    let new = format!("{ETCDCTL2}\netcdctl2 get /new");
    assert_eq!(lab.exec("node1", &new).await.unwrap(), "key\n");
}

/// A stand-in for RKE2: a real etcd in its directory, which the server's unit leaves running.
async fn an_etcd_that_outlives_its_server_is_stopped_before_its_data_moves() {
    const INSTALL: &str = r"set -e; db=/var/lib/rancher/rke2/server/db
        systemctl disable --now etcd; mkdir -p $db; mv /var/lib/etcd $db/
        sed s,/var/lib/etcd,$db/etcd, /etc/etcd.env >/root/env; rm /etc/etcd.env /etc/systemd/system/etcd.service
        printf '%s\n' [Service] Type=notify NotifyAccess=all KillMode=process EnvironmentFile=/root/env \
            'ExecStart=sh -c etcd&wait' >/etc/systemd/system/rke2-server.service
        systemctl daemon-reload; systemctl start rke2-server; systemctl stop rke2-server; pgrep -x etcd";
    let lab = Rehearsal::with("orphaned", Spec { etcd: 1, ..Spec::new("") }).await;
    lab.exec("node1", INSTALL).await.unwrap();
    let inventory = lab.inventory_path().display().to_string();
    let rke2 = "-eetcd_deployment_type=embedded etcd_unit=rke2-server";
    let aside = "state=aside data_dir=/var/lib/rancher/rke2/server/db/etcd";
    lab.here(&["exec", "-i", &inventory, rke2, "node1", "-m", "etcd_restore", "--", aside])
        .exits(0);
    let moved =
        "! pgrep -x etcd && ls /var/lib/rancher/rke2/server/db/etcd.rrecover-*/member/snap/db";
    lab.exec("node1", moved).await.unwrap();
}
