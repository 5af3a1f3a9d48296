//! Tests the attempts of a kubelet, with scripts that stand in for curl and kubectl.

use super::*;
use crate::collector::tests::Directory;
use rrecover_state::layout::{Located, Origin};

const KUBECONFIG: &str = "server: https://api/\ncertificate-authority: ca.crt\nclient-certificate-data: Y2VydA==\nclient-key-data: a2V5\n";

/// Returns how many connections work, are broken, and are unchecked.
async fn counts(kubeconfig: &str, curl: &str, kubectl: &str) -> [usize; 3] {
    let place = Directory::with(&[("kubelet.conf", kubeconfig)]);
    place.tool("curl", curl);
    place.tool("kubectl", kubectl);
    let layout = KubeLayout {
        has_joined: true,
        kubelet_kubeconfig: Located::new(place.path("kubelet.conf"), Origin::File, ""),
        ..KubeLayout::default()
    };
    let facts = place.read(|host| Edges::new(host, &layout, &ProbeLimits::default()).read()).await;
    [facts.working_edges.len(), facts.broken_edges.len(), facts.unchecked_edges.len()]
}

#[tokio::test]
async fn curl_gets_the_identity_of_the_kubeconfig() {
    let curl = r#"case "$(cat) $(cat /dev/fd/6) $*" in "key cert "*"https://api/api/"*"--cacert ${0%/*}/ca.crt "*) ;; *) exit 7 ;; esac"#;
    assert_eq!(counts(KUBECONFIG, curl, "exit 1").await, [1, 0, 0]);
}

#[tokio::test]
async fn a_connection_without_a_clear_result_is_unchecked() {
    for (curl, kubectl, expected) in [
        ("echo 'curl: (7) Failed to connect'; exit 7", "", [0, 1, 0]),
        (
            "echo 'curl: (28) SSL connection timeout connected after 0.000000'; exit 28",
            "",
            [0, 0, 1],
        ),
        ("exit 58", "", [1, 0, 0]),
        ("exit 58", "echo a new error; exit 1", [0, 0, 1]),
        ("exit 22", "echo 'You must be logged in' >&2; exit 1", [0, 1, 0]),
    ] {
        assert_eq!(counts(KUBECONFIG, curl, kubectl).await, expected, "{curl}");
    }
    let outcome =
        concluded(Outcome::Works, Some(Outcome::FailsAtProxy("context deadline exceeded".into())));
    assert_eq!(
        facts([Attempt { client: "kubelet", file: String::new(), url: String::new(), outcome }])
            .unchecked_edges
            .len(),
        1
    );
}

#[tokio::test]
async fn only_kubectl_tries_an_unusual_kubeconfig_and_nothing_one_with_a_plugin() {
    for (more, expected) in [
        ("token: a", [1, 0, 0]),
        ("tls-server-name: a", [1, 0, 0]),
        ("proxy-url: a", [1, 0, 0]),
        ("exec: {}", [0, 0, 1]),
        ("tokenFile: a", [0, 0, 1]),
        ("server: https://other", [0, 0, 1]),
    ] {
        assert_eq!(counts(&format!("{KUBECONFIG}{more}"), "exit 7", "").await, expected, "{more}");
    }
    let with_key = KUBECONFIG.replace("Y2VydA==", "UFJJVkFURSBLRVk=");
    assert_eq!(counts(&with_key, "exit 7", "").await, [1, 0, 0]);
    assert_eq!(counts("", "", "").await, [0, 0, 0]);
}

#[test]
fn the_password_of_a_proxy_stays_out_of_the_script() {
    let spec = rrecover_state::kube::last_ran::PodSpec::parse(
        "{kind: Pod, metadata: {name: a}, spec: {containers: [{image: a, env: [{name: TOKEN, value: a},
          {name: HTTPS_PROXY, value: 'https://me:p@ss@proxy:1'}, {name: no_proxy, value: 'a, b'}]}]}}",
    );
    let Proxy::Settings(settings) = proxies(&PodManifest { spec, ..PodManifest::default() }) else {
        panic!("no proxy")
    };
    assert_eq!(settings, ["HTTPS_PROXY=https://proxy:1", "no_proxy=a,b"]);
}
