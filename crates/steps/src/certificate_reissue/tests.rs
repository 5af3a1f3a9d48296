use crate::ModuleError;
use crate::testing::task;
use rrecover_testing::etcd::context;
use serde_json::json;
use std::path::Path;
use std::process::Command;

/// Makes two authorities in $1, and in files and a kubeconfig an ended certificate of the second.
pub(crate) const MAKE: &str = r#"set -eu
cd "$1"
for name in other ca; do
    openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj "/CN=$name" -keyout $name.key -out $name.crt
done
printf '%s\n' '[ca]' 'default_ca=x' '[x]' new_certs_dir=. database=index rand_serial=yes default_md=sha256 \
    copy_extensions=copyall policy=y '[y]' organizationName=optional commonName=optional >settings
: >index
openssl req -newkey rsa:2048 -nodes -subj /O=system:masters/CN=system:admin -keyout admin.key -out request \
    -addext subjectAltName=DNS:master.example.org,IP:192.0.2.1,IP:fd00::1 -addext extendedKeyUsage=clientAuth \
    -addext keyUsage=critical,digitalSignature,keyEncipherment
openssl ca -batch -config settings -cert ca.crt -keyfile ca.key -preserveDN -notext \
    -startdate 20240101000000Z -enddate 20250101000000Z -in request -out admin.crt
printf 'users:\n- user:\n    client-certificate-data: %s\n' "$(base64 -w 0 admin.crt)" >admin.kubeconfig
cat ca.crt >>admin.crt"#;

/// What holds of the certificate on standard input.
const HOLDS: &str = r#"cat >"$1/now"; openssl verify -purpose sslclient -CAfile "$1/ca.crt" "$1/now" >&2
[ "$(openssl x509 -in "$1/now" -noout -pubkey)" = "$(openssl pkey -in "$1/admin.key" -pubout)" ]
openssl x509 -in "$1/now" -noout -subject -nameopt RFC2253
openssl x509 -in "$1/now" -noout -text | sed -n '/Alternative Name/{n;s/^ *//;p;}'"#;

pub(crate) fn sh(script: &str, directory: &Path) -> String {
    let mut command = Command::new("sh");
    let output = command.args(["-ec", script, "sh"]).arg(directory).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_certificate_is_signed_again_by_its_own_authority() {
    let directory = tempfile::tempdir().unwrap();
    let place = directory.path();
    sh(MAKE, place);
    let path = |name: &str| place.join(name).display().to_string();
    let (file, kubeconfig) = (path("admin.crt"), path("admin.kubeconfig"));
    let args = |authority: &str| {
        json!({
            "paths": [file, kubeconfig], "authorities": {"one": [path("other.crt")], "two": [authority]},
            "remote_dir": path("state"),
        })
    };
    let context = context("master1", place);
    let refused = task(&context, "certificate_renewal", args(&path("other.crt"))).await;
    assert!(matches!(refused, Err(ModuleError::Refused { .. })), "{refused:?}");
    let outcome = task(&context, "certificate_renewal", args(&path("ca.crt"))).await.unwrap();
    assert!(outcome.changed, "{outcome:?}");

    let wanted = "subject=CN=system:admin,O=system:masters\n\
                  DNS:master.example.org, IP Address:192.0.2.1, IP Address:FD00:0:0:0:0:0:0:1\n";
    assert_eq!(sh(&format!("cat \"$1/admin.crt\" | {{ {HOLDS}\n}}"), place), wanted);
    let inside = "sed -n 's/.*-data: //p' \"$1/admin.kubeconfig\" | base64 -d";
    assert_eq!(sh(&format!("{inside} | {{ {HOLDS}\n}}"), place), wanted);
    assert_eq!(
        sh("grep -c BEGIN \"$1/admin.crt\"", place),
        "2\n",
        "the authority's stays beside it"
    );
    sh(
        "openssl verify -CAfile \"$1/ca.crt\" \"$1\"/state/01RUN/certificates\"$1\"/admin.crt && exit 1; true",
        place,
    );
}
