# shellcheck shell=sh
# Prints what the kubelet and the static pods depend on, and writes nothing. Requires exits.sh, service.sh,
# node_state.sh and node_containers.sh.
# `settled` lists the processes that have been running for a while: their logs are not needed.
# `kubelet_needs` and `of_pods` list the paths in the kubelet's configuration, and in the manifests in its `pod_path`.
: inputs "${binary-} ${command_seconds-} ${config-} ${inspected-} ${kubelet_config-} ${kubelet_config_dir-} ${kubelet_flags-}"
: inputs "${kubelet_kubeconfig-} ${kubelet_needs-} ${kubelet_root-} ${of_pods-} ${patch_dir-} ${pod_log_dir-} ${pod_path-}"
: inputs "${runtime-} ${runtime_config-} ${runtime_root-} ${runtime_socket-} ${runtime_state-} ${settled-}"
: inputs "${binaries-} ${helpers-} ${kubelet_cert_dir-} ${restarting-} ${active_state-} ${main_pid-} ${restarts-}"

# service UNIT: prints the unit's state and files, and its log if it has failed. Sets `failing` if so.
service() {
	unit_files "$1"
	case $active_state:$restarts in
	active:0 | active: | inactive:*) ;;
	*)
		unit_log "$1"
		failing=yes
		;;
	esac
}

# Prints the flags that the kubelet does not know: it exits at the first. Its help omits hidden flags, so each is tried.
unknown_flags() {
	command timeout "$command_seconds" journalctl -u kubelet -n 400 --no-pager -o cat 2>/dev/null | grep -qa 'unknown flag' &&
		help=$(command timeout "$command_seconds" kubelet --help 2>&1) || return 0
	for flag in $kubelet_flags; do
		case $help in *" --$flag "*) continue ;; esac
		! command timeout "$command_seconds" kubelet --help "--$flag" 2>&1 | grep -q "unknown flag: --$flag" || printf '|unknown_flag %s\n' "$flag"
	done
}

kubelet_log() {
	command timeout "$command_seconds" journalctl _SYSTEMD_UNIT=kubelet.service "_PID=$main_pid" "$@" -n 600 --no-pager -o cat 2>/dev/null
}

# shellcheck disable=SC2046,SC2086 # lists of paths without spaces
kubelet_service() {
	section kubelet
	service kubelet
	[ -z "$failing" ] || unknown_flags
	[ -z "$binary" ] || [ -z "$kubelet_needs" ] || uses needs $kubelet_needs \
		$(grep -ashE '^ *(client-certificate|client-key|certificate-authority):' "$kubelet_kubeconfig" | paths)
	[ -z "$kubelet_config_dir" ] || uses reads $(find "$kubelet_config_dir/" -name '*.conf' 2>/dev/null)
	[ -z "$failing" ] || {
		section state_files
		checkpoints
		state_files cache "$kubelet_cert_dir/kubelet.crt" "$kubelet_cert_dir/kubelet.key"
	}

	# The running kubelet's latest error from each place in its code, for each pod or manifest. Errors that
	# print a whole container are left out, because its environment may contain secrets.
	section kubelet_errors
	# A pod that has run before waits for up to five minutes after a failed pull, as after a crash. That back-off does not
	# replace the pull's error; the next longer one does, because the container has then started again.
	errors=$({
		kubelet_log --since=-6min --until=-3min | grep -a 'Error syncing pod'
		kubelet_log --since=-3min
	} | awk '/^[EF][0-9]/ && !/&Container[{]/ {
			key = $4 (match($0, /pod="[^"]*"|[a-z-]*\.yaml/) ? substr($0, RSTART, RLENGTH) : "")
			if (!match($0, /CrashLoopBackOff: ..back-off [^ ]*/)) wait[key] = ""
			else if (last[key] ~ /ImagePull|ErrImage/) {
				if (wait[key] == "") wait[key] = substr($0, RSTART, RLENGTH)
				if (wait[key] == substr($0, RSTART, RLENGTH)) next
			}
			last[key] = NR " " substr($0, 1, 1200)
		}
		END { for (key in last) print last[key] }' | sort -n | tail -n 25 | sed 's/^[0-9]* /|/')
	printf '%s\n' "$errors"
}

# containerd_database UNIT: asks containerd's log for a damaged database, if containerd or a container fails.
containerd_database() {
	[ "$1" = containerd ] || return 0
	case $failing:$errors in yes:* | *CreatePodSandbox* | *CreateContainerError*) ;; *) return 0 ;; esac
	command timeout "$command_seconds" journalctl -u containerd -n 3000 --no-pager -o cat 2>/dev/null |
		runtime_database "$runtime_root" "$runtime_state"
}

# runtime_service UNIT: UNIT counts unless the kubelet's endpoint names another runtime. If the endpoint's socket exists,
# but not the usual unit, some other unit serves it.
runtime_service() {
	named=${runtime:-$1}
	[ "$named" = "$1" ] || [ ! -S "$runtime_socket" ] || [ "$(unit "$named")" != absent ] || named=$1
	[ -n "$named" ] || return 0
	section runtime
	printf '|unit %s\n' "$named"
	service "$named"
	uses reads ${runtime_config:+"$runtime_config"}
	[ "$named" != crio ] || uses reads /etc/crio/crio.conf.d/*.conf
	for path in $helpers; do
		printf '|helper %s\n' "$path"
		case $path in /*) inspected="$inspected $path" binaries="$binaries$path " ;; esac
	done
	[ "$active_state" = active ] || return 0
	missing_images "$errors"
	if [ -z "$runtime_socket" ] || ! command -v crictl >/dev/null; then
		echo '|unasked yes'
	elif ! answer=$(command timeout "$command_seconds" crictl --runtime-endpoint "unix://$runtime_socket" version 2>&1); then
		# containerd keeps running without its CRI plugin, and only its own log says why.
		own=$(command timeout "$command_seconds" journalctl "_PID=$main_pid" -b --no-pager -o cat 2>/dev/null |
			head -n 500 | grep -aim 1 'failed to load plugin.*cri')
		printf '|cri %s\n' "$(printf '%s\n' "${own:-${answer:-no answer in time}}" | tail -n 1)"
		failing=yes
	fi
}

# running_container POD: prints the OCI configuration of the pod's container, as containerd, Docker or CRI-O keeps it.
running_container() {
	for link in /var/log/containers/"$1"-*_kube-system_"$1"-*.log; do
		id=${link##*-} && id=${id%.log}
		for found in "$runtime_state"/io.containerd.runtime.v2.task/*/"$id"/init.pid "$runtime_state"/overlay-containers/"$id"/userdata/pidfile; do
			[ -s "$found" ] || continue
			read -r pid <"$found"
			[ -d "/proc/$pid" ] || continue
			section "running $1"
			sed 's/^/|/' 2>/dev/null <"${found%/*}/config.json"
		done
	done
}

# moved_manifests POD: prints the copies of a pod's manifest in the places to which operators move it.
moved_manifests() {
	for directory in "$config" "$config"/* "$pod_path"/* /root /root/* /home/* /home/*/* /tmp /tmp/* /var/tmp \
		/opt /opt/* /backup* /var/backups "$pod_path"; do
		for found in "$directory/$1".y*ml* "$directory/.$1".y*ml*; do
			# Any user can create a file in /tmp.
			if [ ! -f "$found" ] || [ -L "$found" ] || [ "$(stat -c %u -- "$found")" != 0 ]; then continue; fi
			case $found in *[![:print:]]*) continue ;; esac
			section "moved $found"
			{ head -c 65536 -- "$found" && echo; } | lines
			section times
			stat -L -c '|%Z %Y %n' -- "$found" "$directory" "${pod_path%/}" 2>/dev/null
		done
	done
}

static_pods() {
	copies=
	for found in "$config"/tmp/kubeadm-backup-manifests*; do copies=$found; done
	for found in "$copies"/*.yaml; do
		[ -f "$found" ] || continue
		section "copy $found"
		{ head -c 65536 -- "$found" && echo; } | lines
		inspected="$inspected $(head -c 65536 -- "$found" | paths) $found"
	done
	section configured
	grep -ashoE '[A-Za-z][A-Za-z0-9_-]+' "$config"/kubeadm-config.yaml "$patch_dir"/* | sort -u | lines
	for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
		running_container "$pod"
		[ -z "$pod_path" ] || [ -e "$pod_path/$pod.yaml" ] || [ ! -e "$config/scheduler.conf" ] || moved_manifests "$pod"
		case $settled in *" ${pod%-manager} "*) continue ;; esac
		[ ! -f "$pod_path/$pod.yaml" ] || failing=yes
		set -- "$pod_log_dir"/kube-system_"$pod"-*/"$pod"/*.log
		[ $# -gt 1 ] || [ -e "$1" ] || continue
		# shellcheck disable=SC2012 # the kubelet's names contain no spaces or newlines
		ls -t "$@" 2>/dev/null | head -n 2 | while read -r found; do
			section "container $pod"
			container_log "$found"
		done
	done
}

# node_facts RUNTIME: RUNTIME is the unit of the first installed container runtime, or empty.
node_facts() {
	age /proc/1 || age=
	host_facts "$age"
	for path in "$kubelet_root" "$runtime_root" "$pod_log_dir"; do
		[ ! -d "$path" ] || [ -w "$path" ] || printf '|read_only %s\n' "$path"
	done
	for path in "$config"/tmp/kubeadm-upgraded-manifests*; do
		[ ! -d "$path" ] || echo '|upgrading yes'
	done
	[ ! -e /var/lib/rrecover/stopped/etcd.yaml ] || echo '|etcd_stopped yes'
	failing=
	kubelet_service
	runtime_service "$1"
	containerd_database "$named"
	static_pods
	[ -z "$restarting" ] || stopped_containers
	[ -z "$failing" ] || listeners
	inspected="$inspected $of_pods $config/admin.conf"
	inspect_files "$kubelet_kubeconfig" "$kubelet_config"
}
