#!/bin/sh
# Probes Kubernetes on this host and writes nothing, not even a temporary file.
# Inputs: the layout's variables; `data` and `etcd_certs`, etcd's directories; `patience`, the timeout of each API request
# in seconds; `known`, the section `versions` of an earlier probe; `server_unit`, if a server runs the control plane;
# `encryption`, the API server's encryption configuration.
#
# Runs after script.sh and request.sh, and prints sections as host.sh does. Prints certificates, but never their keys.
: inputs "${api_host-} ${api_manifest-} ${api_port-} ${config_dir-} ${data-} ${encryption-} ${known-} ${kube_cert_dir-} ${kubeconfig-}"
: inputs "${kubelet_kubeconfig-} ${kubelet_root-} ${manifest_dir-} ${patience-} ${pod_log_dir-} ${runtime_root-}"
: inputs "${server_kubeconfig-} ${server_kubectl-} ${server_node-} ${server_root-} ${server_unit-} ${server_without_api-}"
: outputs "${certs-} ${settled-}"

config=$config_dir manifests=$manifest_dir certs=$kube_cert_dir
# Variables that a distribution's `kubernetes.sh` may set.
own_kubeconfig='' other_kubeconfig='' old_client='' api_server_file='' api_server_process='' namespace_prefix=''
shared_balancer='' other_kubelet_units=''
adapt_kubernetes
locate_server "$server_unit"
more_certificates="${more_certificates-} $server_node" kubectl=${server_kubectl:-kubectl}

# Prints the state of a systemd unit on one line, or nothing if the unit does not exist.
unit() {
	timeout 2 systemctl show "$1" --property=LoadState,ActiveState 2>/dev/null |
		sed -n 's/^LoadState=not-found$/absent/p; s/^ActiveState=//p' | head -n 1
}

section machine
uname -m | lines

# Marks of work that an interrupted run left unfinished.
for one in rebuilding joining; do
	section "$one"
	[ ! -e "/var/lib/rrecover/$one" ] || echo '|yes'
done

section units
has_kubelet='' installed=''
for one in kubelet containerd crio docker; do
	state=$(unit "$one")
	printf '|%s %s\n' "$one" "$state"
	case $one:${state:-absent} in
	*:absent) ;;
	kubelet:*) has_kubelet=yes ;;
	*) installed=${installed:-$one} ;;
	esac
done
for one in $other_kubelet_units; do
	state=$(unit "$one")
	[ "$state" = absent ] || printf '|kubelet %s\n' "$state"
done

# version_of BINARY ARGUMENT...: sets `version`. These binaries start slowly, so only a changed one is run again.
versions=
version_of() {
	file=$1:$(stat -L -c %i:%s:%Z "$(command -v "$1")" 2>/dev/null || echo $$)
	case $known in
	*"$file="*) version=${known#*"$file="} && version=${version%% *} ;;
	*) version=$(timeout 2 "$@" 2>/dev/null | sed 's/^containerd [^ ]* \([^ ]*\).*/\1/; s/.* v//; s/^v//') ;;
	esac
	[ -z "$version" ] || versions="$versions $file=$version"
}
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
section versions
printf '|%s\n' "$versions"

section binaries
for one in kubelet kubeadm kubectl; do
	! command -v "$one" >/dev/null || { printf '|%s ' "$one" && command -v "$one"; }
done

section disks
for path in / "$data" "$kubelet_root" "$runtime_root" /var/lib/docker /var/log "$pod_log_dir" ${server_root:+"$server_root" "$server_root"/*/db}; do
	[ -d "$path" ] || continue
	printf '|%s\t%s\n' "$(df -Pk "$path" 2>/dev/null | sed -n 2p)" \
		"$(df -Pi "$path" 2>/dev/null | sed -n 2p)"
done

# Prints a process's age in seconds. Its start time is in 1/100 s since boot, and comes after the process name, which
# may contain anything.
age() {
	read -r line 2>/dev/null <"$1/stat" || return
	# shellcheck disable=SC2086 # fields
	set -- ${line##*) }
	shift 19
	echo $((${uptime%%.*} - $1 / 100))
}
section processes
read -r uptime _ </proc/uptime
now=$(date +%s) settled=' '
for process in /proc/[0-9]*; do
	read -r name 2>/dev/null <"$process/comm" || continue
	# The kernel truncates process names to 15 characters.
	case $name in
	kubelet | kubeadm | kube-apiserver | kube-controller | kube-scheduler | "${api_server_process:-etcd}" | etcd | nginx | haproxy)
		# Calico's `kube-controllers` is truncated to the same name as the controller manager.
		[ "$name" != kube-controller ] || ! grep -qas kube-controllers "$process/cmdline" || continue
		age=$(age "$process") || continue
		printf '|%s %s\n' "$name" $((now - age))
		[ "$age" -lt 120 ] || settled="$settled$name "
		;;
	esac
done

# Features that should be the same on every control plane.
section features
[ ! -e /etc/systemd/system/timers.target.wants/k8s-certs-renew.timer ] &&
	[ ! -e /etc/systemd/system/multi-user.target.wants/k8s-certs-renew.timer ] || echo '|k8s-certs-renew.timer'

# With every runtime, a container's log file is named after its restart count.
section logs
api_log=
for pod in kube-apiserver kube-controller-manager kube-scheduler etcd nginx-proxy haproxy; do
	# shellcheck disable=SC2012 # the kubelet's names contain no spaces or newlines
	last=$(ls -t "$pod_log_dir"/kube-system_"$pod"-*/*/*.log "$pod_log_dir/$namespace_prefix${pod}_$pod"-*/"$pod"/*.log \
		2>/dev/null | head -n 1)
	[ -n "$last" ] || continue
	number=${last##*/}
	printf '|%s %s\n' "$pod" "${number%.log}"
	tail -n 15 "$last" 2>/dev/null | cut -c 1-400 | sed 's/^/|-/'
	[ "$pod" != kube-apiserver ] || api_log=$last
done

# An API server that cannot connect to etcd accepts connections, but never answers: waiting for it is pointless.
section no_etcd
case $settled in *' kube-apiserver '*) api_log= ;; esac
if [ -n "$api_log" ] && ! grep -qa 'Serving securely' "$api_log"; then
	error=$(grep -aoE 'transport: (Error while dialing|authentication handshake failed)[^"]*' "$api_log" | grep -v cancel | tail -n 1)
	[ -z "$error" ] || { printf '|%s\n' "${error#transport: }" && patience=2; }
fi

if [ -n "$server_unit" ]; then
	server_facts
elif [ -n "$has_kubelet" ] || [ -e "$kubelet_kubeconfig" ]; then
	node_facts "$installed"
fi

section certificates
certificates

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
		# nginx: `server HOST:PORT;`, haproxy: `server NAME HOST:PORT …`.
		sed -n 's/^[[:space:]]*server[[:space:]]\{1,\}\(.*\)/|\1/p' "${one#*:}" 2>/dev/null
	done
done
# A load balancer may have other backends too: only those on the API server port count.
servers=$(sed -n "s/^[[:space:]]*server[[:space:]]\{1,\}\([^[:space:]]*[[:space:]]*[^[:space:]]*:$api_port\)\([[:space:]].*\)\{0,1\}\$/|\1/p" \
	/etc/haproxy/haproxy.cfg 2>/dev/null)
if [ -z "$proxy$shared_balancer" ] && [ -n "$servers" ] && [ "$(unit haproxy)" = active ]; then
	printf '%s\n' '|is there' "$servers"
fi

found=
for manifest in "$api_manifest" "$manifests"/kube-apiserver.* "$manifests"/kube-apiserver-pod.yaml "$api_server_file"; do
	[ -f "$manifest" ] && found=1
done
for kubeconfig in "$own_kubeconfig" "$kubeconfig" "$other_kubeconfig" ''; do
	[ ! -f "$kubeconfig" ] || break
done
if [ -n "$server_unit" ]; then
	found=1 kubeconfig=$server_kubeconfig
	[ -z "$server_without_api" ] || found=
	url=$(sed -n 's,^ *server: *https://,,p' "$kubeconfig" 2>/dev/null) || kubeconfig=
	api_host=${url%:*} api_port=${url##*:}
fi
# The controller manager may create ServiceAccounts, but no ConfigMaps.
kind=ConfigMap resource=configmaps
[ "$kubeconfig" != "$config/controller-manager.conf" ] || kind=ServiceAccount resource=serviceaccounts
if [ -n "$found" ] && [ -n "$kubeconfig" ] && command -v "${kubectl%% *}" >/dev/null 2>&1; then
	# The serving certificate does not name 127.0.0.1, but always `kubernetes`. A kubeconfig may name another.
	name=$(sed -n 's/^ *tls-server-name: *//p' "$kubeconfig")
	[ -z "$server_unit" ] || name=${name:-localhost}
	server="--server https://$api_host:$api_port --tls-server-name ${name:-kubernetes}" health=readyz
	[ -z "$old_client" ] || server='' health=healthz
	section kubectl
	# shellcheck disable=SC2086 # several words
	case $server_unit$kubeconfig in "$config"/*admin.conf | /root/*) printf '|%s\n' "$(command -v kubectl)" --kubeconfig "$kubeconfig" $server ;; esac
	ask() {
		# shellcheck disable=SC2086 # several words
		command timeout "$patience" $kubectl --kubeconfig "$kubeconfig" $server --request-timeout "$((patience - 1))s" "$@" 2>&1
	}
	# One line per node: name, UID, readiness, its message, cordoned, labels and `!` taints, addresses, version.
	tab='{{"\t"}}'
	# shellcheck disable=SC2016 # the template's own variables
	node_template='{{range .items}}{{.metadata.name}}'$tab'{{.metadata.uid}}'$tab\
'{{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}}'$tab\
'{{range .status.conditions}}{{if eq .type "Ready"}}{{.message}}{{end}}{{end}}'$tab'{{.spec.unschedulable}}'$tab\
'{{range $key, $value := .metadata.labels}}{{$key}} {{end}}{{range .spec.taints}}!{{.key}} {{end}}'$tab\
'{{range .status.addresses}}{{if eq .type "InternalIP"}}{{.address}} {{end}}{{end}}'$tab'{{.status.nodeInfo.kubeletVersion}}{{"\n"}}{{end}}'
	csr_template='{{range .items}}{{if not .status.conditions}}pending{{"\n"}}{{end}}{{end}}'
	pending_csrs() {
		table=$(request 1 '/apis/certificates.k8s.io/v1/certificatesigningrequests?includeObject=None&pretty=true' -f \
			-H 'Accept: application/json;as=Table;g=meta.k8s.io;v=v1') || { ask get csr -o go-template="$csr_template"; return; }
		printf '%s\n' "$table" | sed -n 's/^ *"Pending"$/pending/p'
	}
	# refused ERROR: prints kubectl's error. Then tries kubeadm's second kubeconfig, which does not depend on RBAC objects.
	refused() {
		case $1 in '' | *refused* | *imeout* | *deadline*) return ;; esac
		section admin_error
		printf '%s\n' "$1" | tail -n 1 | lines
		[ -f "$config/super-admin.conf" ] && [ "$kubeconfig" != "$config/super-admin.conf" ] || return
		section super_admin
		other=$(ask --kubeconfig "$config/super-admin.conf" get configmap kubeadm-config --namespace kube-system -o name)
		printf '%s\n' "$?" "$other" | lines
	}
	# shellcheck disable=SC2016 # the template's own variables
	webhook_template='{{range .items}}{{$it := .}}{{range .webhooks}}{{if eq .failurePolicy "Fail"}}{{.name}}'$tab\
'{{$it.kind}}/{{$it.metadata.name}}{{"\n"}}{{end}}{{end}}{{end}}'
	# admit RESOURCE OBJECT: sends a write through authorization and admission. `dryRun` keeps it from being stored.
	admit() {
		set -- "/api/v1/namespaces/default/$1?dryRun=All" '{"apiVersion":"v1","metadata":{"generateName":"rrecover-probe-"},'"$2}"
		request 1 "$1" -f -H 'Content-Type: application/json' -d "$2" || echo "$2" | ask create --raw "$1" -f -
	}
	# Many webhooks see only pods, and many policies deny this one, so of a pod only a failed webhook call counts.
	dry_run() {
		section write
		if written=$(admit $resource "\"kind\":\"$kind\""); then
			written=$(admit pods '"kind":"Pod","spec":{"containers":[{"name":"probe","image":"probe"}]}')
			case $written in *'failed calling webhook'*) ;; *) echo '|0' && return ;; esac
		fi
		printf '%s\n' 1 "$written" | lines
		section webhooks
		ask get validatingwebhookconfigurations,mutatingwebhookconfigurations -o go-template="$webhook_template" | lines
	}
	# of_system FIELD: prints a field of the metadata of the namespace kube-system.
	of_system() {
		request 1 '/api/v1/namespaces/kube-system?pretty=true' -f | sed -n 's/^    "'"$1"'": "\(.*\)",$/\1/p' | grep . ||
			ask get namespace kube-system -o "jsonpath={.metadata.$1}"
	}
	# Excludes `etcd-readiness`: it repeats the `etcd` check, and without quorum each takes two seconds.
	readiness() {
		set -- "/$health?verbose&exclude=etcd-readiness"
		checks=$(request $((patience - 1)) "$1")
		case $?:$checks in
		28:*) return 1 ;;
		0:*'[+]'*) printf '%s\n' "$checks" ;;
		*) ask get --raw "$1" </dev/null ;;
		esac
	}
	section api
	ready=$(readiness)
	printf '%s\n' "$?" "$ready" | lines
	# Skips further requests if the API server did not answer or has no etcd: each of them would hang.
	case $ready in
	*'[-]etcd'*) ;;
	*'[+]'*)
		section uid
		if uid=$(of_system uid); then printf '|%s\n' "$uid"; else refused "$uid"; fi
		[ -z "$server_unit" ] || { section created && of_system creationTimestamp | lines; }
		section token_keys
		request 1 /openid/v1/jwks -f | lines
		section nodes
		nodes=$(ask get nodes -o go-template="$node_template") &&
			{ echo '|listed'; printf '%s\n' "$nodes" | lines; }
		section csrs
		csrs=$(pending_csrs) &&
			{ echo '|listed'; printf '%s\n' "$csrs" | lines; }
		section components
		[ -n "$old_client" ] || { components | lines && dry_run; }
		;;
	*) refused "$ready" ;;
	esac
elif [ -n "$found" ]; then
	section api
	printf '|1\n|no admin.conf or no kubectl is here to ask it with\n'
	section admin_error
	if [ -z "$kubeconfig" ]; then echo '|the host has no admin.conf'; else echo '|the host has no kubectl'; fi
fi
section end
