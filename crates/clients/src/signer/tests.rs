//! Tests the signer with the real scripts and a real openssl.

use super::{Certificate, Signer};
use rrecover_playbook::modules::Args;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_testing::etcd::context;
use serde_json::json;
use std::path::Path;
use std::process::Command;
use x509_cert::der::Encode as _;

/// A CA, and `issue NAME SUBJECT EXTENSIONS`. Its subjects are printable strings, as Go writes them.
const MAKE: &str = r#"
printf '[req]\ndistinguished_name=name\nstring_mask=default\n[name]\n' >config
new() { name=$1; shift; openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $name.key "$@"; }
ca() { new $1 -x509 -subj /CN=$1 -days 9 -out $1.crt; }
issue() {
    printf "$3" >extensions
    new $1 -config config -utf8 -subj "$2" |
        openssl x509 -req -CA ca.crt -CAkey ca.key -days 5 -extfile extensions -out $1.crt
}
ca ca
"#;

fn sh(directory: &Path, script: &str) {
    let output = Command::new("sh").args(["-ec", script]).current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

fn read(path: &Path) -> Certificate {
    Certificate::read(&std::fs::read_to_string(path).unwrap()).unwrap()
}

fn assert_alike(old: &Certificate, new: &Certificate) {
    assert_eq!(new.body.subject().to_der(), old.body.subject().to_der());
    assert_eq!(new.body.subject_public_key_info(), old.body.subject_public_key_info());
    assert_eq!(new.extensions(), old.extensions());
    assert_ne!(new.body.serial_number(), old.body.serial_number());
}

#[tokio::test]
async fn subject_key_and_extensions_stay_byte_for_byte() {
    let scratch = tempfile::tempdir().unwrap();
    let place = scratch.path();
    let issue = r"
        issue one '/O=a+O=b, c/OU=x\/y/L=Köln/CN=system:admin' 'keyUsage=keyAgreement
            extendedKeyUsage=critical,clientAuth,1.2.3.4
            subjectAltName=DNS:*.example.org,URI:spiffe://example.org/a,email:a@example.org,IP:fd00::1'
        ca other; cp other.key ca-key.pem";
    sh(place, &format!("{MAKE}{issue}"));
    let context = context("here", place);
    let cas = ["none", "other", "ca"].map(|name| format!("{}/{name}.crt", place.display()));
    let old = read(&place.join("one.crt"));
    assert_eq!(Signer::new(&context, &cas[..2]).reissue(&old, 3).await.unwrap(), None);
    let new = Signer::new(&context, &cas).reissue(&old, 3).await.unwrap().unwrap();
    std::fs::write(place.join("new.crt"), new).unwrap();
    sh(place, "openssl verify -CAfile ca.crt new.crt");
    assert_alike(&old, &read(&place.join("new.crt")));
}

#[tokio::test]
async fn a_key_in_a_backup_signs_and_leaves_no_copy() {
    let scratch = tempfile::tempdir().unwrap();
    let place = scratch.path();
    let save = "issue one /CN=one ''; mkdir pki opened; mv ca.key pki; cp ca.crt pki; tar -cf opened/files.tar pki";
    sh(place, &format!("{MAKE}{save}"));
    let key = CaKey {
        certificate: "/pki/ca.crt".to_owned(),
        key: "/pki/ca.key".to_owned(),
        archive: Some(place.join("opened/files.tar").display().to_string()),
        ..CaKey::default()
    };
    let signer = Signer::of(&context("here", place), &key).await.unwrap();
    let new = signer.reissue(&read(&place.join("one.crt")), 3).await.unwrap().unwrap();
    drop(signer);
    std::fs::write(place.join("new.crt"), new).unwrap();
    sh(place, r#"openssl verify -CAfile ca.crt new.crt; [ "$(ls -A opened)" = files.tar ]"#);
}

#[tokio::test]
async fn a_certificate_without_extensions_is_reissued() {
    let scratch = tempfile::tempdir().unwrap();
    let place = scratch.path();
    let issue = "new one -subj /CN=one | openssl x509 -req -CA ca.crt -CAkey ca.key -out one.crt";
    sh(place, &format!("{MAKE}{issue}"));
    let (context, cas) = (context("here", place), [format!("{}/ca.crt", place.display())]);
    let old = read(&place.join("one.crt"));
    assert_eq!(old.extensions(), "");
    let new = Signer::new(&context, &cas).reissue(&old, 3).await.unwrap().unwrap();
    assert_eq!(Certificate::read(&new).unwrap().body.subject(), old.body.subject());
}

#[tokio::test]
async fn a_client_of_the_old_ca_accepts_what_a_cross_signed_one_issues() {
    let scratch = tempfile::tempdir().unwrap();
    let place = scratch.path();
    sh(place, &format!("{MAKE}ca old; issue one /CN=one keyUsage=digitalSignature"));
    let [src, ca, dest] = ["ca.crt", "old.crt", "cross.crt"].map(|name| place.join(name));
    let (context, args) = (context("here", place), json!({"src": src, "ca": ca, "dest": dest}));
    let (step, args) = (
        rrecover_steps::modules::find("cross_sign").unwrap(),
        Args(args.as_object().unwrap().clone()),
    );
    assert!(step.run(&context, &args).await.unwrap().changed);
    sh(place, "openssl verify -CAfile old.crt -untrusted cross.crt one.crt");
    assert_alike(&read(&src), &read(&dest));
    assert!(!step.run(&context, &args).await.unwrap().changed);
}
