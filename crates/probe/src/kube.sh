#!/bin/sh
# Probes Kubernetes on this host and writes nothing, not even a temporary file.
# Inputs: the layout's variables; `data` and `etcd_certs`, etcd's directories; `known`, the section `versions` of an
# earlier probe; `server_unit`, if a server runs the control plane; `encryption`, the API server's encryption configuration.
#
# Runs after script.sh, ca.sh, endpoint.sh and api.sh, and prints sections as host.sh does. Prints certificates, but never their keys.
: inputs "${api_port-} ${api_server_process-} ${data-} ${encryption-} ${known-} ${kubelet_kubeconfig-} ${kubelet_root-}"
: inputs "${manifests-} ${namespace_prefix-} ${other_kubelet_units-} ${pod_log_dir-} ${runtime_root-} ${server_root-}"
: inputs "${certs-} ${endpoint_name-} ${server_ca-} ${server_unit-} ${shared_balancer-} ${helpers-}"
: outputs "${patience-} ${restarting-} ${settled-}"

# Prints `UNIT STATE` for each systemd unit. The state of one that does not exist is `absent`.
units() {
	{ timeout 2 systemctl show --property=LoadState,ActiveState "$@" && echo; } 2>/dev/null | {
		state=
		while read -r line; do
			case $line in
			LoadState=not-found) state=absent ;;
			ActiveState=*) state=${state:-${line#*=}} ;;
			'') [ -z "$state" ] || { echo "$1 $state" && state='' && shift; } ;;
			esac
		done
	}
}
unit() { units "$1" | cut -d ' ' -f 2; }

# version_of BINARY ARGUMENT...: sets `version`. These binaries start slowly, so only a changed one is run again.
# A third of their start is garbage collection.
versions=
version_of() {
	file=${1##*/}:$(stat -L -c %i:%s:%Z "$(command -v "$1")" 2>/dev/null || echo $$)
	case $known in
	*"$file="*) version=${known#*"$file="} && version=${version%% *} ;;
	*) version=$(export GOGC=off && timeout 2 "$@" 2>/dev/null | sed 's/^containerd [^ ]* \([^ ]*\).*/\1/; s/.* version //; s/.* v//; s/^v//; s/ .*//; q') ;;
	esac
	[ -z "$version" ] || versions="$versions $file=$version"
}

# Sets `age` to a process's age in seconds. Its start time is in 1/100 s since boot, and comes after the process name, which
# may contain anything.
age() {
	read -r line 2>/dev/null <"$1/stat" || return
	# shellcheck disable=SC2086 # fields
	set -- ${line##*) }
	shift 19
	age=$((${uptime%%.*} - $1 / 100))
}
section processes
read -r uptime _ </proc/uptime
has_containers=
now=$(date +%s) settled=' ' steady=' ' running=' '
for process in /proc/[0-9]*; do
	read -r name 2>/dev/null <"$process/comm" || continue
	# The kernel truncates process names to 15 characters.
	case $name in haproxy | keepalived | kube-vip | nginx) running="$running$name " ;; esac
	case $name in containerd-shim | conmon) has_containers=yes ;; esac
	case $name in
	kubelet | kubeadm | kube-apiserver | kube-controller | kube-scheduler | "${api_server_process:-etcd}" | etcd | nginx | haproxy | keepalived | kube-vip)
		# Calico's `kube-controllers` is truncated to the same name as the controller manager.
		[ "$name" != kube-controller ] || ! grep -qas kube-controllers "$process/cmdline" || continue
		# A component in another network namespace belongs to another cluster.
		# shellcheck disable=SC3013 # every shell has -ef
		case $name in kube-*) [ ! -e "$process/ns/net" ] || [ "$process/ns/net" -ef /proc/self/ns/net ] || continue ;; esac
		age "$process" || continue
		printf '|%s %s\n' "$name" $((now - age))
		[ "$age" -lt 120 ] || settled="$settled$name "
		# With kubeadm's settings, a startup probe fails for up to five minutes before the process is killed.
		[ "$age" -lt 600 ] || steady="$steady$name "
		;;
	esac
done
section kubeconfig_readers
kubeconfig_readers
section containers
[ -z "$has_containers" ] || echo '|yes'

# With every runtime, a container's log file is named after its restart count.
section logs
api_log='' restarting=''
for pod in kube-apiserver kube-controller-manager kube-scheduler etcd nginx-proxy haproxy; do
	last=
	for one in "$pod_log_dir"/kube-system_"$pod"-*/*/*.log "$pod_log_dir/$namespace_prefix${pod}_$pod"-*/"$pod"/*.log; do
		# shellcheck disable=SC3013 # every shell has -nt
		if [ -e "$one" ] && { [ -z "$last" ] || [ ! "$last" -nt "$one" ]; }; then last=$one; fi
	done
	[ -n "$last" ] || continue
	number=${last##*/}
	printf '|%s %s\n' "$pod" "${number%.log}"
	case $number:$steady in 0.log:* | *" ${pod%-manager} "*) ;; *) restarting=yes ;; esac
	tail -n 15 "$last" 2>/dev/null | awk '{ print "|-" substr($0, 1, 400) }'
	[ "$pod" != kube-apiserver ] || api_log=$last
done

# An API server that cannot connect to etcd accepts connections, but never answers: waiting for it is pointless.
section no_etcd
case $settled in *' kube-apiserver '*) api_log= ;; esac
if [ -n "$api_log" ] && ! grep -qa 'Serving securely' "$api_log"; then
	error=$(grep -aoE 'transport: (Error while dialing|authentication handshake failed)[^"]*' "$api_log" | grep -v cancel | tail -n 1)
	[ -z "$error" ] || { printf '|%s\n' "${error#transport: }" && patience=2; }
fi

local_facts() {
	section machine
	printf '|%s\n' "$(uname -m)"

	# Marks of work that an interrupted run left unfinished.
	for one in rebuilding joining; do
		section "$one"
		[ ! -e "/var/lib/rrecover/$one" ] || echo '|yes'
	done

	section units
	has_kubelet='' installed=''
	for one in $(units kubelet containerd crio docker | tr ' ' :); do
		printf '|%s %s\n' "${one%:*}" "${one#*:}"
		case $one in
		*:absent) ;;
		kubelet:*) has_kubelet=yes ;;
		*) installed=${installed:-${one%:*}} ;;
		esac
	done
	for one in $other_kubelet_units; do
		state=$(unit "$one")
		[ "$state" = absent ] || printf '|kubelet %s\n' "$state"
	done

	section tools
	for one in kubelet kubeadm kubectl crictl nerdctl ctr docker; do
		command -v "$one" >/dev/null 2>&1 || continue
		case $one in
		kubelet) version_of kubelet --version ;;
		kubeadm) version_of kubeadm version -o short ;;
		*) version= ;;
		esac
		printf '|%s %s\n' "$one" "$version"
	done
	! command -v containerd >/dev/null || version_of containerd --version
	find_helpers
	# A shim has the version of containerd.
	for one in $helpers; do
		case $one in */containerd-shim*) ;; /*) version_of "$one" --version ;; esac
	done
	[ -z "$server_ca" ] || version_of "${server_unit%-server}" --version
	section versions
	printf '|%s\n' "$versions"

	section binaries
	for one in kubelet kubeadm kubectl; do
		! command -v "$one" >/dev/null || { printf '|%s ' "$one" && command -v "$one"; }
	done

	section disks
	set --
	for path in / "$data" "$kubelet_root" "$runtime_root" /var/lib/docker /var/log "$pod_log_dir" ${server_root:+"$server_root" "$server_root"/*/db}; do
		[ ! -d "$path" ] || set -- "$@" "$path"
	done
	{ df -Pk "$@"; df -Pi "$@"; } 2>/dev/null | awk '
		$1 == "Filesystem" { table++; row = 0; next }
		{ cell[table, ++row] = $0 }
		END { for (row = 1; (1, row) in cell; row++) print "|" cell[1, row] "\t" cell[2, row] }'

	# Features that should be the same on every control plane.
	section features
	[ ! -e /etc/systemd/system/timers.target.wants/k8s-certs-renew.timer ] &&
		[ ! -e /etc/systemd/system/multi-user.target.wants/k8s-certs-renew.timer ] || echo '|k8s-certs-renew.timer'

	if [ -n "$server_unit" ]; then
		server_facts
	elif [ -n "$has_kubelet" ] || [ -e "$kubelet_kubeconfig" ]; then
		node_facts "$installed"
	fi

	section certificates
	certificates
	# A former stacked etcd may have left the key of its CA next to the certificate of the external one.
	one=$certs/etcd/ca
	[ ! -f "$one.key" ] || [ -f "$manifests/etcd.yaml" ] || ! command -v openssl >/dev/null ||
		certificate_of "$one.key" 2>/dev/null <"$one.crt" >/dev/null || echo "|other-key $one.crt"

	section encryption_keys
	[ ! -f "$encryption" ] || sed -n '/^[[:space:]]*#/d; s/.*secret"\{0,1\}:[ "'\'']*\([A-Za-z0-9+/=]\{22,\}\).*/\1/p' "$encryption" |
		while read -r key; do printf %s "$key" | sha256sum | cut -c 1-12; done | lines

	section proxy
	proxy=
	for one in nginx-proxy:/etc/nginx/nginx.conf haproxy:/etc/haproxy/haproxy.cfg; do
		for manifest in "$manifests/${one%%:*}".y*ml; do
			[ -f "$manifest" ] || continue
			proxy=1
			echo '|is there'
			upstreams "${one#*:}" "$api_port" || upstreams "${one#*:}" '[0-9]*'
		done
	done
	unused=
	[ -n "$proxy$shared_balancer" ] || for one in haproxy nginx; do
		case $running in *" $one "*) ;; *) [ -d "/etc/$one" ] || continue ;; esac
		if [ "$(unit "$one")" != active ] || ! path=$(upstream_file "$one"); then
			! upstream_files "$one" >/dev/null || unused=$one
			continue
		fi
		echo '|is a service'
		upstreams "$path" "$api_port"
		break
	done

	section endpoint
	[ -z "$unused" ] || echo "|configured $unused"
	case $running in *' keepalived '*) keepalived_facts | lines ;; esac
	case $running in *' kube-vip '*) echo '|runs kube-vip' ;; esac
	[ -z "$endpoint_name" ] || addresses_of "$endpoint_name" | sed 's/^/|resolves /'
}

# An API server may take seconds to answer, so it is asked meanwhile.
api_facts | { local_facts </dev/null; cat; }
section end
