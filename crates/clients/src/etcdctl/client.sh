# shellcheck shell=sh
# Defines `client`, which runs etcdctl with this host's certificate and without proxies. Requires on_host.sh.
: inputs "${cert_dir-} ${client_ca-} ${client_certificate-} ${client_key-} ${deployment-} ${endpoint-} ${host-}"
: inputs "${pod_cert_dir-} ${usual_url-}"

unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY

[ -n "$endpoint" ] || endpoint=$(setting ETCD_ADVERTISE_CLIENT_URLS)
[ -n "$endpoint" ] || endpoint=$usual_url
ETCDCTL_ENDPOINTS=${endpoint%%,*}
export ETCDCTL_ENDPOINTS

use_client_certificate() {
	find_client_certificate || return 1
	export ETCDCTL_CACERT="$client_ca" ETCDCTL_CERT="$client_certificate" ETCDCTL_KEY="$client_key"
}
case $ETCDCTL_ENDPOINTS in
https:*)
	use_client_certificate || {
		looked_for="$cert_dir/{admin,member,node}-$host.pem"
		[ "$deployment" != kubeadm ] || looked_for="$pod_cert_dir/{healthcheck-client,server,peer}.crt"
		fail "found no etcd client certificate: $looked_for"
	}
	;;
esac

# From here on the client is etcd's user `root`. The identity is in a file without a name, which ends with this shell.
become_root() {
	identity=$(root_identity "${client_ca:-/dev/null}") && file_of_root=$(mktemp -p /dev/shm) || return
	exec 7<>"$file_of_root"
	rm "$file_of_root"
	printf '%s\n' "$identity" >&7
	export ETCDCTL_CERT=/dev/fd/7 ETCDCTL_KEY=/dev/fd/7
}

# client_for SECONDS ARGUMENT...: etcdctl; again as `root` if etcd's authentication denies the host's own certificate.
client_for() (
	limit=$1
	shift
	answer=$({
		errors=$(timeout "$limit" etcdctl --dial-timeout=3s "$@" 2>&1 >&3 3>&-) && status=0 || status=$?
		printf '<end>%s<end>%s' "$errors" "$status"
	} 3>&1)
	status=${answer##*<end>} answer=${answer%<end>*}
	errors=${answer##*<end>}
	case $status:$errors in
	[1-9]*'etcdserver: permission denied'* | [1-9]*'auth: permission denied'* | [1-9]*'user name not found'* | [1-9]*'user not found'*)
		if become_root; then
			exec timeout "$limit" etcdctl --dial-timeout=3s "$@"
		fi
		errors="etcd denies access to the user of $ETCDCTL_CERT, and the CA's key is not on this host: grant that etcd user the role root"
		;;
	esac
	printf %s "${answer%<end>*}"
	[ -z "$errors" ] || printf '%s\n' "$errors" >&2
	exit "$status"
)

client() { client_for 15 --command-timeout=5s "$@"; }
