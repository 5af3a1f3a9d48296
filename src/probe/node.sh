# shellcheck shell=sh
# Prints what the kubelet and the static pods depend on, and writes nothing. Requires script.sh and exits.sh.
# `settled` lists the processes that have been running for a while: their logs are not needed.
: inputs "${command_seconds-} ${config-} ${settled-}"

# Prints each absolute path in the input. Nothing else of the input is printed, because it may contain secrets.
paths() { grep -aoE '(^|[=:, "'\''])/[A-Za-z0-9_][A-Za-z0-9_./+@-]*' | sed 's|^[^/]*||'; }
property() { printf '%s\n' "$properties" | sed -n "s/^$1=//p"; }
# option NAME: prints the last value of a kubelet flag.
option() { printf '%s\n' "$arguments" | sed -n "s|.*--$1[= ]\([^ \"';]*\).*|\1|p" | tail -n 1; }
# field NAME: prints a top-level value of the kubelet's configuration file, which is YAML or JSON.
field() { sed -n "s|^ *\"\{0,1\}$1\"\{0,1\}: *[\"']\{0,1\}\([^ \"',]*\).*|\1|p" "${kubelet_config:-/dev/null}" 2>/dev/null | head -n 1; }
# uses WORD PATH...: prints files of a service, and adds them to those that are inspected.
uses() {
	word=$1
	shift
	for path; do printf '|%s %s\n' "$word" "$path"; done
	inspected="$inspected $*"
}

# service UNIT: prints the unit's state and files, and its log if it has failed. Sets `properties`.
# shellcheck disable=SC2046 # lists of paths without spaces
service() {
	properties=$(timeout 2 systemctl show "$1" 2>/dev/null \
		-p ActiveState,MainPID,UnitFileState,NRestarts,FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStart)
	printf '|enabled %s\n' "$(property UnitFileState)"
	uses needs $(property ExecStart | paths | head -n 1)
	uses reads $({ property FragmentPath && property DropInPaths && property EnvironmentFiles; } | paths)
	case $(property ActiveState):$(property NRestarts) in
	active:0 | active: | inactive:*) ;;
	*) unit_log "$1" ;;
	esac
}

# shellcheck disable=SC2046 # lists of paths without spaces
kubelet_service() {
	section kubelet
	service kubelet
	arguments=$(property Environment && property ExecStart && cat $(property EnvironmentFiles | paths) </dev/null 2>/dev/null)
	arguments=$(printf '%s\n' "$arguments" | sed '/^ *#/d')
	kubelet_config=$(option config) kubelet_kubeconfig=$(option kubeconfig)
	uses needs $({
		printf '%s\n' "$kubelet_config" "$kubelet_kubeconfig"
		grep -ahE '^ *(clientCAFile|client-certificate|client-key|certificate-authority):' \
			"${kubelet_config:-/dev/null}" "${kubelet_kubeconfig:-/dev/null}" 2>/dev/null
	} | paths)
	pod_path=$(option pod-manifest-path)
	pod_path=${pod_path:-$(field staticPodPath)}
	[ -z "$pod_path" ] && [ -z "$(field kind)" ] || printf '|static_pods %s\n' "$pod_path"

	# The running kubelet's latest error from each place in its code, for each pod or manifest. Errors that
	# print a whole container are left out, because its environment may contain secrets.
	section kubelet_errors
	command timeout "$command_seconds" journalctl _SYSTEMD_UNIT=kubelet.service "_PID=$(property MainPID)" --since=-3min -n 600 \
		--no-pager -o cat 2>/dev/null | awk '/^[EF][0-9]/ && !/&Container[{]/ {
			key = $4 (match($0, /pod="[^"]*"|[a-z-]*\.yaml/) ? substr($0, RSTART, RLENGTH) : "")
			last[key] = NR " " substr($0, 1, 1200)
		}
		END { for (key in last) print last[key] }' | sort -n | tail -n 25 | sed 's/^[0-9]* /|/'
}

# runtime_service UNIT
runtime_service() {
	section runtime
	service "$1"
	case $1 in
	containerd) uses reads /etc/containerd/config.toml ;;
	crio) uses reads /etc/crio/crio.conf /etc/crio/crio.conf.d/*.conf ;;
	docker) uses reads /etc/docker/daemon.json ;;
	esac
	[ "$(property ActiveState)" = active ] || return 0
	socket=$(option container-runtime-endpoint)
	socket=${socket:-$(field containerRuntimeEndpoint)}
	if [ -n "$socket" ] && command -v crictl >/dev/null; then
		answer=$(command timeout "$command_seconds" crictl --runtime-endpoint "$socket" version 2>&1) ||
			printf '|cri %s\n' "$(printf '%s\n' "${answer:-no answer in time}" | tail -n 1)"
	fi
}

static_pods() {
	copies=
	for found in "$config"/tmp/kubeadm-backup-manifests*; do copies=$found; done
	for found in "${pod_path:-/nonexistent}"/* "$copies"/*.yaml; do
		[ -f "$found" ] || continue
		case $found in "$copies"/*) section "copy $found" ;; *) section "manifest $found" ;; esac
		{ head -c 65536 -- "$found" && echo; } | lines
		inspected="$inspected $(head -c 65536 -- "$found" | paths) $found"
	done
	for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
		case $settled in *" ${pod%-manager} "*) continue ;; esac
		# shellcheck disable=SC2012 # the kubelet's names contain no spaces or newlines
		ls -t /var/log/pods/kube-system_"$pod"-*/"$pod"/*.log 2>/dev/null | head -n 2 | while read -r found; do
			section "container $pod"
			container_log "$found"
		done
	done
}

# Prints `STATE PATH` for each inspected file, and `changed SECONDS PATH`. The content of a key never leaves the host.
inspect_files() {
	section files
	set -f
	# shellcheck disable=SC2046,SC2086 # lists of paths without spaces
	set -- $(printf '%s\n' $inspected "$config/admin.conf" | sort -u)
	set +f
	pem='' kubeconfigs='' present=''
	for path; do
		if [ ! -e "$path" ]; then
			printf '|missing %s\n' "$path"
		elif [ -f "$path" ]; then
			present="$present $path"
			case $path in
			*.crt | *.key | *.pem | *.pub) pem="$pem $path" ;;
			"$kubelet_kubeconfig" | */admin.conf | */controller-manager.conf | */scheduler.conf) kubeconfigs="$kubeconfigs $path" ;;
			esac
			[ -s "$path" ] || printf '|empty %s\n' "$path"
		fi
	done
	# shellcheck disable=SC2086 # lists of paths without spaces
	{
		[ -z "$pem" ] || grep -aLs -e '^-----END ' $pem | sed 's/^/|not_pem /'
		[ -z "$kubeconfigs" ] || grep -aLs clusters $kubeconfigs | sed 's/^/|not_kubeconfig /'
		[ -z "$present" ] || stat -L -c '|changed %Z %n' $present 2>/dev/null
	}
}

# node_facts RUNTIME: RUNTIME is the unit of the container runtime, or empty.
node_facts() {
	inspected=
	section host
	printf '|name %s\n|now %s\n|up %s\n' "$(uname -n)" "$(date +%s)" "$(age /proc/1)"
	ip -o address 2>/dev/null | awk '{ sub(/\/.*/, "", $4); print "|address " $4 }'
	for path in /var/lib/kubelet /var/lib/containerd /var/log/pods; do
		[ ! -d "$path" ] || [ -w "$path" ] || printf '|read_only %s\n' "$path"
	done
	tail -q -n 2000 /var/log/dpkg.log /var/log/dnf.rpm.log 2>/dev/null |
		grep -aE ' (upgrade|Upgrade:) (kube|containerd|cri-|runc|docker|etcd)' | tail -n 3 | sed 's/^/|package /'
	kubelet_service
	[ -z "$1" ] || runtime_service "$1"
	static_pods
	inspect_files
}
