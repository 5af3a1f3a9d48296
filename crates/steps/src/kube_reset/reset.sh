# shellcheck shell=sh
# Finds and removes the remains of a Kubernetes node. The module sets the layout's variables, kept, limit and
# flush, and calls `look` or `step NAME`. Each `look_…` function prints the pending actions, one per line; the matching
# `do_…` function performs them.
: inputs "${config_dir-} ${flush-} ${kept-} ${kubelet_root-} ${limit-} ${manifest_dir-}"
: inputs "${kubelet_cert_dir-} ${kubelet_kubeconfig-} ${kubeadm_files-}"

umask 077

kubelet_dir=$(readlink -f -- "$kubeadm_files" 2>/dev/null) || kubelet_dir=${kubeadm_files:?}
containerd=${CONTAINERD_ADDRESS:-/run/containerd/containerd.sock}

# --- the kubelet ---------------------------------------------------------------------------------

look_kubelet() {
	case $(systemctl is-active kubelet.service 2>/dev/null) in
	active | activating | reloading | deactivating) echo 'stop the kubelet' ;;
	*)
		for found in /proc/[0-9]*; do
			read -r name 2>/dev/null <"$found/comm" || continue
			# A process with more than one PID in NSpid is in a container, and belongs to another node.
			[ "$name" = kubelet ] && grep -qs '^NSpid:[[:space:]]*[0-9]*$' "$found/status" &&
				echo "stop process ${found#/proc/}, a kubelet outside kubelet.service that must be stopped by hand"
		done
		;;
	esac
	case $(systemctl is-enabled kubelet.service 2>/dev/null) in
	enabled | enabled-runtime) echo 'disable the kubelet' ;;
	esac
}

do_kubelet() {
	timeout "$limit" systemctl stop kubelet.service
	timeout "$limit" systemctl disable --quiet kubelet.service
}

# --- containers ----------------------------------------------------------------------------------

crictl_at() {
	endpoint=unix://$1
	shift
	timeout 60 crictl --runtime-endpoint "$endpoint" --timeout 50s "$@"
}

# Prints `CLIENT SOCKET ID` for each Kubernetes pod or container, using the first client that works for each runtime.
# Other containers on the same runtime lack the label and are skipped.
containers() {
	label=io.kubernetes.pod.uid
	for socket in "$containerd" /run/crio/crio.sock /run/cri-dockerd.sock; do
		[ -S "$socket" ] || continue
		client=crictl
		if ! ids=$(crictl_at "$socket" pods -q 2>/dev/null); then
			[ "$socket" = "$containerd" ] || continue
			client=ctr
			if ! ids=$(timeout 20 ctr -n k8s.io containers ls -q "labels.\"$label\"" 2>/dev/null); then
				client=nerdctl
				ids=$(timeout 20 nerdctl -n k8s.io ps -aq --no-trunc --filter "label=$label" \
					2>/dev/null) || continue
			fi
		fi
		for id in $ids; do echo "$client $socket $id"; done
	done
	[ -S /var/run/docker.sock ] || return 0
	ids=$(timeout 20 docker ps -aq --no-trunc --filter "label=$label" 2>/dev/null) || return 0
	for id in $ids; do echo "docker - $id"; done
}

remove_container() {
	case $1 in
	crictl)
		crictl_at "$2" stopp "$3" || return
		crictl_at "$2" rmp --force "$3"
		;;
	ctr)
		timeout 30 ctr -n k8s.io tasks rm --force "$3" >/dev/null 2>&1
		timeout 30 ctr -n k8s.io containers rm "$3"
		;;
	nerdctl) timeout 60 nerdctl -n k8s.io rm --force "$3" ;;
	docker) timeout 60 docker rm --force "$3" ;;
	esac
}

# Prints `PID NAME` for each process in one of the kubelet's containers. Prints nothing if the host is itself a pod,
# because then every process is in a kubepods cgroup.
processes() {
	grep -qs kubepods /proc/self/cgroup && return
	for found in /proc/[0-9]*; do
		grep -qs kubepods "$found/cgroup" || continue
		grep -qs '^State:[[:space:]]*Z' "$found/status" && continue
		read -r name 2>/dev/null <"$found/comm" && echo "${found#/proc/} $name"
	done
}

look_containers() {
	all=$(containers)
	if [ -n "$all" ]; then
		printf '%s\n' "$all" | while read -r client _ id; do
			printf 'remove %.13s (%s)\n' "$id" "$client"
		done
	else
		processes | while read -r pid name; do echo "kill process $pid ($name)"; done
	fi
}

# Sends a signal to the container processes, and waits up to ten seconds for them to exit.
end_processes() {
	processes | while read -r pid _; do kill "-$1" "$pid" 2>/dev/null; done
	tries=0
	while [ "$tries" -lt 10 ] && [ -n "$(processes)" ]; do
		sleep 1
		tries=$((tries + 1))
	done
}

do_containers() {
	containers | {
		count=0
		while read -r client socket id; do
			remove_container "$client" "$socket" "$id" </dev/null >/dev/null &
			count=$((count + 1))
			[ $((count % 8)) -ne 0 ] || wait
		done
		wait
	}
	for signal in TERM KILL; do
		[ -z "$(processes)" ] || end_processes "$signal"
	done
}

# --- mounts --------------------------------------------------------------------------------------

mount_points() {
	cut -d ' ' -f 5 /proc/self/mountinfo | sed 's/\\040/ /g; s/\\011/	/g; s/\\134/\\/g'
}

# Prints the mount points below a directory, deepest first.
mounts_below() {
	below=$(readlink -f -- "$1") || return 0
	mount_points | while IFS= read -r point; do
		case $point in
		"$below"/*) printf '%s\n' "$point" ;;
		esac
	done | sort -r
}

all_mounts() {
	# Another root directory may be a disk that the kubelet shares with others.
	set -- "$kubelet_dir"
	[ "$(readlink -f -- "$kubelet_root")" = "$1" ] || set -- "$1" "$kubelet_root/pods" "$kubelet_root/plugins"
	for directory in "$@" /var/lib/cni /run/calico /run/cilium /run/flannel; do
		mounts_below "$directory"
	done
}

look_mounts() {
	all_mounts | sed 's/^/unmount /'
}

do_mounts() {
	all_mounts | while IFS= read -r point; do timeout -k 5 20 umount "$point"; done
}

# --- recreatable state ---------------------------------------------------------------------------

state() {
	for name in pods plugins plugins_registry device-plugins pod-resources checkpoints \
		cpu_manager_state memory_manager_state; do
		printf '%s\n' "$kubelet_dir/$name"
	done
	printf '%s\n' /var/lib/cni /run/calico /run/cilium /run/flannel
}

# Succeeds if the path exists and is not an empty directory.
holds() {
	[ -L "$1" ] || { [ -e "$1" ] && [ ! -d "$1" ]; } || [ -n "$(ls -A -- "$1" 2>/dev/null)" ]
}

look_state() {
	state | while IFS= read -r path; do
		! holds "$path" || printf 'remove %s\n' "$path"
	done
}

do_state() {
	state | while IFS= read -r path; do
		holds "$path" || continue
		# Never delete through a mount: it holds a volume's files, and may be on the same file system.
		if [ -L "$path" ] || [ -z "$(mounts_below "$path")" ]; then
			rm -rf --one-file-system -- "$path"
		else
			echo "$path was not deleted: the directory contains mount points" >&2
		fi
	done
}

# --- the network ---------------------------------------------------------------------------------

interfaces() {
	for found in /sys/class/net/*; do
		name=${found##*/}
		case $name in
		cni0 | flannel.1 | flannel-v6.1 | vxlan.calico | kube-ipvs0 | cali???????????) echo "$name" ;;
		cilium_host | cilium_net | cilium_vxlan | cilium_geneve | cilium_wg0 | cilium_ipip[46]) echo "$name" ;;
		lxc_health | lxc[0-9a-f][0-9a-f][0-9a-f][0-9a-f]????????) echo "$name" ;;
		# The kernel's own tunnel cannot be deleted.
		tunl0) [ $(($(cat "$found/flags") & 1)) -eq 0 ] || echo "$name" ;;
		esac
	done
}

# Prints the network namespaces of deleted pods. A runtime client that is unaware of pods leaves them behind, together
# with the other ends of their interfaces.
namespaces() {
	used=$(for found in /proc/[0-9]*/ns/net; do readlink "$found"; done 2>/dev/null | sort -u)
	for found in /run/netns/cni-*; do
		inode=$(stat -L -c %i -- "$found" 2>/dev/null) || continue
		case $used in
		*"[$inode]"*) ;;
		*) printf '%s\n' "$found" ;;
		esac
	done
}

# Prints Cilium's BPF filters, which it also attaches to the host's own interfaces, as arguments of `tc filter`.
filters() {
	for found in /sys/class/net/*; do
		for side in ingress egress; do
			timeout 20 tc filter show dev "${found##*/}" "$side" 2>/dev/null | sed -nE \
				"s/.* (pref [0-9]+) bpf .*(handle [^ ]+) (cil_|cilium|bpf_(host|netdev|network|overlay|lxc)).*/${found##*/} $side \1 \2/p"
		done
	done
}

# On newer kernels, Cilium attaches its programs with links instead, which end when they are no longer pinned here.
pinned_links=/sys/fs/bpf/cilium

# Prints Cilium's maps, unless a program that needs them may be attached: without them it drops the host's packets.
maps() {
	command -v tc >/dev/null && [ -z "$(filters)" ] && ! timeout 20 ip link show | grep -q ' xdp' || return 0
	for found in /sys/fs/bpf/tc/globals/cilium_*; do
		[ ! -e "$found" ] || printf '%s\n' "$found"
	done
}

look_network() {
	interfaces | sed 's/^/delete the interface /; s/^delete \(.*tunl0\)$/take down \1/'
	namespaces | sed 's,^.*/,delete the network namespace ,'
	filters | sed "s/^/delete Cilium's filter on /"
	! holds "$pinned_links" || echo "detach Cilium's programs in $pinned_links"
	[ -z "$(maps)" ] || echo "remove Cilium's maps"
}

do_network() {
	namespaces | while IFS= read -r path; do
		timeout 20 umount "$path"
		rm -f -- "$path"
	done
	interfaces | while read -r name; do
		if [ "$name" = tunl0 ]; then
			timeout 20 ip address flush dev tunl0
			timeout 20 ip link set tunl0 down
		else
			# Deleting the other end may already have removed this interface.
			[ ! -e "/sys/class/net/$name" ] || timeout 20 ip link delete "$name"
		fi
	done
	filters | while read -r filter; do
		# shellcheck disable=SC2086 # several words
		timeout 20 tc filter delete dev $filter bpf
	done
	rm -rf --one-file-system -- "$pinned_links"
	maps | while IFS= read -r path; do rm -f -- "$path"; done
}

# --- packet filter -------------------------------------------------------------------------------

# Matches the chains of Kubernetes and its network plugins, and the rules that jump to them.
ours='(^:|-A |-j |-g |--comment "?)(KUBE-|CNI-|cali-|cali:|FLANNEL-|flanneld|(OLD_)?CILIUM_)'

# Prints `FAMILY NAME` for the table of kube-proxy in nftables mode.
tables() {
	timeout 20 nft list tables 2>/dev/null | sed -n 's/^table \(ip6\{0,1\} kube-proxy\)$/\1/p'
}

look_rules() {
	[ "$flush" = yes ] || return 0
	for tool in iptables ip6tables; do
		count=$(timeout 20 "$tool-save" 2>/dev/null | grep -cE -e "$ours")
		[ "${count:-0}" -eq 0 ] || echo "remove $count Kubernetes lines from $tool"
	done
	tables | sed 's/^/delete the nftables table /'
}

# Restores the other rules in one operation, so that a chain's policy never applies without its rules.
do_rules() {
	mkdir -p -- "$kept"
	for tool in iptables ip6tables; do
		timeout 20 "$tool-save" >"$kept/$tool" 2>/dev/null || continue
		grep -qE -e "$ours" "$kept/$tool" || continue
		grep -vE -e "$ours" "$kept/$tool" >"$kept/$tool.new"
		timeout 20 "$tool-restore" --test <"$kept/$tool.new" &&
			timeout 20 "$tool-restore" <"$kept/$tool.new"
	done
	tables | while read -r family name; do timeout 20 nft delete table "$family" "$name"; done
}

# --- irreplaceable files -------------------------------------------------------------------------

# Lists the paths to move aside. Manifests come last: they are the evidence that a proxy's files belong to Kubernetes.
files() {
	for proxy in nginx-proxy:/etc/nginx haproxy:/etc/haproxy; do
		for manifest in "$manifest_dir/${proxy%%:*}.yml" "$manifest_dir/${proxy%%:*}.yaml"; do
			[ ! -f "$manifest" ] || printf '%s\n' "${proxy#*:}"
		done
	done
	# The last path is where etcd_service keeps the files of a stopped pod.
	printf '%s\n' /etc/cni/net.d "$kubelet_dir/config.yaml" "$kubelet_dir/kubeadm-flags.env" \
		"$kubelet_dir/pki" /var/lib/rrecover/stopped
	for one in "$kubelet_kubeconfig" "$kubelet_cert_dir"/kubelet-*.pem; do
		case $one in "$config_dir"/* | "$kubeadm_files"/pki/*) ;; *) printf '%s\n' "$one" ;; esac
	done
	case $manifest_dir in
	"$config_dir"/*) ;;
	*) printf '%s\n' "$manifest_dir" ;;
	esac
	printf '%s\n' "$config_dir"
}

look_files() {
	files | while IFS= read -r path; do
		! holds "$path" || printf 'move %s aside\n' "$path"
	done
}

exists() {
	[ -e "$1" ] || [ -L "$1" ]
}

# Succeeds if only the directory's contents may be moved, because it is watched, a symbolic link, or a mount point.
stays() {
	[ "$1" = /etc/cni/net.d ] || [ -L "$1" ] || mount_points | grep -qFx -e "$1"
}

# Moves a path below $kept, without overwriting anything that an earlier run put there.
move() {
	to=$kept$1
	tries=0
	while exists "$to"; do
		tries=$((tries + 1))
		to=$kept$1.$tries
	done
	mkdir -p -- "${to%/*}" && mv -- "$1" "$to"
}

do_files() {
	files | while IFS= read -r path; do
		holds "$path" || continue
		if [ -d "$path" ] && stays "$path"; then
			for entry in "$path"/* "$path"/.[!.]* "$path"/..?*; do
				! exists "$entry" || move "$entry"
			done
		else
			move "$path"
			path=${path%/*}/
		fi
		sync_disks "$kept" "$path"
	done
}

# --- the steps -----------------------------------------------------------------------------------

look() {
	for name in kubelet containers mounts state network rules files; do
		"look_$name" | sed "s/^/$name	/"
	done
}

# Runs one step. Prints a `did` line for each action that was pending, and a `left` line for each that still is.
step() {
	before=$("look_$1")
	[ -n "$before" ] || return 0
	"do_$1" >/dev/null
	printf '%s\n' "$before" | sed 's/^/did	/'
	"look_$1" | sed 's/^/left	/'
}
