//! Clusters that are not set up as the lab does it. Each goes through the same story: a host is replaced, a backup is
//! verified, two more hosts are replaced, and all are rebooted.

use super::keys::Keys;
use super::rehearsal::{ALL, Rehearsal};
use crate::{NEWEST, OLDEST};
use futures_util::future::join_all;
use rrecover_lab::{EtcdVersion, etcd_programs};
use std::process::Command;
use std::time::{Duration, Instant};

ci!(a_configuration_file_with_other_directories_for_data_log_and_certificates);
slow!(
    two_environment_files_and_a_linked_data_directory,
    a_drop_in_and_hosts_by_name,
    flags_of_a_unit_with_another_name,
    a_wrapper_script,
    debians_package,
    an_allowed_common_name,
    a_ca_whose_key_is_elsewhere,
    an_exported_playbook_moves_the_data_that_the_host_has,
    files_and_addresses_change_where_the_host_has_them,
);
crate::on_one_version!(slow: authentication);

/// What the scripts below start with. `variables` and `flags` print the lab's configuration in either form.
const STAGE: &str = r#"set -eu
systemctl disable --quiet --now etcd
mv /etc/etcd.env /run/etcd.env
unit=/etc/systemd/system/etcd.service name=etcd
sed -i /^EnvironmentFile/d $unit
variables() { grep ^ETCD_ /run/etcd.env; }
flags() {
    variables | awk '{ at = index($0, "="); name = tolower(substr($0, 6, at - 6)); gsub(/_/, "-", name)
        if (name != "proxy") print "--" name substr($0, at) }'
}
"#;

/// etcdctl with whichever certificate the host has.
const ETCDCTL: &str = r"export ETCDCTL_API=3 PATH=$PATH:/opt/etcd ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
ssl=/etc/ssl/etcd/ssl
export ETCDCTL_CACERT=$ssl/ca.pem ETCDCTL_CERT=$ssl/admin-$HOST.pem ETCDCTL_KEY=$ssl/admin-$HOST-key.pem
[ -d $ssl ] || ETCDCTL_CACERT=/etc/etcd/pki/ca.crt ETCDCTL_CERT=/etc/etcd/pki/peer.crt ETCDCTL_KEY=/etc/etcd/pki/peer.key
etcdctl --dial-timeout=20s --command-timeout=20s";

/// The certificates under the names of etcd's documentation.
const RENAME_CERTIFICATES: &str = r"mkdir -p /etc/etcd/pki; cd /etc/ssl/etcd/ssl
cp ca.pem /etc/etcd/pki/ca.crt; cp ca-key.pem /etc/etcd/pki/ca.key
for kind in server peer; do
    cp member-$HOST.pem /etc/etcd/pki/$kind.crt; cp member-$HOST-key.pem /etc/etcd/pki/$kind.key
done
cd /; rm -r /etc/ssl/etcd
sed -i -E 's,(ETCD_.*CA_FILE)=.*,\1=/etc/etcd/pki/ca.crt,
    s,(ETCD_CERT_FILE)=.*,\1=/etc/etcd/pki/server.crt,; s,(ETCD_KEY_FILE)=.*,\1=/etc/etcd/pki/server.key,
    s,(ETCD_PEER_CERT_FILE)=.*,\1=/etc/etcd/pki/peer.crt,; s,(ETCD_PEER_KEY_FILE)=.*,\1=/etc/etcd/pki/peer.key,' /run/etcd.env
";

async fn on(lab: &Rehearsal, host: &str, script: &str) -> String {
    lab.exec(host, &format!("HOST={host}\n{script}")).await.unwrap()
}

/// Sets all hosts up by this script, which may set `name` to another unit.
async fn staged(tag: &str, version: EtcdVersion, script: &str) -> Rehearsal {
    let lab = Rehearsal::three(tag, version).await;
    stage(&lab, script).await;
    lab
}

async fn stage(lab: &Rehearsal, script: &str) {
    let start = "systemctl daemon-reload; systemctl enable --quiet --now --no-block $name";
    let script = format!("{STAGE}{script}\n{start}");
    join_all(ALL.map(|host| on(lab, host, &script))).await;
    assert_whole(lab).await;
}

/// Waits until every host serves every key, in a cluster of three voters.
async fn assert_whole(lab: &Rehearsal) {
    let end = Instant::now() + Duration::from_secs(120);
    for host in ALL {
        let get = format!("HOST={host}\n{ETCDCTL} get --prefix /before/ --print-value-only");
        let get = format!("({get}) 2>/dev/null || ({get} --user root:secret)");
        let values = loop {
            match lab.exec(host, &get).await {
                Ok(values) => break values,
                Err(error) => assert!(Instant::now() < end, "{host}: {error}"),
            }
        };
        assert_eq!(values.lines().count(), 20, "{host}");
    }
    let members = on(lab, "node1", &format!("{ETCDCTL} member list")).await;
    let voters = members.lines().filter(|it| it.contains(", started,") && it.ends_with("false"));
    assert_eq!((voters.count(), members.lines().count()), (3, 3), "{members}");
}

/// The story. `prepare` changes the inventory after each change of its groups, and `check` has to succeed on every host in the
/// end.
async fn story(mut lab: Rehearsal, source: &str, check: &str, prepare: impl Fn(&Rehearsal)) {
    prepare(&lab);
    lab.rrecover(&["diagnose", "--layout"]).exits(0).says("3 of 3 voters healthy").says(source);
    for lost in [&["node3"][..], &["node1", "node2"]] {
        lab.lose(lost).await;
        prepare(&lab);
        lab.recover(&[]).exits(0);
        assert_whole(&lab).await;
        lab.groups(&ALL, &[]);
        prepare(&lab);
        back_up_and_verify(&lab, source);
    }
    join_all(ALL.map(async |host| {
        lab.stop(host).await.unwrap();
        lab.start(host).await.unwrap();
        on(&lab, host, &format!("set -e; test ! -e /etc/etcd.env\n{check}")).await;
    }))
    .await;
    assert_whole(&lab).await;
}

/// Fails unless a backup restores, and has the file `source`.
fn back_up_and_verify(lab: &Rehearsal, source: &str) {
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let opened = lab.back_up_with(&keys, "etcd,control-plane", store.path());
    let file = |name: &str| keys.file(name).display().to_string();
    let (signer, identity) = (file("ours.ssh.pub"), file("ours"));
    let verify =
        ["backup", "verify", "--signer", &signer, "--identity", &identity, "--on", "node3"];
    let place = ["--store", store.path().to_str().unwrap(), "--cluster", "lab"];
    lab.rrecover(&[&verify[..], &place].concat()).exits(0).says("etcd starts on the");
    let list = "tar -tf \"$(find \"$0\" -name '*node3*files.tar')\"";
    let listed = Command::new("sh").args(["-c", list]).arg(opened).output().unwrap();
    assert!(String::from_utf8_lossy(&listed.stdout).contains(&source[1..]), "{listed:?}");
}

async fn two_environment_files_and_a_linked_data_directory() {
    let script = r"mkdir /etc/etcd /srv/disk
        variables | grep -v _INITIAL_ >/etc/etcd/common.env; variables | grep _INITIAL_ >/etc/etcd/cluster.env
        sed -i '/^ExecStart/i EnvironmentFile=/etc/etcd/common.env\nEnvironmentFile=-/etc/etcd/cluster.env' $unit
        mv /var/lib/etcd /srv/disk/etcd; ln -s /srv/disk/etcd /var/lib/etcd";
    let lab = staged("env-files", NEWEST, script).await;
    // First with the link on the survivor: a new host has none.
    for host in &ALL[1..] {
        on(&lab, host, "systemctl stop etcd; rm -r /var/lib/etcd/member").await;
    }
    lab.recover(&[]).exits(0);
    on(&lab, "node1", "test -L /var/lib/etcd && ls /srv/disk/etcd.rrecover-*/member").await;
    let check =
        "grep -q STATE=existing /etc/etcd/cluster.env; ! grep _INITIAL_ /etc/etcd/common.env";
    story(lab, "/etc/etcd/cluster.env", check, |_| ()).await;
}

async fn a_drop_in_and_hosts_by_name() {
    let script = r#"mkdir $unit.d; { echo '[Service]'; variables | sed 's/.*/Environment="&"/'; } >$unit.d/cluster.conf"#;
    let source = "/etc/systemd/system/etcd.service.d/cluster.conf";
    // SSH still finds them, as it would by DNS.
    let by_name = |lab: &Rehearsal| {
        let script = r#"sed -i -E '/^node/s/ (ansible_host|ip|access_ip)=[0-9.]*//g' inventory.ini
            sed -i "s,  -o UserKnown,  -F $0/ssh_config -o UserKnown," group_vars/all/all.yml"#;
        let mut edit = Command::new("sh");
        edit.args(["-c", script]).arg(lab.directory()).current_dir(lab.inventory_path());
        assert!(edit.status().unwrap().success());
    };
    story(
        staged("drop-in", OLDEST, script).await,
        source,
        &format!("grep -q -e -rr- {source}"),
        by_name,
    )
    .await;
}

async fn flags_of_a_unit_with_another_name() {
    let script = r"mkdir /opt/etcd; mv /usr/local/bin/etcd* /opt/etcd/; name=store
        { sed '/^ExecStart/,$d' $unit; echo 'ExecStart=/opt/etcd/etcd \'; flags | sed 's/.*/  & \\/'; echo
          sed '1,/^ExecStart/d' $unit; } >/etc/systemd/system/store.service; rm $unit";
    let check = "systemctl is-enabled store; test ! -e /etc/systemd/system/etcd.service; test ! -e /usr/local/bin/etcd";
    story(
        staged("flags", NEWEST, script).await,
        "/etc/systemd/system/store.service",
        check,
        |_| (),
    )
    .await;
}

async fn a_wrapper_script() {
    let script = r#"{ echo '#!/bin/sh'; echo 'exec /usr/local/bin/etcd \'; flags | sed 's/.*/  & \\/'; echo '  "$@"'; } >/usr/local/sbin/run-etcd
        chmod 755 /usr/local/sbin/run-etcd; sed -i 's,^ExecStart=.*,ExecStart=/usr/local/sbin/run-etcd,' $unit"#;
    let source = "/usr/local/sbin/run-etcd";
    story(
        staged("wrapper", OLDEST, script).await,
        source,
        &format!("grep -q -e -rr- {source}"),
        |_| (),
    )
    .await;
}

async fn a_configuration_file_with_other_directories_for_data_log_and_certificates() {
    let script = r#"mkdir -p /srv/etcd /srv/log; mv /var/lib/etcd /srv/etcd/data; mv /srv/etcd/data/member/wal /srv/log/wal
        sed -i 's,^ETCD_DATA_DIR=.*,ETCD_DATA_DIR=/srv/etcd/data\nETCD_WAL_DIR=/srv/log/wal,; s/=True/=true/' /run/etcd.env
        yaml() { sed 's/^--//; s/=/: /; s/retention: 8/retention: "8"/'; }
        tls='(cert-file|key-file|trusted-ca-file|client-cert-auth)'
        { flags | grep -Ev "^--(peer-)?$tls" | yaml
          echo client-transport-security:; flags | grep -E "^--$tls" | yaml | sed 's/^/  /'
          echo peer-transport-security:; flags | grep -E "^--peer-$tls" | yaml | sed 's/^peer-/  /'; } >/etc/etcd/etcd.yml
        sed -i 's,^ExecStart=.*,& --config-file /etc/etcd/etcd.yml,' $unit"#;
    let lab = staged("yaml", NEWEST, &[RENAME_CERTIFICATES, script].concat()).await;
    lab.rrecover(&["diagnose"])
        .says("`etcd_data_dir: /var/lib/etcd`, but rrecover uses `/srv/etcd/data`");
    let check =
        "ls /srv/log/wal/*.wal; test ! -e /srv/etcd/data/member/wal; test ! -e /etc/ssl/etcd";
    story(lab, "/etc/etcd/etcd.yml", check, |_| ()).await;
}

/// The packages of the machine's own release, which is that of the hosts.
async fn debians_package() {
    let (lab, packages) = (Rehearsal::three("debian", OLDEST).await, tempfile::tempdir().unwrap());
    let hosts = ALL.map(|host| format!("rrecover-lab-{}-{host}", lab.name()));
    let fetch = "apt-get -qq update && apt-get -qq download etcd-server etcd-client pipexec &&
        for host; do docker cp . \"$host:/var/tmp/\" || exit; done";
    let fetched =
        Command::new("sh").args(["-c", fetch, "sh"]).args(hosts).current_dir(&packages).output();
    assert!(fetched.as_ref().unwrap().status.success(), "{fetched:?}");
    let script = r"rm $unit /usr/local/bin/etcd*; mv /var/lib/etcd /var/tmp/data; systemctl daemon-reload
        dpkg -i --force-depends /var/tmp/*.deb >&2; systemctl stop etcd
        rm -rf /var/lib/etcd/default; mv /var/tmp/data /var/lib/etcd/default; chown -R etcd: /var/lib/etcd
        variables | grep -v ^ETCD_DATA_DIR >>/etc/default/etcd";
    stage(&lab, script).await;
    let check = "test -s /var/lib/etcd/default/member/snap/db; test ! -e /etc/systemd/system/etcd.service
        systemctl show etcd -p User | grep -qx User=etcd; ! grep -e -rr- /lib/systemd/system/etcd.service";
    story(lab, "/etc/default/etcd", check, |_| ()).await;
}

async fn an_allowed_common_name() {
    let script = r"cd /etc/etcd/pki
        openssl ecparam -genkey -noout -name prime256v1 -out peer.key
        printf 'extendedKeyUsage=clientAuth,serverAuth\nsubjectAltName=IP:%s\n' $(hostname -I | cut -d ' ' -f 1) >/run/extensions
        openssl req -new -key peer.key -subj /O=Example/CN=etcd-peer |
            openssl x509 -req -CA ca.crt -CAkey ca.key -days 900 -set_serial 7 -extfile /run/extensions -out peer.crt
        { variables; echo ETCD_PEER_CERT_ALLOWED_CN=etcd-peer; } >/etc/etcd/variables
        sed -i '/^ExecStart/i EnvironmentFile=/etc/etcd/variables' $unit";
    let lab = staged("allowed-cn", NEWEST, &[RENAME_CERTIFICATES, script].concat()).await;
    let check = "openssl x509 -noout -text -nameopt RFC2253 -in /etc/etcd/pki/peer.crt >/run/shown
        grep -q 'Subject: CN=etcd-peer,O=Example' /run/shown; grep -q prime256v1 /run/shown";
    story(lab, "/etc/etcd/variables", check, |_| ()).await;
}

/// No certificate on the hosts is that of a user. The test's own client gets in by a password.
async fn authentication(version: EtcdVersion) {
    let script =
        r"variables >/etc/variables; sed -i '/^ExecStart/i EnvironmentFile=/etc/variables' $unit";
    let mut lab = staged("auth", version, script).await;
    for command in ["user add root:secret", "user grant-role root root", "auth enable"] {
        on(&lab, "node1", &format!("{ETCDCTL} {command}")).await;
    }
    lab.exec("node1", &format!("HOST=node1\n{ETCDCTL} get /before/0000")).await.unwrap_err();
    // A survivor that is stopped is read by an etcd on a copy of its data.
    lab.lose(&ALL[1..]).await;
    on(&lab, "node1", "systemctl stop etcd").await;
    lab.recover(&[]).exits(0);
    lab.groups(&ALL, &[]);
    lab.rrecover(&["play", "maintain-etcd", "--yes"]).exits(0);
    story(lab, "/etc/variables", "", |_| ()).await;
}

async fn a_ca_whose_key_is_elsewhere() {
    let (mut lab, signing) =
        (Rehearsal::three("elsewhere", NEWEST).await, tempfile::tempdir().unwrap());
    join_all(ALL.map(|host| on(&lab, host, "rm /etc/ssl/etcd/ssl/ca-key.pem"))).await;
    on(&lab, "node2", "systemctl stop etcd; rm -r /var/lib/etcd/member").await;
    lab.recover(&[]).exits(0);

    lab.lose(&["node3"]).await;
    lab.recover(&[]).exits(3).says("-e etcd_signing_dir=DIRECTORY");
    let directory = format!("-eetcd_signing_dir={}", signing.path().display());
    lab.recover(&[&directory]).exits(2).says("have to be signed");
    let sign = r#"for request in *.csr; do
        openssl x509 -req -in "$request" -copy_extensions copy -CA "$0/ca.pem" -CAkey "$0/ca-key.pem" -set_serial 9 \
            -days 365 -out "${request%.csr}.crt" || exit; done"#;
    let mut signer = Command::new("sh");
    signer.args(["-c", sign]).arg(lab.directory().join("pki")).current_dir(&signing);
    assert!(signer.output().unwrap().status.success());
    lab.recover(&[&directory]).exits(0);
    assert_whole(&lab).await;
    on(&lab, "node3", "rmdir /var/lib/rrecover/requests && test ! -e /etc/ssl/etcd/ssl/ca-key.pem")
        .await;
}

async fn an_exported_playbook_moves_the_data_that_the_host_has() {
    let script = r"mv /var/lib/etcd /srv/data; sed s,/var/lib/etcd,/srv/data, /run/etcd.env >/etc/etcd.env
        sed -i '/^ExecStart/i EnvironmentFile=/etc/etcd.env' $unit";
    let mut lab = staged("exported", NEWEST, script).await;
    on(&lab, "node3", "systemctl stop etcd; rm /srv/data/member/snap/db").await;
    lab.groups(&ALL, &["node3"]);
    let playbook =
        std::path::absolute("tests/fixtures/released/1b431c5/playbooks/recover-control-plane.yml")
            .unwrap();
    lab.rrecover(&["play", playbook.to_str().unwrap(), "--yes"]).exits(0);
    assert_whole(&lab).await;
    on(&lab, "node3", "ls /srv/data.rrecover-*/member/wal").await;
}

/// No path and no name is the default, and the inventory does not say so. The peer certificates expire in 45 days.
async fn files_and_addresses_change_where_the_host_has_them() {
    let script = r"mkdir /opt/store; variables >/opt/store/env
        sed -i '/^ExecStart/i EnvironmentFile=/opt/store/env' $unit
        name=store; mv $unit /etc/systemd/system/$name.service
        cd /etc/etcd/pki; openssl x509 -in peer.crt -x509toreq -key peer.key -copy_extensions copy -out /run/request
        printf '%s\n' [ca] default_ca=it [it] database=/run/issued rand_serial=yes policy=names copy_extensions=copy \
            default_md=sha256 [names] commonName=supplied >/run/ca.conf; : >/run/issued
        openssl ca -batch -notext -config /run/ca.conf -cert ca.crt -keyfile ca.key -outdir /run -in /run/request \
            -startdate 20200101000000Z -days 45 -out peer.crt";
    let lab =
        staged("elsewhere", EtcdVersion::V3_4, &format!("{RENAME_CERTIFICATES}{script}")).await;
    let process = async || on(&lab, "node2", "pgrep -x etcd").await;

    let store = tempfile::tempdir().unwrap();
    let backup = format!("backup={}", lab.back_up("etcd,control-plane", store.path()).display());
    on(&lab, "node2", "echo ETCD_LOG_LEVEL=error >>/opt/store/env").await;
    let before = process().await;
    let restore = |files| lab.rrecover(&["play", "restore-files", "--yes", "-e", &backup, files]);
    restore("-efiles=/opt/store").exits(0);
    assert_ne!(process().await, before, "etcd has not read the restored file");

    // An edit that etcd has run with is reverted only by the file's own name.
    on(&lab, "node2", "echo ETCD_LOG_LEVEL=warn >>/opt/store/env; systemctl restart store").await;
    assert_whole(&lab).await;
    restore("-efiles=/opt/store").exits(3).says("-e rr_repair=/opt/store/env");
    restore("-efiles=/opt/store/env").exits(0);

    let certificate = async || on(&lab, "node2", "cat /etc/etcd/pki/peer.crt").await;
    let before = certificate().await;
    let soon = "-erenew_before=60";
    lab.rrecover(&["play", "check-certificates", soon]).exits(2).says("peer.crt  expires soon");
    lab.rrecover(&["play", "recover-certificates", "--yes", soon]).exits(0).says("VERIFIED");
    assert_ne!(certificate().await, before);
    lab.rrecover(&["undo", "--yes"]).exits(0);
    assert_eq!(certificate().await, before);

    let path = lab.inventory_path().join("inventory.ini");
    let mut inventory = std::fs::read_to_string(&path).unwrap();
    let mut peer_urls = Vec::new();
    for host in ALL {
        let old = &lab.host(host).unwrap().address;
        let (network, number) = old.rsplit_once('.').unwrap();
        let new = format!("{network}.1{number}");
        on(&lab, host, &format!("ip address add {new}/24 dev eth0")).await;
        inventory = inventory.replace(&format!("ip={old}"), &format!("ip={new}"));
        peer_urls.push(format!("https://{new}:2380"));
    }
    std::fs::write(path, inventory).unwrap();
    lab.rrecover(&["play", "change-addresses", "--yes"]).exits(0);
    assert_whole(&lab).await;
    let members = on(&lab, "node1", &format!("{ETCDCTL} member list")).await;
    assert!(peer_urls.iter().all(|url| members.contains(url)), "{members}");

    let programs = etcd_programs(EtcdVersion::V3_5).await.unwrap();
    let programs = format!("etcd_programs={}", programs.display());
    let before = process().await;
    lab.rrecover(&["play", "update-etcd", "--yes", "-e", &programs, "-eetcd_unit=store"]).exits(0);
    assert_ne!(process().await, before, "the old binary still runs");
}
