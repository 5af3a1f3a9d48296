use super::readers;
use crate::testing::task;
use rrecover_testing::etcd::context;
use serde_json::json;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;

fn sh(script: &str) {
    let output = Command::new("sh").args(["-ec", script]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// A tar of what lies in `directory`, with its whole path, as a backup has it.
fn archive(directory: &Path) -> String {
    let path = directory.with_extension("tar").display().to_string();
    let below = directory.strip_prefix("/").unwrap().display();
    sh(&format!("tar -C / -cf {path} {below}"));
    path
}

#[tokio::test]
async fn what_differs_comes_back_and_what_was_there_is_kept() {
    let scratch = tempfile::tempdir().unwrap();
    let etc = scratch.path().join("etc");
    let (settings, key, link) = (etc.join("sub/settings"), etc.join("key"), etc.join("link"));
    fs::create_dir_all(etc.join("sub")).unwrap();
    fs::write(&settings, "right\n").unwrap();
    fs::write(&key, "secret\n").unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    symlink("sub/settings", &link).unwrap();
    let src = archive(&etc);
    fs::write(&settings, "wrong\n").unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o644)).unwrap();
    fs::remove_file(&link).unwrap();

    let kept = scratch.path().join("kept");
    let mut context = context("here", scratch.path());
    let args = json!({"src": src, "remote_dir": kept});
    context.check = true;
    let looked = task(&context, "restore_files", args.clone()).await.unwrap();
    assert_eq!(looked.msg, "would restore 3 files");
    assert_eq!(fs::read_to_string(&settings).unwrap(), "wrong\n");
    assert!(!kept.exists(), "nothing is written under check mode");

    context.check = false;
    let only = json!({"src": src, "remote_dir": kept, "only": [settings]});
    assert_eq!(task(&context, "restore_files", only).await.unwrap().msg, "restored 1 file");
    assert!(!link.exists());
    assert!(task(&context, "restore_files", args.clone()).await.unwrap().changed);
    assert_eq!(fs::read_to_string(&link).unwrap(), "right\n");
    assert_eq!(fs::metadata(&key).unwrap().permissions().mode() & 0o777, 0o600);
    let old = kept.join(&context.run_id).join("replaced");
    let old = old.join(settings.strip_prefix("/").unwrap());
    assert_eq!(fs::read_to_string(old).unwrap(), "wrong\n");
    assert!(!task(&context, "restore_files", args).await.unwrap().changed);
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_new_address_gets_into_texts_and_certificates() {
    let scratch = tempfile::tempdir().unwrap();
    let pki = scratch.path().join("pki");
    fs::create_dir(&pki).unwrap();
    fs::write(pki.join("env"), "A=https://10.0.0.1:2379,https://10.0.0.10:2379,110.0.0.1\n")
        .unwrap();
    sh(&format!(
        "cd {}
         openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -days 9 -keyout ca.key -out ca.crt
         openssl req -newkey rsa:2048 -nodes -subj /CN=kube-apiserver -keyout one.key -out one.csr
         echo 'subjectAltName = DNS:kubernetes,IP:10.0.0.10,IP:10.0.0.1' >ext
         openssl x509 -req -in one.csr -days 9 -CA ca.crt -CAkey ca.key -CAcreateserial -extfile ext -out one.crt",
        pki.display()
    ));
    let src = archive(&pki);
    let context = context("here", scratch.path());
    let args = json!({"src": src, "remote_dir": scratch.path().join("kept"), "addresses": {"10.0.0.1": "10.9.9.9"}});
    task(&context, "restore_files", args).await.unwrap();
    assert_eq!(
        fs::read_to_string(pki.join("env")).unwrap(),
        "A=https://10.9.9.9:2379,https://10.0.0.10:2379,110.0.0.1\n"
    );
    sh(&format!(
        "cd {}
         openssl verify -CAfile ca.crt one.crt
         openssl x509 -in one.crt -noout -text | grep -q 'DNS:kubernetes, IP Address:10.0.0.10, IP Address:10.9.9.9$'
         openssl x509 -in one.crt -noout -subject | grep -q kube-apiserver
         [ \"$(openssl x509 -in one.crt -noout -pubkey)\" = \"$(openssl pkey -in one.key -pubout)\" ]
         openssl x509 -in one.crt -noout -checkend $((7 * 86400))
         ! openssl x509 -in one.crt -noout -checkend $((10 * 86400))",
        pki.display()
    ));
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_certificate_gets_a_new_address_however_the_old_one_is_written() {
    let scratch = tempfile::tempdir().unwrap();
    let pki = scratch.path().join("pki");
    fs::create_dir(&pki).unwrap();
    sh(&format!("cd {}; {}", pki.display(), issue("IP:fd00::10,IP:fd00::1")));
    let context = context("here", scratch.path());
    let kept = scratch.path().join("kept");
    let args =
        json!({"src": archive(&pki), "remote_dir": kept, "addresses": {"fd00::1": "fd00::2"}});
    task(&context, "restore_files", args).await.unwrap();
    sh(&format!(
        "cd {}
         openssl verify -CAfile ca.crt one.crt
         openssl x509 -in one.crt -noout -text | grep -q 'IP Address:FD00:0:0:0:0:0:0:10, IP Address:FD00:0:0:0:0:0:0:2$'",
        pki.display()
    ));
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_certificate_gets_its_new_address_with_a_key_from_another_hosts_archive() {
    let scratch = tempfile::tempdir().unwrap();
    let (top, pki) = (scratch.path().display(), scratch.path().join("pki"));
    let save = "tar -cf ../other.tar ca.crt ca.key; rm ca.key";
    sh(&format!("cd {top}; mkdir pki; cd pki; {}; {save}", issue("IP:10.0.0.1")));
    let key =
        json!({"certificate": "/ca.crt", "key": "/ca.key", "archive": format!("{top}/other.tar")});
    let args = json!({
        "src": archive(&pki), "remote_dir": scratch.path().join("kept"),
        "addresses": {"10.0.0.1": "10.9.9.9"}, "ca_keys": [key],
    });
    task(&context("here", scratch.path()), "restore_files", args).await.unwrap();
    sh(&format!(
        "cd {top}/pki; [ ! -e ca.key ] && openssl verify -CAfile ca.crt -verify_ip 10.9.9.9 one.crt"
    ));
}

/// An authority in the current directory, and the certificate `one.crt` for these addresses.
fn issue(names: &str) -> String {
    format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -days 9 -keyout ca.key -out ca.crt
         openssl req -newkey rsa:2048 -nodes -subj /CN=one -keyout one.key -out one.csr
         echo 'subjectAltName = {names}' >ext
         openssl x509 -req -in one.csr -days 9 -CA ca.crt -CAkey ca.key -CAcreateserial -extfile ext -out one.crt"
    )
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_certificate_keeps_the_old_address_that_its_host_still_has() {
    let scratch = tempfile::tempdir().unwrap();
    let pki = scratch.path().join("pki");
    fs::create_dir(&pki).unwrap();
    let on_pki = |script: &str| sh(&format!("cd {}; {script}", pki.display()));
    on_pki(&issue("IP:127.3.2.1,IP:198.51.100.2"));
    on_pki("cat ca.crt >>one.crt");
    // A stand-in for a host that has the first address.
    let ip = scratch.path().join("ip");
    fs::write(&ip, "#!/bin/sh\n[ \"$5\" != 127.3.2.1 ] || echo lo\n").unwrap();
    fs::set_permissions(&ip, fs::Permissions::from_mode(0o755)).unwrap();
    let mut context = context("here", scratch.path());
    let path = format!("{}:/usr/bin:/bin", scratch.path().display());
    context.environment.push(("PATH".to_owned(), path));
    let args = json!({
        "addresses": {"127.3.2.1": "10.9.9.1", "198.51.100.2": "10.9.9.2"},
        "kube_config_dir": pki, "remote_dir": scratch.path().join("kept"),
    });
    assert!(task(&context, "host_addresses", args.clone()).await.unwrap().changed);
    assert!(!task(&context, "host_addresses", args).await.unwrap().changed);
    on_pki(
        "openssl x509 -in one.crt -noout -text |
             grep 'IP Address:10.9.9.1, IP Address:127.3.2.1, IP Address:10.9.9.2$'
         [ $(grep -c BEGIN one.crt) = 2 ]",
    );
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_hosts_own_files_name_new_addresses() {
    let scratch = tempfile::tempdir().unwrap();
    let config = scratch.path().join("kubernetes");
    fs::create_dir_all(config.join("manifests")).unwrap();
    let manifest = config.join("manifests/etcd.yaml");
    fs::write(&manifest, "- --listen-peer-urls=https://198.51.100.1:2380\n").unwrap();
    let context = context("here", scratch.path());
    let args = json!({
        "addresses": {"198.51.100.1": "198.51.100.11", "198.51.100.2": "198.51.100.12"},
        "kube_config_dir": config,
        "remote_dir": scratch.path().join("kept"),
    });
    let done = task(&context, "host_addresses", args.clone()).await.unwrap();
    assert_eq!((done.msg.as_str(), &done.values["unread"]), ("changed 1 file", &json!([manifest])));
    let text = fs::read_to_string(&manifest).unwrap();
    assert_eq!(text, "- --listen-peer-urls=https://198.51.100.11:2380\n");
    let again = task(&context, "host_addresses", args).await.unwrap();
    assert!(!again.changed);
    assert_eq!(again.values["unread"], json!([manifest]), "whoever reads it was not restarted");
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn without_openssl_certificates_do_not_keep_the_old_address_silently() {
    let scratch = tempfile::tempdir().unwrap();
    let (top, pki) = (scratch.path().display(), scratch.path().join("pki"));
    sh(&format!(
        "cd {top}; mkdir pki; cp -as /usr/bin/. bin; rm bin/openssl; cd pki; {}",
        issue("IP:10.0.0.1")
    ));
    let mut context = context("here", scratch.path());
    context.environment.push(("PATH".to_owned(), format!("{top}/bin")));
    let args = json!({"src": archive(&pki), "remote_dir": scratch.path().join("kept"), "addresses": {"10.0.0.1": "10.9.9.9"}});
    let error = task(&context, "restore_files", args).await.unwrap_err().to_string();
    assert!(error.contains("there is no openssl"), "{error}");
}

#[tokio::test]
async fn an_archive_that_is_not_what_was_saved_is_refused() {
    let scratch = tempfile::tempdir().unwrap();
    let file = scratch.path().join("etc/file");
    fs::create_dir(scratch.path().join("etc")).unwrap();
    fs::write(&file, "saved").unwrap();
    let src = archive(&scratch.path().join("etc"));
    fs::write(&file, "changed").unwrap();
    let context = context("here", scratch.path());
    let args = json!({"src": src, "remote_dir": scratch.path(), "sha256": "0"});
    let error = task(&context, "restore_files", args).await.unwrap_err().to_string();
    assert!(error.contains("does not match the backup"), "{error}");
    assert_eq!(fs::read_to_string(&file).unwrap(), "changed");
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn without_the_key_of_its_authority_a_certificate_is_not_given_another_address() {
    let scratch = tempfile::tempdir().unwrap();
    let pki = scratch.path().join("pki");
    fs::create_dir(&pki).unwrap();
    sh(&format!(
        "cd {}; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=one -addext subjectAltName=IP:10.0.0.1 \
         -keyout one.key -out one.crt",
        pki.display()
    ));
    let context = context("here", scratch.path());
    let args = json!({"src": archive(&pki), "remote_dir": scratch.path().join("kept"), "addresses": {"10.0.0.1": "10.9.9.9"}});
    let error = task(&context, "restore_files", args).await.unwrap_err().to_string();
    assert!(error.contains("the key of its CA is not in the backup"), "{error}");
}

#[test]
fn who_reads_a_file_is_named_once() {
    let files = [
        "/etc/etcd.env",
        "/etc/ssl/etcd/ssl/ca.pem",
        "/etc/hosts",
        "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf",
        "/var/lib/kubelet/config.yaml",
        "/etc/sysconfig/flanneld",
        "/etc/sysconfig/network",
    ];
    assert_eq!(readers(&files), ["etcd", "kubelet", "flanneld"]);
}

#[tokio::test]
async fn an_archive_writes_through_no_link_and_no_dots() {
    let scratch = tempfile::tempdir().unwrap();
    let top = scratch.path().display();
    sh(&format!(
        "cd {top}; mkdir outside; echo planted >file; ln -s {top}/outside link
         tar -cf link.tar --transform 's,^file,link/file,' link file
         tar -Pcf dots.tar --transform 's,^file,../../../..{top}/outside/file,' file"
    ));
    let context = context("here", scratch.path());
    for archive in ["link.tar", "dots.tar"] {
        let args =
            json!({"src": scratch.path().join(archive), "remote_dir": scratch.path().join("kept")});
        assert!(task(&context, "restore_files", args).await.is_err(), "{archive}");
        assert!(!scratch.path().join("outside/file").exists(), "{archive}");
    }
}

#[tokio::test]
async fn a_link_in_the_place_of_a_file_is_replaced_and_not_followed() {
    let scratch = tempfile::tempdir().unwrap();
    let (etc, other) = (scratch.path().join("etc"), scratch.path().join("other"));
    fs::create_dir(&etc).unwrap();
    fs::write(etc.join("key"), "secret").unwrap();
    let args = json!({"src": archive(&etc), "remote_dir": scratch.path().join("kept")});
    fs::write(&other, "").unwrap();
    fs::remove_file(etc.join("key")).unwrap();
    symlink(&other, etc.join("key")).unwrap();
    task(&context("here", scratch.path()), "restore_files", args).await.unwrap();
    assert_eq!(fs::read_to_string(etc.join("key")).unwrap(), "secret");
    assert_eq!(fs::read_to_string(other).unwrap(), "");
}

/// `restorecon` is a stand-in that records its calls.
#[test]
fn restored_files_and_directories_are_relabelled() {
    let scratch = tempfile::tempdir().unwrap();
    let root = scratch.path().display();
    fs::write(scratch.path().join("restore.sh"), [rrecover_shell::COMMON, super::RESTORE].concat())
        .unwrap();
    sh(&format!(
        r#"cd {root}; mkdir -p bin work/tree{root}/new; echo unit >work/tree{root}/new/file
        printf '#!/bin/sh\necho "$1" >>{root}/labelled\n' >bin/restorecon; chmod +x bin/restorecon
        (PATH={root}/bin:$PATH work={root}/work directory={root}/kept/run check=no only= except=
         sync_disks() {{ :; }}; . ./restore.sh)
        [ "$(cat labelled)" = "$(printf '%s\n' {root}/new {root}/new/file)" ]"#
    ));
}

#[tokio::test]
async fn a_binary_of_another_architecture_is_refused() {
    let scratch = tempfile::tempdir().unwrap();
    let bin = scratch.path().join("bin");
    fs::create_dir(&bin).unwrap();
    fs::write(bin.join("kubelet"), crate::peer_copy::tests::FOREIGN_BINARY).unwrap();
    let args = json!({"src": archive(&bin), "remote_dir": scratch.path().join("kept")});
    fs::remove_dir_all(&bin).unwrap();
    let error = task(&context("here", scratch.path()), "restore_files", args).await.unwrap_err();
    assert!(error.to_string().contains("another architecture") && !bin.exists(), "{error}");
}
