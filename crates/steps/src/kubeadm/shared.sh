# shellcheck shell=sh
# Lists the files that a joining host needs from this control plane and that kubeadm does not create. Prints
# their paths, then `pod PATH`
# for each file below /etc that another static pod mounts, such as keepalived. With `external`, CAs need no key.
: inputs "${api_manifest-} ${config_dir-} ${control_plane-} ${external-} ${kube_cert_dir-} ${pod_inputs-}"
: inputs "${pod_mounts-}"

# of_pod NAME LIST: prints a pod's lines in one of the layout's lists
of_pod() { printf '%s\n' "$2" | sed -n "s/^$1	//p"; }

# on_host PATH: sets `file` to the host path of a container path, using $volumes
on_host() {
	file=$1
	while IFS='	' read -r inside outside; do
		[ -n "$inside" ] || continue
		case $1 in "$inside" | "$inside"/*) file=$outside${1#"$inside"} && return ;; esac
	done <<-END
		$volumes
	END
}

# Succeeds if kubeadm generates this file separately on each host.
is_generated() {
	case ${1#"$config_dir"/} in
	admin.conf | super-admin.conf | kubelet.conf | controller-manager.conf | scheduler.conf) return 0 ;;
	esac
	case ${1#"$certs"/} in
	apiserver.* | apiserver-kubelet-client.* | front-proxy-client.*) return 0 ;;
	apiserver-etcd-client.*) [ -n "$stacked" ] ;;
	*) return 1 ;;
	esac
}

# follow PATH DEPTH: prints the host path of this container file, and of the files that it refers to, to DEPTH levels
follow() {
	on_host "$1"
	[ -f "$file" ] && ! is_generated "$file" || return 0
	printf '%s\n' "$file"
	[ "$2" -gt 0 ] || return 0
	case $file in *.crt | *.key | *.pem | *.pub) return 0 ;; esac
	grep -Eio '(path|file|config|certificate|authority|client-key)"?: *[^ ,}]+' "$file" 2>/dev/null |
		sed 's/^[^:]*: *//' | tr -d "\"'\r" | while IFS= read -r named; do
		case $named in /*) ;; *) named=${1%/*}/${named#./} ;; esac
		follow "$named" $(($2 - 1))
	done
}

certs=$kube_cert_dir
if [ -z "$api_manifest" ] || [ ! -f "$certs/ca.crt" ]; then
	echo "this host has no API server manifest, or no $certs/ca.crt" >&2
	exit 1
fi
[ "$control_plane" = yes ] || exit 0

# The manifest of a stacked etcd that is stopped is elsewhere.
stacked=$(of_pod etcd "$pod_mounts")
[ ! -f "$certs/etcd/ca.key" ] || ! grep -Eq 'https://(127\.0\.0\.1|\[::1\])' "$api_manifest" || stacked=yes
{
	for one in ca.crt ca.key sa.pub sa.key front-proxy-ca.crt front-proxy-ca.key ${stacked:+etcd/ca.crt etcd/ca.key}; do
		case $one in *ca.key) [ -z "${external-}" ] || [ -f "$certs/$one" ] || continue ;; esac
		echo "$certs/$one"
	done
	for one in kube-apiserver kube-controller-manager kube-scheduler; do
		volumes=$(of_pod $one "$pod_mounts")
		of_pod $one "$pod_inputs" | while IFS= read -r path; do follow "$path" 3; done
	done
} | sort -u

printf '%s\n' "$pod_mounts" | while IFS='	' read -r one _ path; do
	case $one in etcd | kube-apiserver | kube-controller-manager | kube-scheduler) continue ;; esac
	case $path in
	"$config_dir" | "$certs" | "$certs"/* | /etc/ssl* | /etc/pki* | /etc/ca-certificates*) ;;
	/etc/?*) is_generated "$path" || find -H "$path" -maxdepth 2 -type f 2>/dev/null ;;
	esac
done | sort -u | sed 's/^/pod /'
