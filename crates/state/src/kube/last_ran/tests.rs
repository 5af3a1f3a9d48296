//! Tests that descriptions ignore spelling, keep secrets out, and survive damage.

use super::secrets::{masked_text, unmasked_text};
use super::*;

const MANIFEST: &str = "kind: Pod
metadata: {name: etcd}
spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd
    - --key-file=/pki/server.key
    - --discovery-password=hunter2
    - --auth-token
    - hunter3
    env: [{name: Site, value: hunter4}, {name: HTTPS_PROXY, value: 'http://me:hunter5@proxy'}, {name: GOGC, value: '50'}]
    image: example/etcd:3.6.0
    volumeMounts: [{name: data, mountPath: /var/lib/etcd}]
  volumes: [{name: data, hostPath: {path: /data}}]
";

#[test]
fn a_masked_pod_has_no_secret_and_another_copy_completes_it() {
    let pod = PodSpec::parse(MANIFEST).unwrap();
    let masked = pod.masked();
    assert!(!format!("{} {pod:?}", masked.manifest()).contains("hunter"), "{}", masked.manifest());
    assert_eq!(masked.settings(), pod.settings());
    assert_eq!(masked.unmasked(PodSpec::parse(&MANIFEST.replace("hunter4", "other"))), None);
    assert_eq!(masked.unmasked(PodSpec::parse(&MANIFEST.replace("/data", "/old"))), Some(pod));
}

#[test]
fn a_masked_configuration_has_no_secret_and_another_copy_completes_it() {
    for secret in [
        "  password = \"hunter2\"",
        "  auth = 'hunter2'",
        "Environment=\"A=/b\" \"VAULT_ID=hunter2\"",
        "KUBELET_ARGS=\"--v=2 --token hunter2\"",
        "HTTP_PROXY=http://me:hunter2@proxy:3128",
        "{\"identitytoken\":\"hunter2\"}",
        "secret: |\n  hunter2",
        "ETCDCTL_USER=root:hunter2",
        "  - Bearer hunter2",
        "ExecStart=/bin/k3s \\\n    server \\\n\t'--token' \\\n\t'a hunter2' \\\n\t'--debug' \\",
        "ExecStart=/bin/k3s --etcd-s3-secret-key \\\n  hunter2== --debug",
        "args:\n- --token\n- hunter2\nnext: 1",
        "  \"--password\",\n  \"hunter2\"",
    ] {
        let text = format!("cacheTTL: 0s\nETCD_KEY_FILE=/pki/a.key\n{secret}\n");
        let masked = masked_text(&text);
        assert!(!masked.contains("hunter") && masked.starts_with(&text[..38]), "{masked}");
        assert_eq!(unmasked_text(&masked, &[]), None);
        assert_eq!(unmasked_text(&masked, &[secret]).as_ref(), Some(&text));
        assert_eq!(settings_of(&masked), settings_of(&text));
    }
    let settings = "ETCD_NAME=a\n[Service]\nroot = \"/a\"\n\"debug\": true\nname: a\n'--debug' \\";
    for line in settings.lines() {
        assert!(masked_text(&format!("token: hunter2\n{line}")).ends_with(line), "{line}");
    }
    assert_eq!(masked_text("# the password is hunter2\nport = 1\n"), "port = 1\n");
}

/// The ways to give `KEY` a `VALUE` in the units, environment files and configuration of the distributions.
const SPELLINGS: [&str; 20] = [
    "ExecStart=/bin/a --KEY=VALUE --v=2",
    "ExecStart=/bin/a --KEY VALUE --v=2",
    "ExecStart=/bin/a \\\n    server \\\n\t'--KEY' \\\n\t'VALUE' \\\n\t'--debug'",
    "ExecStart=/bin/a \"--kube-apiserver-arg=KEY=VALUE\"",
    "ExecStart=/bin/a --kubelet-arg KEY=VALUE",
    "Environment=\"KUBELET_EXTRA_ARGS=--v=2 --KEY=VALUE\"",
    "Environment=GOGC=50 KEY=VALUE",
    "KEY=VALUE",
    "export KEY='VALUE'\r",
    "KEY: VALUE",
    "\"KEY\": 'VALUE' # a remark",
    "KEY:\n  VALUE",
    "KEY:\n  - VALUE",
    "KEY: >-\n  name: VALUE",
    "etcd-arg:\n- \"KEY=VALUE\"",
    "a: {name: b, KEY: [VALUE]}",
    "{\"name\":\"b\",\"KEY\":\"VALUE\"}",
    "[a.\"b.c\"]\n  KEY = \"VALUE\"",
    "KEY = [\n  'VALUE',\n]",
    "# KEY: VALUE",
];

#[test]
fn no_canary_is_kept_in_any_spelling() {
    let unknown = ["t", "vpn", "agent-join", "cloudId", "SITE_PIN"].into_iter().flat_map(|key| {
        ["canary", "7700123", "a canary", "canary==", "https://a/canary"].map(|it| (key, it))
    });
    let known =
        ["node-name", "data-dir", "ETCD_NAME", "server"].map(|key| (key, "canary4f9c1d7e0b6a48d2"));
    for (key, value) in unknown.chain(known) {
        let is_kept = |text: &str| text.contains("canary") || text.contains("7700123");
        for spelling in SPELLINGS {
            let text = spelling.replace("KEY", key).replace("VALUE", value);
            let masked = masked_text(&text);
            assert!(!is_kept(&masked), "{text}\n{masked}");
            assert_eq!(masked_text(&masked), masked);
            assert!(
                text.starts_with('#') || unmasked_text(&masked, &[&text]) == Some(text),
                "{masked}"
            );
        }
        let pod = serde_json::json!({"kind": "Pod", "metadata": {"name": "a", "annotations": {key: value}}, "spec": {"containers": [
            {"image": "a", "command": [format!("--{key}={value}"), format!("--{key}"), value], "env": [{"name": key, "value": value}]},
            {"image": "a", "command": ["sh", "-c", format!("exec a --v=2 --{key} '{value}'")]},
        ]}});
        let masked = PodSpec::new(pod).unwrap().masked();
        assert!(!is_kept(&masked.manifest()), "{}", masked.manifest());
        assert_eq!(masked.masked(), masked);
    }
}

#[test]
fn a_url_keeps_only_its_origin() {
    let shown = |url| secrets::shown(&secrets::masked_url(url)).to_owned();
    assert_eq!(shown("https://a:6443"), "https://a:6443");
    assert_eq!(shown("https://a/b?token=c"), "https://a/***");
    assert_eq!(shown("https://me:b@a"), "***");
}

#[test]
fn a_line_keeps_its_keys_and_known_values() {
    let masked = masked_text(
        "KUBELET_ARGS=\"--cloud-pin=7 --node-ip=10.0.0.1\"\noomScoreAdj: 5\nvendorPin: 7",
    );
    let lines: Vec<_> = masked.lines().map(secrets::shown).collect();
    assert_eq!(
        lines,
        [
            "KUBELET_ARGS=\"--cloud-pin=*** --node-ip=10.0.0.1\" ***",
            "oomScoreAdj: 5",
            "vendorPin: ***"
        ]
    );
}

#[test]
fn the_configuration_of_the_lab_needs_no_other_copy() {
    for text in [
        include_str!("../../../../lab/src/scripts/kube/10-kubeadm.conf"),
        include_str!("../../../../lab/src/scripts/kube/containerd-1.toml"),
        include_str!("../../../../lab/src/scripts/kube/containerd-2.toml"),
        include_str!("../../../../lab/src/scripts/kube/containerd.service"),
        include_str!("../../../../lab/src/scripts/kube/kubelet-kubeadm.service"),
        include_str!("../../../../lab/src/scripts/kube/kubelet-kubespray.service"),
    ] {
        let masked = masked_text(text);
        assert!(unmasked_text(&masked, &[]).is_some(), "{masked}");
    }
}

#[test]
fn a_misplaced_line_is_indented_or_removed() {
    for indentation in ["\t", "   ", "      ", ""] {
        let moved = MANIFEST.replace("    - --key", &format!("{indentation}- --key"));
        assert_eq!(damaged::corrections(&moved)[0], MANIFEST);
        let added =
            MANIFEST.replace("    - --key", &format!("{indentation}- --new=1\n    - --key"));
        assert_eq!(damaged::corrections(&added)[1], MANIFEST);
        assert_eq!(damaged::legible(&added), damaged::legible(MANIFEST));
    }
    assert!(
        damaged::corrections(&MANIFEST.replace("    image", "\timage"))
            .contains(&MANIFEST.to_owned())
    );
}

#[test]
fn a_container_is_explained_only_by_the_manifest_with_its_data() {
    let pod = |path: &str| {
        let volume = format!("volumes: [{{name: a, hostPath: {{path: {path}}}}}]");
        let container = "{image: b, command: [etcd], volumeMounts: [{name: a, mountPath: /a}]}";
        PodSpec::parse(&format!(
            "{{kind: Pod, metadata: {{name: etcd}}, spec: {{containers: [{container}], {volume}}}}}"
        ))
        .unwrap()
    };
    let mounts = [("/a".to_owned(), "/disk".to_owned())].into();
    let container = Container { arguments: vec!["etcd".into()], mounts, ..Container::default() };
    let resolved = [("/link", "/disk"), ("/old", "/old")].map(|(a, b)| (a.into(), b.into())).into();
    assert_eq!(
        ["/disk", "/link", "/old"].map(|it| pod(it).explains(&container, &resolved)),
        [true, true, false]
    );
}

#[test]
fn a_record_of_version_1_is_read_and_a_later_one_is_ignored() {
    let stored = r#"{"version":1,"at":7,"pods":{"etcd":{"spec":{"metadata":{"name":"etcd"}},"uid":"a"}},
        "files":{"/a":{"digest":"b","permissions":["644","root","root"],"written":1,"text":"c","identities":[],"server":null}},
        "versions":{"kubelet":"1.36.3"},"data_dir":"/data"}"#;
    let record = Record::parse(stored.as_bytes()).unwrap();
    // That release kept a bare word, which may be a secret.
    let masked = format!("{}{:.8}", secrets::REDACTED, digest("c"));
    assert_eq!(
        (record.pods["etcd"].spec.name(), record.files["/a"].text.as_deref()),
        ("etcd", Some(&*masked))
    );
    assert_eq!(Record::parse(stored.replace("\"version\":1", "\"version\":2").as_bytes()), None);
}

#[test]
fn what_a_limit_range_has_added_to_a_mirror_pod_did_not_run() {
    let added =
        "LimitRanger plugin set: memory request for container a; cpu, memory limit for container a";
    let resources = serde_json::json!({"limits": {"cpu": "1", "memory": "96Mi"}, "requests": {"cpu": "250m", "memory": "96Mi"}});
    let pod = serde_json::json!({
        "metadata": {"name": "a-n", "annotations": {"kubernetes.io/config.mirror": "1", "kubernetes.io/limit-ranger": added}},
        "spec": {"nodeName": "n", "containers": [{"name": "a", "image": "b", "resources": resources}]},
    });
    let spec = Mirror::of(&pod).unwrap().pod.spec;
    assert_eq!(spec.settings(), ["image b", "resources.requests.cpu 250m"]);
    assert!(!spec.manifest().contains("limit-ranger"));
}
