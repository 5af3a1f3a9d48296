//! A cluster that the real RKE 1 has built lives through its guide. `rke up` has to succeed after each recovery.

use crate::cut_off::{Operator as _, kill_at};
use crate::rehearsal::{Ran, Rehearsal};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rrecover_lab::{EtcdVersion, Fault, Flavour, Groups, Kubernetes, KubernetesRelease, Spec};
use serde_json::Value;
use std::path::PathBuf;
use std::process::Command;

slow!(a_cluster_follows_the_guide);

const SSL: &str = "/etc/kubernetes/ssl";
const WORKLOAD: &str = include_str!("../../crates/lab/src/scripts/kube/workload.yml");

/// node1 and node2 are control planes, node3 and node4 are workers, and the first three are etcd hosts.
struct Rke {
    cluster: Rehearsal,
    /// The ConfigMaps that the API has acknowledged.
    written: Vec<String>,
}

async fn a_cluster_follows_the_guide() {
    let kubernetes =
        Kubernetes { control_plane: 2, workers: 2, stacked_etcd: false, haproxy: false };
    let spec = Spec {
        flavour: Flavour::Rke1,
        kubernetes: Some(kubernetes),
        kubernetes_release: KubernetesRelease::V1_30,
        etcd_version: EtcdVersion::V3_5,
        ..Spec::new("")
    };
    let mut rke = Rke { cluster: Rehearsal::with("rke1", spec).await, written: Vec::new() };
    rke.kubectl(&format!("apply -f - <<'END'\n{WORKLOAD}END"));
    rke.write("built");
    Box::pin(it_is_diagnosed_and_backed_up(&rke)).await;
    Box::pin(one_etcd_host_is_lost(&mut rke)).await;
    Box::pin(quorum_is_lost(&mut rke)).await;
    Box::pin(the_certificates_expire(&mut rke)).await;
    // No member is added after this: it would replay the short log, which overfills its database.
    Box::pin(it_is_maintained(&rke)).await;
    a_node_is_removed(&mut rke);
    it_goes_back_to_a_backup(&mut rke);
    Box::pin(everything_is_lost(&mut rke)).await;
}

async fn it_is_diagnosed_and_backed_up(rke: &Rke) {
    rke.run("diagnose").exits(0).says("3 of 3 voters healthy");
    rke.run("backup init store").exits(0);
    rke.run("backup create").exits(0);
    rke.with_key("backup verify").exits(0).says("etcd starts on the snapshot");
    rke.run("play check-upgrade").exits(0).says("ready for an upgrade");
    for command in ["backup rehearse", "backup restore-objects --namespace default"] {
        rke.with_key(command).exits(1).says("the sandbox API server does not run on RKE");
    }
    rke.run("play scale --yes").exits(3).says("then run `rke up`");
    rke.run("play update-etcd --yes -e etcd_programs=new")
        .exits(2)
        .says("update it with its installer");

    let file = format!("{SSL}/kube-scheduler.pem");
    let before = rke.cluster.on("node2", &format!("cat {file} && rm {file}")).await;
    rke.with_key("backup fetch --into opened").exits(0);
    rke.run("play restore-files --yes -e backup=opened --limit node2").exits(0);
    assert_eq!(rke.cluster.on("node2", &format!("cat {file}")).await, before);
}

async fn one_etcd_host_is_lost(rke: &mut Rke) {
    rke.cluster.replace("node1").await.unwrap();
    rke.run("diagnose").exits(0).says("the etcd data on node1 is lost");
    rke.run("play recover-control-plane --yes").exits(0).says("take node1 out of `cluster.yml`");
    rke.up(&[2, 3], &[2], &[3, 4]);
    rke.up(&[2, 3, 1], &[2, 1], &[3, 4]);
}

async fn quorum_is_lost(rke: &mut Rke) {
    rke.cluster.kill("node2").await.unwrap();
    rke.cluster.replace("node3").await.unwrap();
    rke.run("play recover-control-plane --yes").exits(3).says("rr_fence_confirmed=node2");
    let recover = ["recover-control-plane", "-e", "rr_fence_confirmed=node2"];
    assert!(kill_at(&rke.cluster, &recover, "restore-the-snapshot"));
    rke.cluster.typed("resume").exits(0).says("one at a time");
    rke.assert_data("node1");
    rke.up(&[1], &[1], &[4]);
    rke.cluster.replace("node2").await.unwrap();
    rke.up(&[1, 2], &[1, 2], &[4]);
    rke.up(&[1, 2, 3], &[1, 2], &[3, 4]);
}

/// They expire on every host, in the state file and in the administrator's kubeconfig, as after ten years.
async fn the_certificates_expire(rke: &mut Rke) {
    let files = ["cluster.rkestate", "kube_config_cluster.yml"].map(|name| rke.file(name));
    let mut texts = files.clone().map(|file| std::fs::read_to_string(file).unwrap());
    let state: Value = serde_json::from_str(&texts[0]).unwrap();
    let bundle = state["currentState"]["certificatesBundle"].as_object().unwrap();
    let writing = |name: &str, text: &str| format!("cat >{SSL}/{name}.pem <<'END'\n{text}END\n");
    let pair = |name: &str, certificate: &str| {
        let key = bundle[name]["keyPEM"].as_str().unwrap();
        writing(name, certificate) + &writing(&format!("{name}-key"), key)
    };
    // No host has the administrator's certificate, and RKE leaves outdated copies of other members' keys on a host.
    for (name, entry) in bundle {
        rke.cluster.on("node1", &pair(name, entry["certificatePEM"].as_str().unwrap())).await;
    }
    rke.cluster.inflict("node1", Fault::ExpireCerts).await.unwrap();
    let mut elsewhere = Vec::new();
    for (name, entry) in bundle {
        let old = entry["certificatePEM"].as_str().unwrap();
        let new = rke.cluster.on("node1", &format!("cat {SSL}/{name}.pem")).await.trim().to_owned()
            + "\n";
        elsewhere.push(format!("if [ -e {SSL}/{name}-key.pem ]; then\n{}fi\n", pair(name, &new)));
        for text in &mut texts {
            *text = text
                .replace(&Value::from(old).to_string(), &Value::from(&*new).to_string())
                .replace(&STANDARD.encode(old), &STANDARD.encode(&new));
        }
    }
    rke.cluster.on("node1", &format!("rm {SSL}/kube-admin*")).await;
    elsewhere.push(
        "docker ps --quiet --filter 'name=^(etcd|kube)' | xargs docker restart --time 1".into(),
    );
    for host in ["node2", "node3", "node4"] {
        rke.cluster.on(host, &elsewhere.concat()).await;
    }
    for (file, text) in files.iter().zip(texts) {
        std::fs::write(file, text).unwrap();
    }

    rke.run("diagnose").exits(0).says("play recover-certificates");
    assert!(kill_at(&rke.cluster, &["recover-certificates"], "reissue-them"));
    rke.cluster.typed("resume").exits(0).says("VERIFIED");
    rke.assert_data("node2");
    rke.up(&[1, 2, 3], &[1, 2], &[3, 4]);
    rke.run("play recover-certificates --yes").exits(0).says("no changes needed");
}

async fn it_is_maintained(rke: &Rke) {
    let etcdctl = async |arguments: &str| rke.cluster.etcdctl("node1", arguments).await.unwrap();
    let members = etcdctl("member list").await;
    let id =
        members.lines().find(|it| it.contains("etcd-node3")).unwrap().split(',').next().unwrap();
    etcdctl(&format!("member update {id} --peer-urls https://localhost:2380")).await;
    rke.run("play repair-peer-urls --yes").exits(0);
    assert_eq!(etcdctl("member list").await, members);

    let fill = "for key in $(seq 99); do head -c 1000000 /dev/zero | docker exec -i etcd etcdctl put /fill/$key || break; done";
    rke.cluster.on("node1", fill).await;
    rke.run("play maintain-etcd --yes").exits(2).says("`services.etcd.extra_args`");
    etcdctl("del --prefix /fill/").await;
    rke.run("play maintain-etcd --yes").exits(0);
    assert_eq!(etcdctl("alarm list").await, "");
}

fn a_node_is_removed(rke: &mut Rke) {
    rke.run("play remove-node --yes -e node=node4")
        .exits(1)
        .says("take node4 out of `cluster.yml`");
    rke.run("play remove-node --yes -e node=node3")
        .exits(0)
        .says("take node3 out of `cluster.yml`");
    rke.up(&[1, 2], &[1, 2], &[4]);
    assert_eq!(rke.kubectl("get nodes -o name"), "node/node1\nnode/node2\nnode/node4\n");
}

fn it_goes_back_to_a_backup(rke: &mut Rke) {
    rke.run("backup create").exits(0);
    rke.write("after-the-backup");
    let ran = rke.with_key("play restore-cluster-state --yes -e backup=latest").exits(0);
    assert!(!rke.kubectl("get configmaps").contains("after-the-backup"));
    let (_, run) = ran.said.split_once("to undo this run: rrecover undo ").unwrap();
    rke.run(&format!("undo --yes {}", run.split_whitespace().next().unwrap())).exits(0);
    rke.assert_data("node1");
    rke.run("play remove-etcd --yes -e node=node2")
        .exits(0)
        .says("take `etcd` out of the `role` of node2");
    rke.up(&[1], &[1, 2], &[4]);
}

async fn everything_is_lost(rke: &mut Rke) {
    rke.run("backup create").exits(0);
    for host in ["node1", "node2"] {
        rke.cluster.replace(host).await.unwrap();
    }
    let advice = rke.with_key("diagnose").exits(0).says("play bootstrap-from-backup");
    assert!(!advice.said.contains("rke up"), "it would build an empty cluster");
    rke.with_key("play bootstrap-from-backup --yes -e backup=latest").exits(0).says("VERIFIED");
    rke.assert_data("node1");
    rke.up(&[1], &[1], &[4]);
}

impl Rke {
    /// A file next to `cluster.yml`.
    fn file(&self, name: &str) -> PathBuf {
        self.cluster.inventory().with_file_name(name)
    }

    fn run(&self, line: &str) -> Ran {
        self.cluster.rrecover(&line.split(' ').collect::<Vec<_>>())
    }

    fn with_key(&self, line: &str) -> Ran {
        self.run(&format!("{line} --identity .config/rrecover/backup/cluster/backup.key"))
    }

    /// Runs a script in the lab's directory, which has the links `rke` and `kubectl`.
    #[track_caller]
    fn shell(&self, script: &str) -> String {
        let mut shell = Command::new("sh");
        let output =
            shell.args(["-c", script]).current_dir(self.cluster.directory()).output().unwrap();
        let [said, error] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
        assert!(output.status.success(), "{script}\n{said}{error}");
        said
    }

    #[track_caller]
    fn kubectl(&self, arguments: &str) -> String {
        self.shell(&format!("HOME=.. timeout 300 ./kubectl --kubeconfig inventory/kube_config_cluster.yml {arguments}"))
    }

    fn write(&mut self, name: &str) {
        self.kubectl(&format!("create configmap {name}"));
        self.written.push(name.to_owned());
    }

    /// Fails unless the API server on `host` has every acknowledged ConfigMap.
    fn assert_data(&self, host: &str) {
        let server = &self.cluster.host(host).unwrap().address;
        self.kubectl(&format!(
            "--server https://{server}:6443 get configmaps {}",
            self.written.join(" ")
        ));
    }

    /// Gives these hosts, by number, their roles in `cluster.yml`, and runs `rke up`. Afterwards the cluster has to have
    /// these members, its data, and nodes that start pods.
    #[expect(clippy::print_stdout, reason = "the log shows where the time goes")]
    fn up(&mut self, etcd: &[u8], control_planes: &[u8], workers: &[u8]) {
        let [etcd, kube_control_plane, kube_node] = [etcd, control_planes, workers]
            .map(|numbers| numbers.iter().map(|it| format!("node{it}")).collect::<Vec<_>>());
        let groups = Groups { etcd, kube_control_plane, kube_node, ..Groups::default() };
        self.cluster.set_groups(groups.clone()).unwrap();
        let began = std::time::Instant::now();
        self.shell("timeout 900 ./rke up --disable-port-check --config inventory/cluster.yml");
        println!("$ rke up ({:.0?}) with {groups:?}", began.elapsed());

        let count = groups.etcd.len();
        self.run("diagnose")
            .exits(0)
            .says(&format!("etcd is healthy: {count} of {count} voters healthy"));
        for host in &groups.kube_control_plane {
            self.assert_data(host);
        }
        self.kubectl(&format!(
            "wait --for condition=Ready --timeout 200s nodes {}",
            self.cluster.node_names().join(" ")
        ));
        let name = format!("up-{}", self.written.len());
        self.write(&name);
        let worker = r#"--overrides '{"spec":{"nodeName":"node4"}}'"#;
        self.kubectl(&format!("run {name} --image busybox:1.35.0 {worker}"));
        self.kubectl(&format!("wait --for condition=Ready --timeout 200s pod/{name}"));
    }
}
