# shellcheck shell=sh
# Lists what makes this host a running node, as lines of `KEYWORD<TAB>VALUE`. Inputs: the layout's variables,
# proxy, and docker=yes to list only Docker, which may run etcd without a kubelet.
#
#   program, file  a path that another node needs unchanged
#   own            a file whose content names this host
#   link           a symbolic link and its target
#   service, socket, group, user, tool, module, sysctl, address, name, swap  other properties of this host
: inputs "${cni_path-} ${config_dir-} ${kubelet_config-} ${kubelet_config_dir-} ${manifest_dir-} ${proxy-} ${runtime-}"
: inputs "${runtime_binary-} ${runtime_files-} ${kubeadm_files-} ${kubelet_kubeconfig-}"

say() { printf '%s\t%s\n' "$1" "$2"; }
found() { command -v "$1" >/dev/null && path=$(command -v "$1") && [ "${path#/}" != "$path" ]; }
files() { find -L "$@" -type f 2>/dev/null; }

docker=${docker:-no}
# kubeadm writes no files for a standalone kubelet, so its peer needs them all.
[ -z "${kubelet_kubeconfig-}" ] || [ -e "$kubelet_kubeconfig" ] || kubeadm_files=/nowhere
pid=$(unit_property kubelet.service MainPID)
if [ "$docker" = no ] && [ "${pid:-0}" = 0 ]; then
	echo "the kubelet is not running on this host" >&2
	exit 1
fi
# Prints the running kubelet's flags as `NAME=VALUE`, however they are spelled.
flags() {
	tr '\0' '\n' <"/proc/$pid/cmdline" | awk '
		sub(/^--?/, "") { name = /=/ ? "" : $0; if (/=/) print; next }
		name { print name "=" $0; name = "" }'
}
argument() { flags | sed -n "s/^$1=//p" | tail -n 1; }
[ "$docker" = no ] || runtime=docker
# Without a layout, the runtime is the first that has a socket.
for one in docker:cri-dockerd crio:crio/crio containerd:containerd/containerd; do
	[ ! -S "/run/${one#*:}.sock" ] || runtime=${runtime:-${one%:*}}
done

containerd='containerd containerd-shim containerd-shim-runc-v1 containerd-shim-runc-v2 ctr nerdctl runc'
case ${runtime-} in
crio)
	services=crio
	programs='crio crio-status conmon conmonrs pinns crun runc skopeo'
	# The CRI-O bundle keeps its helper binaries in a separate directory.
	files /usr/libexec/crio | sed 's/^/program	/'
	set -- /etc/crio /etc/containers
	;;
containerd)
	services=containerd
	programs=$containerd
	set -- /etc/containerd /etc/nerdctl
	;;
*)
	services='containerd docker'
	for one in cri-dockerd cri-docker; do
		[ "$(unit_property "$one.service" LoadState)" != loaded ] || services="$services $one"
	done
	programs="$containerd docker dockerd docker-init docker-proxy cri-dockerd"
	set -- /etc/containerd /etc/docker/daemon.json
	;;
esac

for one in kubelet kubeadm kubectl crictl $programs "${runtime_binary-}"; do
	! found "$one" || say program "$path"
done
# The runtime's configuration may name more files, such as a GPU vendor's runtime.
# shellcheck disable=SC2013 # paths without spaces
for one in ${runtime_files-} $(grep -rhso '^[^#]*' "$@" | grep -o '"/[^"]*"' | tr -d '"'); do
	[ -f "$one" ] || continue
	case $one in *.toml | *.json | *.conf) say file "$one" ;; *) [ ! -x "$one" ] || say program "$one" ;; esac
done
providers=$([ "$docker" = yes ] || argument image-credential-provider-bin-dir)
[ -z "$providers" ] || files "$providers" | sed 's/^/program	/'
# shellcheck disable=SC2086 # several directories
(IFS=: && files ${cni_path:-/opt/cni/bin}) | sort -u | sed 's/^/program	/'

for one in $services; do
	[ "$(unit_property "$one.service" LoadState)" = loaded ] || continue
	say service "$one"
	[ "$(unit_property "$one.socket" UnitFileState)" != enabled ] || say socket "$one.socket"
done
case $services in
# Docker does not start without the group that owns its socket.
*docker*) say group "$(unit_property docker.socket SocketGroup)" ;;
esac
# shellcheck disable=SC2086 # names without spaces
systemctl show --property=FragmentPath,DropInPaths,EnvironmentFiles kubelet.service $services docker.socket \
	cri-docker.socket cri-dockerd.socket containerd.socket crio.socket 2>/dev/null | while IFS='=' read -r name value; do
	case $name:$value in
	# kubeadm writes these itself.
	Environment*:"$kubeadm_files"/*) ;;
	Environment*) [ ! -f "${value% (*}" ] || say own "${value% (*}" ;;
	*) for path in $value; do case $path in /run/*) ;; *) say file "$path" ;; esac done ;;
	esac
done
[ "$docker" = yes ] || for one in ${kubelet_config-$(argument config)} ${kubelet_config_dir:+"$kubelet_config_dir"/*.conf}; do
	case $one in "$kubeadm_files"/config.yaml | *'*'*) ;; *) say own "$one" ;; esac
done
files /etc/crictl.yaml "$@" | sed 's/^/file	/'
[ "$docker" = no ] || exit 0

# The other files that the kubelet's flags and configuration name, except its credentials and what the system writes.
{
	flags | grep -vE '^(config|config-dir|(bootstrap-)?kubeconfig|client-ca-file|tls-[a-z-]*|(log|lock)-file)=' | sed 's/^[^=]*=//'
	sed -n 's/^resolvConf: *//p' "${kubelet_config-}" 2>/dev/null | tr -d '"'
} | grep '^/' | grep -vE '^(/proc/|/sys/|/dev/|/run/|/var/run/|/etc/resolv.conf$)' | while IFS= read -r path; do
	[ ! -f "$path" ] || say file "$path"
done

# A node without a control plane reaches the API servers through a proxy of its own.
if [ "$proxy" = yes ]; then
	for one in nginx-proxy:/etc/nginx/nginx.conf haproxy:/etc/haproxy/haproxy.cfg; do
		for manifest in "$manifest_dir/${one%%:*}.yml" "$manifest_dir/${one%%:*}.yaml"; do
			[ -f "$manifest" ] || continue
			say file "${one#*:}"
			say file "$manifest"
		done
	done
fi
stat -L -c %U "$config_dir" /opt/cni/bin 2>/dev/null | sort -u | while read -r owner; do
	case $owner in root | UNKNOWN) continue ;; esac
	say group "$(id -gn "$owner")"
	say user "$owner	$(id -gn "$owner")"
done
[ ! -L "$config_dir/pki" ] || say link "$config_dir/pki	$(readlink "$config_dir/pki")"

# Tools that kubeadm requires. They come from OS packages.
for one in conntrack ip iptables mount nsenter; do
	! found "$one" || say tool "$one"
done
loaded=" $(awk '{ printf "%s ", $1 }' /proc/modules)"
for one in overlay br_netfilter nf_conntrack ip_vs ip_vs_rr ip_vs_wrr ip_vs_sh; do
	case $loaded in *" $one "*) say module "$one" ;; esac
done
(cd /proc/sys && grep -s '' net/ipv4/ip_forward net/ipv6/conf/all/forwarding net/bridge/bridge-nf-call-iptables \
	net/bridge/bridge-nf-call-ip6tables vm/overcommit_memory kernel/panic kernel/panic_on_oops \
	net/ipv4/ip_local_reserved_ports vm/panic_on_oom kernel/keys/root_maxkeys kernel/keys/root_maxbytes) | sed 's/:/=/; s/^/sysctl	/'
[ "$(wc -l </proc/swaps)" -gt 1 ] || say swap off
say address "$(argument node-ip)"
say name "$(argument hostname-override)"
