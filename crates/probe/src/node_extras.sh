# shellcheck shell=sh
# Lists what this node has beyond OS packages and node_parts.sh. Prints that script's keywords, and also:
#
#   timer       a timer that runs kubeadm
#   configured  a sysctl setting from the host's own configuration files
#   other       a file that no package has installed, and that does not seem to belong to the cluster
#
# Runs after sysctls.sh. `proxy` is `yes` if the list is for a worker.
: inputs "${bin_dir-} ${config_dir-} ${manifest_dir-} ${proxy-}"

cluster='kube|k8s|etcd|calico|cilium|flannel|containerd|crictl|nerdctl'

say() { printf '%s\t%s\n' "$1" "$2"; }

# Prints the paths on standard input that belong to no OS package.
unpackaged() {
	paths=$(cat)
	printf '%s\n' "$paths" | grep -vxF -e "$(grep -hsxF -e "$paths" /var/lib/dpkg/info/*.list)" | while IFS= read -r path; do
		rpm --quiet -qf "$path" 2>/dev/null || printf '%s\n' "$path"
	done
}

# Files in these directories are safe to copy: they do nothing on their own, or only configure the OS.
find "$bin_dir" /etc/modules-load.d /etc/modprobe.d /etc/bash_completion.d /etc/logrotate.d \
	/etc/NetworkManager/conf.d /etc/systemd/resolved.conf.d /usr/local/share/ca-certificates \
	/etc/pki/ca-trust/source/anchors -maxdepth 1 -type f ! -path '/usr/bin/*' 2>/dev/null | unpackaged |
	while IFS= read -r path; do
		case $proxy:${path##*/} in
		# A member gets these files when it joins, and a worker needs none of them.
		*:etcd | *:etcd-events | yes:etcd* | yes:k8s-certs-renew*) continue ;;
		*:etcdctl | *:etcdutl) [ -e "$manifest_dir/etcd.yaml" ] || continue ;;
		esac
		if [ "$proxy" = yes ] && [ "${path%/*}" = "$bin_dir" ] && [ -e "$config_dir/admin.conf" ] && grep -Iq . "$path"; then
			# A control plane's script may hold credentials.
			say other "$path"
		elif printf '%s\n' "${path##*/}" | grep -Eiq "$cluster"; then
			# A script may name this host.
			if grep -Iq . "$path"; then say own "$path"; else say file "$path"; fi
		else
			say other "$path"
		fi
	done
# The certificates with which a network plugin reaches etcd.
find -L /etc/calico/certs /etc/cilium/certs -type f 2>/dev/null | sed 's/^/file	/'

find /etc/systemd/system -maxdepth 1 -type f \( -name '*.timer' -o -name '*.service' \) | unpackaged |
	while IFS= read -r path; do
		unit=${path##*/}
		case $unit in etcd*.service | kubelet.service) continue ;; esac
		[ "$(systemctl is-enabled "$unit" 2>/dev/null)" = enabled ] || continue
		case $unit in *.service) say other "$path" && continue ;; esac
		service=$(unit_property "$unit" Unit)
		commands=$(unit_property "${service:-$unit}" ExecStart)
		program=$(printf '%s\n' "$commands" | sed -n '1s/^{ path=\([^ ]*\).*/\1/p')
		if [ -z "$service" ] || ! printf '%s\n' "$commands" | grep -Iqs kubeadm - "$program"; then
			case $unit in etcd* | kubelet.*) ;; *) say other "$path" ;; esac
		elif [ "$proxy" = no ]; then
			say timer "$unit"
			say file "$path"
			say file "$(unit_property "$service" FragmentPath)"
			printf '%s\n' "$program" | unpackaged | sed 's/^/file	/'
		fi
	done
[ "$(readlink /etc/systemd/system/swap.target)" != /dev/null ] || say link "/etc/systemd/system/swap.target	/dev/null"
[ "$proxy" = yes ] || [ ! -f "$config_dir/kubeadm-config.yaml" ] || say own "$config_dir/kubeadm-config.yaml"
configured_sysctls | sed 's/^/configured	/'

arguments=$(tr '\0' '\n' 2>/dev/null <"/proc/$(unit_property kubelet.service MainPID)/cmdline")
say address "$(printf '%s\n' "$arguments" | sed -n 's/^--node-ip=//p' | tail -n 1)"
say name "$(printf '%s\n' "$arguments" | sed -n 's/^--hostname-override=//p' | tail -n 1)"
