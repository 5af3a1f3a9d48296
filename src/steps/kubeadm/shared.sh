# shellcheck shell=sh
# Lists the files that a joining host needs from this control plane and that kubeadm does not create. Prints
# `certs DIRECTORY`, then `patches DIRECTORY` if there are patches, then the paths of the files, then `pod PATH`
# for each file below /etc that another static pod mounts, such as keepalived. With `external`, CAs need no key.
: inputs "${config_dir-} ${control_plane-} ${external-} ${manifest_dir-}"

LC_ALL=C
export LC_ALL

# arguments MANIFEST: prints `NAME PATH` for each argument whose value is a path
arguments() {
	tr -d "\"'" <"$1" | sed -n 's,^ *- --\([a-z-]*\)=\(/.*\)$,\1 \2,p'
}

# mounts MANIFEST: prints `CONTAINER-PATH<TAB>HOST-PATH` for each hostPath volume, longest path first
mounts() {
	tr -d "\"'" <"$1" | awk '
		function keep() {
			if (mount != "") name_at[mount] = name
			if (path != "") path_of[name] = path
			name = mount = path = ""
		}
		sub(/^ *- /, "") { keep() }
		{ key = $1; sub(/^ *[^ ]* */, ""); sub(/\/$/, "") }
		key == "name:" && name == "" { name = $0 }
		key == "mountPath:" { mount = $0 }
		key == "path:" { path = $0 }
		END {
			keep()
			for (mount in name_at) if (name_at[mount] in path_of) print mount "\t" path_of[name_at[mount]]
		}' | sort -r
}

# on_host PATH: translates a container path to the host path, using $volumes
on_host() {
	printf '%s\n' "$volumes" | {
		while IFS='	' read -r inside outside; do
			[ -n "$inside" ] || continue
			case $1 in "$inside" | "$inside"/*) printf '%s\n' "$outside${1#"$inside"}" && exit ;; esac
		done
		printf '%s\n' "$1"
	}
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
follow() (
	file=$(on_host "$1")
	[ -f "$file" ] && ! is_generated "$file" || exit 0
	printf '%s\n' "$file"
	[ "$2" -gt 0 ] || exit 0
	grep -Eio '(path|file|config|certificate|authority|client-key)"?: *[^ ,}]+' "$file" 2>/dev/null |
		sed 's/^[^:]*: *//' | tr -d "\"'\r" | while IFS= read -r named; do
		case $named in /*) ;; *) named=${1%/*}/${named#./} ;; esac
		follow "$named" $(($2 - 1))
	done
)

server=$manifest_dir/kube-apiserver.yaml
volumes=$(mounts "$server")
authority=$(on_host "$(arguments "$server" | sed -n 's/^client-ca-file //p' | head -n 1)")
if [ ! -f "$authority" ]; then
	echo "\`--client-ca-file\` in this host's API server manifest is not set to an existing file" >&2
	exit 1
fi
certs=${authority%/*}
echo "certs $certs"

patches=$(sed -n '/^patches:/{n;s/^ *directory: *//p;}' "$config_dir"/kubeadm-*.yaml 2>/dev/null | tr -d "\"'" | head -n 1)
patches=${patches:-$config_dir/patches}
if [ -n "$(ls "$patches" 2>/dev/null)" ]; then
	echo "patches $patches"
	find "$patches/" -maxdepth 1 -type f
fi
[ "$control_plane" = yes ] || exit 0

stacked=
if [ -f "$manifest_dir/etcd.yaml" ]; then
	stacked=yes
elif [ -f "$certs/etcd/ca.key" ] && grep -Eq -e '--etcd-servers=https://(127\.0\.0\.1|\[::1\])' "$server"; then
	# etcd is stacked but stopped, so its manifest is elsewhere.
	stacked=yes
fi
{
	for one in ca.crt ca.key sa.pub sa.key front-proxy-ca.crt front-proxy-ca.key ${stacked:+etcd/ca.crt etcd/ca.key}; do
		case $one in *ca.key) [ -z "${external-}" ] || [ -f "$certs/$one" ] || continue ;; esac
		echo "$certs/$one"
	done
	for one in kube-apiserver kube-controller-manager kube-scheduler; do
		[ -f "$manifest_dir/$one.yaml" ] || continue
		volumes=$(mounts "$manifest_dir/$one.yaml")
		logs=$(arguments "$manifest_dir/$one.yaml" | sed -n 's/^[a-z-]*log-[a-z]* //p')
		{
			arguments "$manifest_dir/$one.yaml" | sed 's/^[^ ]* //'
			printf '%s\n' "$volumes" | cut -f 1
		} | grep -vxF -e "$logs" | sort -u | while IFS= read -r path; do follow "$path" 3; done
	done
} | sort -u

for one in "$manifest_dir"/*.yaml "$manifest_dir"/*.yml; do
	case ${one##*/} in '*'.* | etcd.* | kube-apiserver.* | kube-controller-manager.* | kube-scheduler.*) continue ;; esac
	mounts "$one" | cut -f 2 | while IFS= read -r path; do
		case $path in
		"$config_dir" | "$certs" | "$certs"/* | /etc/ssl* | /etc/pki* | /etc/ca-certificates*) ;;
		/etc/?*) is_generated "$path" || find -H "$path" -maxdepth 2 -type f 2>/dev/null ;;
		esac
	done
done | sort -u | sed 's/^/pod /'
