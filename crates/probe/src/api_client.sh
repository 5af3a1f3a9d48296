# shellcheck shell=sh
# Finds this host's API server and a client for it, and writes nothing. Runs after script.sh, server_layout.sh and
# request.sh. `patience` is the timeout of each request in seconds.
: inputs "${api_host-} ${api_manifest-} ${api_port-} ${config_dir-} ${kube_cert_dir-} ${kubeconfig-} ${manifest_dir-}"
: inputs "${patience-} ${server_kubeconfig-} ${server_kubectl-} ${server_node-} ${server_unit-} ${server_without_api-}"
: inputs "${server_certs-}"
: outputs "${api_server_process-} ${certs-} ${config-} ${health-} ${namespace_prefix-} ${other_kubelet_units-} ${shared_balancer-}"

config=$config_dir manifests=$manifest_dir certs=$kube_cert_dir
# Variables that a distribution's `kubernetes.sh` may set.
own_kubeconfig='' other_kubeconfig='' old_client='' api_server_file='' api_server_process='' namespace_prefix=''
shared_balancer='' other_kubelet_units=''
adapt_kubernetes
locate_server "$server_unit"
more_certificates="${more_certificates-} $server_node" kubectl=${server_kubectl:-kubectl} certs=${server_certs:-$certs}

# Succeeds if the API server can be asked. Sets `found` if the host should run one.
find_client() {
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
	[ -n "$found" ] && [ -n "$kubeconfig" ] && command -v "${kubectl%% *}" >/dev/null 2>&1 || return 1
	# The serving certificate does not name 127.0.0.1, but always `kubernetes`. A kubeconfig may name another.
	tls_server_name=$(sed -n 's/^ *tls-server-name: *//p' "$kubeconfig")
	[ -z "$server_unit" ] || tls_server_name=${tls_server_name:-localhost}
	server="--server https://$api_host:$api_port --tls-server-name ${tls_server_name:-kubernetes}" health=readyz
	[ -z "$old_client" ] || server='' health=healthz
	read_identity
}

# Runs kubectl, and prints its errors too.
ask() {
	# shellcheck disable=SC2086 # several words
	command timeout "$patience" $kubectl --kubeconfig "$kubeconfig" $server --request-timeout "$((patience - 1))s" "$@" 2>&1
}

# objects PATH...: prints each JSON document of the input as a section `objects PATH`. Of an indented document, it empties
# the fields that make up most of its size, so that thousands of nodes fit the probe's output.
objects() {
	awk -v "paths=$*" 'BEGIN { split(paths, path, " ") }
		end != "" { if (index($0, end) != 1) next; end = "" }
		/^[{]/ { printf "\n== objects %s\n|", path[++count]; inside = 1 }
		!inside { next }
		/^[}]|^[{].*[}]$/ { print; inside = 0; next }
		/^ *"(managedFields|images|annotations)": [[{]$/ { end = substr($0, 1, index($0, "\"") - 1) (/[{]$/ ? "}" : "]") }
		{ sub(/^ */, ""); printf "%s", $0 }'
}

# get_all PATH...: prints the objects at all paths, or nothing if curl fails for any.
get_all() {
	answer=$(request $((patience - 1)) "$*" -f --fail-early -w '\n') && printf '%s\n' "$answer" | objects "$@"
}

# get PATH: prints the objects, or leaves kubectl's error in `answer`.
get() {
	get_all "$1" || { answer=$(ask get --raw "$1" </dev/null) && printf '%s\n' "$answer" | objects "$1"; }
}
