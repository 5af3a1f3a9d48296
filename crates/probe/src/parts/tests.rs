//! Tests the readers on this machine. Scripts stand in for the tools that it lacks.

use super::{Inspector, Parts, extras, upstreams};
use crate::collector::tests::Directory;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::layout::KubeLayout;

/// Returns the value of `reader`, with the directory as `bin_dir`.
async fn read<T>(place: &Directory, reader: impl Fn(&Inspector<'_>) -> T) -> T {
    let layout = KubeLayout::declared(&KubePaths::default(), place.root());
    place.read(|host| Inspector::read(host, &layout, &reader)).await
}

fn list(word: &str, values: &[&str]) -> Parts {
    let mut parts = Parts::default();
    parts.add(word, values);
    parts
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_binary_is_listed_with_its_package_libraries_and_glibc() {
    let place = Directory::with(&[]);
    let listed =
        read(&place, |host| host.with_origins(list("program", &["/usr/bin/ls"]))).await.text;
    let has = |start: &str, end: &str| {
        listed.lines().any(|it| it.starts_with(start) && it.ends_with(end))
    };
    assert!(has("package\tcoreutils\t", "\tfree\t/usr/bin/ls"), "{listed}");
    assert!(
        has("library\t/", "libselinux.so.1\t/usr/bin/ls") && !listed.contains("libc.so"),
        "{listed}"
    );
    assert!(has("glibc\t2.", "\t/usr/bin/ls"), "{listed}");
}

#[tokio::test]
async fn a_missing_symbol_version_counts_like_a_missing_library() {
    let place = Directory::with(&[]);
    let ldd = r#"echo "$1: /lib64/libc.so.6: version \`GLIBC_2.34' not found (required by $1)" >&2
        printf '\tlibseccomp.so.2 => not found\n'"#;
    place.tool("ldd", ldd);
    let missing = read(&place, |host| host.missing_libraries("/bin/a")).await;
    assert_eq!(missing, ["GLIBC_2.34", "libseccomp.so.2"]);
}

#[tokio::test]
async fn a_package_that_dnf_locks_or_excludes_is_held() {
    let configuration =
        "runc-1:1.1-1.*\nexclude=kubelet, cri-*\n#exclude=kubeadm\nname = \"crun\"\n";
    let place = Directory::with(&[("dnf.conf", configuration)]);
    place.tool("rpm", r#"[ "$1" != -qf ] || printf '%s\t1\n' "$4""#);
    // dnf's files are at fixed paths.
    let grep = format!(r#"PATH=/usr/bin:/bin exec grep "$1" "$2" {}"#, place.path("dnf.conf"));
    place.tool("grep", &grep);
    let binaries = ["cri-tools", "crun", "kubeadm", "kubelet", "runc"].map(str::to_owned).into();
    let parts = read(&place, |host| {
        let mut parts = Parts::default();
        host.add_rpm_packages(&mut parts, &binaries);
        parts
    });
    let parts = parts.await;
    let states = parts.rows::<4>("package").map(|it| it[2]);
    assert_eq!(Vec::from_iter(states), ["held", "held", "free", "held", "held"]);
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_file_in_a_read_only_usr_belongs_to_the_system() {
    use rrecover_ssh::{BoxStream, Command, Connection, LocalConnection, Output, TransportError};

    /// This machine with a read-only /usr.
    #[derive(Debug)]
    struct Image(LocalConnection);

    impl Connection for Image {
        fn host(&self) -> &str {
            self.0.host()
        }

        fn run<'a: 'b, 'b>(
            &'a self,
            mut command: Command,
        ) -> futures_util::future::BoxFuture<'b, Result<Output, TransportError>> {
            let script = format!("mount -o bind,ro /usr /usr || exit\n{}", command.script);
            command.script = format!("unshare -m sh -c {}", rrecover_base::quote(&script));
            self.0.run(command)
        }

        fn open_tcp<'a: 'c, 'b: 'c, 'c>(
            &'a self,
            address: &'b str,
            port: u16,
        ) -> futures_util::future::BoxFuture<'c, Result<BoxStream, TransportError>> {
            self.0.open_tcp(address, port)
        }
    }

    let (parts, layout) =
        (list("program", &["/usr/bin/env", "/usr/bin/none"]), KubeLayout::usual());
    let read_only = async |host: &dyn Connection| {
        super::inspect((host, None), &layout, None, |it| it.compare(&parts).read_only)
            .await
            .unwrap()
    };
    assert_eq!(read_only(&Image(LocalConnection::new("here"))).await, ["/usr/bin/env"]);
    assert_eq!(read_only(&LocalConnection::new("here")).await, [""; 0]);
}

#[tokio::test]
async fn the_files_of_nginx_are_found_through_their_includes() {
    let main = "# include old.conf;\nstream { include \"stream/*.conf\"; include [0-9]?.conf; }\n";
    let place = Directory::with(&[
        ("nginx.conf", main),
        ("old.conf", ""),
        ("10.conf", ""),
        ("stream/api.conf", ""),
    ]);
    let files = read(&place, |host| host.with_includes(place.root(), "nginx.conf", 4)).await;
    assert_eq!(files, ["nginx.conf", "stream/api.conf", "10.conf"].map(|it| place.path(it)));
}

#[tokio::test]
async fn the_backends_of_another_cluster_or_port_are_left_alone() {
    let other = "server a 110.0.0.1:6443 # was 10.0.0.1:6443\n";
    let own = "server a 10.0.0.1:6443 check\nserver ingress 10.0.0.1:80\n";
    // The list is beyond the limit of a text.
    let long = "option a\n".repeat(40_000) + own;
    let place = Directory::with(&[("other.cfg", other), ("own.cfg", own), ("long.cfg", &long)]);
    for (files, servers, expected) in [
        (&["other.cfg", "own.cfg"][..], &["10.0.0.9:6443", "10.0.0.1:6443"][..], Some("own.cfg")),
        (&["other.cfg", "own.cfg"], &["10.0.0.9:6443"], None),
        (&["other.cfg", "own.cfg"], &[], None),
        (&["own.cfg"], &[], Some("own.cfg")),
        (&["long.cfg"], &[], Some("long.cfg")),
    ] {
        let files = Vec::from_iter(files.iter().map(|it| place.path(it)));
        let found = read(&place, |host| host.upstream_file(files.clone(), servers)).await;
        assert_eq!(found, expected.map(|it| place.path(it)), "{files:?} {servers:?}");
    }
    assert_eq!(upstreams(own, Some("6443")), [["10.0.0.1:6443"]]);
    let both = format!("{own}{other}");
    assert_eq!(upstreams(&both, Some("6443")), [["10.0.0.1:6443"], ["110.0.0.1:6443"]]);
    assert_eq!(upstreams("server a:1;\n\n# b\nserver c:2;\r\n", None), [["a:1", "c:2"]]);
}

#[test]
fn the_last_value_of_a_sysctl_wins() {
    let text = "a.b = 1\n# c.d=1\n;c.d=1\n  net/eth0.1/x\t= 2 3\r\na/b=0\n";
    assert_eq!(extras::sysctls(text), ["a/b=0", "net/eth0.1/x=2 3"]);
}

#[tokio::test]
async fn a_key_that_starts_with_a_slash_is_not_taken_for_a_path() {
    let place = Directory::with(&[]);
    let words = ["/zx8+Qk/0aZ3", "/etc/missing", "etc"];
    assert_eq!(
        read(&place, |host| words.map(|it| host.may_be_path(it))).await,
        [false, true, false]
    );
}

#[tokio::test]
async fn only_a_timer_that_runs_kubeadm_is_copied_and_not_to_a_worker() {
    let place = Directory::with(&[("renew.sh", "kubeadm certs renew all\n")]);
    let units = "/etc/systemd/system";
    place.tool(
        "find",
        &format!(r"[ $1 != {units} ] || printf '{units}/%s\n' renew.timer trim.timer"),
    );
    let systemctl = format!(
        r#"[ "$1" != is-enabled ] || exec echo enabled
        shift 3
        for unit; do
            case $unit in
            *.timer) echo "Unit=${{unit%.*}}.service" ;;
            renew.service) printf '%s\n' FragmentPath=/renew.service 'ExecStart={{ path={} ; }}' ;;
            *) echo LoadState=loaded ;;
            esac
            [ $# = 1 ] || echo; shift
        done"#,
        place.path("renew.sh")
    );
    place.tool("systemctl", &systemctl);
    let [plane, worker] = read(&place, |host| [false, true].map(|it| host.extras(it))).await;
    assert_eq!(plane.values("timer"), ["renew.timer"]);
    let timer = format!("{units}/renew.timer");
    assert_eq!(plane.values("file"), [&timer, "/renew.service", &place.path("renew.sh")]);
    assert_eq!(worker.paths(&["timer", "file"]).len(), 0);
    assert_eq!(worker.values("other"), [format!("{units}/trim.timer")]);
}
