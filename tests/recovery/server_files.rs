//! A new k3s server gets the files that its peer starts with, and nothing of that machine's identity or state.

use crate::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Spec};

/// A stand-in for a k3s server: the installer's files, without a process.
const SERVER: &str = r#"root=/var/lib/rancher/k3s
mkdir -p /etc/rancher/k3s/config.yaml.d /etc/rancher/agent /srv/prüfung $root/server/tls $root/agent/images
touch /usr/local/bin/k3s /usr/local/bin/k3s-killall.sh /etc/systemd/system/k3s.service.env /etc/rancher/k3s/k3s.yaml \
    /srv/prüfung/audit.yaml /srv/audit.log /srv/unused /srv/token:2027 /srv/oidc.crt /srv/machine.json \
    /srv/proxy.crt /etc/ssl/certs/ca-certificates.crt $root/server/token $root/server/tls/server-ca.crt $root/agent/images/all.tar
echo 'connectionInfoFile: /srv/machine.json' >/etc/rancher/agent/config.yaml
echo "etcd-cafile: $root/server/tls/server-ca.crt" >/etc/rancher/k3s/config.yaml
printf '%s\n' '# token-file: /srv/unused' 'token-file: /srv/token:2027' 'kube-apiserver-arg:' '- audit-log-path=/srv/audit.log' \
    '- "audit-policy-file=/srv/prüfung/audit.yaml"' >/etc/rancher/k3s/config.yaml.d/audit.yaml
echo 'vm.panic_on_oom=0' >/etc/sysctl.d/90-kubelet.conf
cat >/etc/systemd/system/k3s.service <<'END'
[Service]
EnvironmentFile=-/etc/systemd/system/k3s.service.env
EnvironmentFile=-/etc/default/k3s
Environment=SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt PROXY_CA=/srv/proxy.crt
ExecStartPre=-/bin/sh -c :
ExecStart=/usr/local/bin/k3s \
    server \
	'--kube-apiserver-arg=oidc-ca-file=/srv/oidc.crt' \

END
systemctl daemon-reload"#;

#[tokio::test]
async fn the_files_of_a_stand_in_for_k3s_are_listed() {
    let spec = Spec { etcd: 1, etcd_version: EtcdVersion::V3_5, ..Spec::new("") };
    let lab = Rehearsal::with("files", spec).await;
    lab.exec("node1", SERVER).await.unwrap();
    let (playbook, listed) = (lab.directory().join("list.yml"), "/tmp/listed");
    let tasks = serde_json::json!([
        {"server_files": {"unit": "k3s"}, "register": "listed"},
        {"copy": {"content": "{{ listed.files | join(' ') }}", "dest": listed}},
    ]);
    let play = serde_json::json!([{"hosts": "node1", "become": true, "tasks": tasks}]);
    std::fs::write(&playbook, play.to_string()).unwrap();
    lab.rrecover(&["play", playbook.to_str().unwrap(), "--yes"]).exits(0);

    let listed = lab.exec("node1", &format!("cat {listed}")).await.unwrap();
    let expected = [
        "/etc/rancher/k3s/config.yaml",
        "/etc/rancher/k3s/config.yaml.d/audit.yaml",
        "/etc/sysctl.d/90-kubelet.conf",
        "/etc/systemd/system/k3s.service",
        "/etc/systemd/system/k3s.service.env",
        "/srv/oidc.crt",
        "/srv/proxy.crt",
        "/srv/prüfung/audit.yaml",
        "/srv/token:2027",
        "/usr/local/bin/k3s",
        "/usr/local/bin/k3s-killall.sh",
        "/var/lib/rancher/k3s/agent/images/all.tar",
        "/var/lib/rancher/k3s/server/token",
    ];
    assert_eq!(Vec::from_iter(listed.split_whitespace()), expected);
}
