# shellcheck shell=sh
# Verifies that the running etcd accepts the new certificate (standard input) before the old one is replaced. etcd
# trusts the CA that it was started with, whatever `ca.pem` contains now, so a certificate from another CA would
# partition the member at its next connection. Requires on_host.sh.
: inputs "${cert_dir-} ${directory-} ${host-} ${kind-} ${signer-}"

umask 077
url=$(setting ETCD_LISTEN_PEER_URLS)
url=${url%%,*}
case $url in https://*) ;; *) exit 0 ;; esac
place=${url#https://}

new=$directory/pki/$kind-$host
trap 'rm -f -- "$new.pem.proof"' EXIT
cat >"$new.pem.proof"
for _ in 1 2 3; do
	answer=$(printf 'GET /version HTTP/1.0\r\n\r\n' |
		timeout 10 openssl s_client -quiet -connect "${place%/}" \
			-cert "$new.pem.proof" -key "$new-key.pem.new" 2>&1)
	case $answer in *HTTP/1.[01]\ 200*) exit 0 ;; esac
	# The signer's clock may be slightly ahead.
	sleep 1
done
printf '%s\n' "$answer" >&2
refuse "etcd does not accept a certificate from the CA on $signer, so the current certificate was not replaced" \
	"restore the CA that etcd was started with to $cert_dir on $signer, then run again"
