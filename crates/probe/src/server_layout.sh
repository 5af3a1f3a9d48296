# shellcheck shell=sh
# Locates the files of a server that runs the whole control plane, and writes nothing. Requires adapt_server.
: outputs "${datastore-} ${server_born-} ${server_kubeconfig-} ${server_kubectl-} ${server_node-} ${server_root-}"
: outputs "${server_ca-} ${server_caches-} ${server_containerd-} ${server_snapshots-} ${server_stored-} ${server_without_api-}"
: outputs "${server_certs-} ${server_etcd_data-} ${server_founds-} ${server_kubelet_log-} ${server_pods-} ${server_without_etcd-}"

# locate_server UNIT: sets these variables, as far as the distribution knows them.
#   server_root, server_config          the data directory; the patterns of the configuration files
#   server_kubeconfig, server_kubectl   the administrator's kubeconfig, and the command that uses it
#   server_node                         the kubelet's certificate, if the server is a node too
#   server_born                         a file that is as old as the cluster
#   server_ca                           the CA that its clients trust
#   server_snapshots                    the directory of the server's own snapshots
#   server_caches, server_stored        the patterns of the files that it creates again, or takes from its datastore
#   server_containerd                   the root and the state directory of its own containerd
#   server_without_api                  `yes` if it runs no API server
#   server_without_etcd                 `yes` if it uses the etcd of other servers, and has no member
#   server_founds                       `yes` if it has no server to join: without data, it would create a new cluster
#   server_certs, server_etcd_data      its certificates and etcd's data, only if its data directory is not the default
#   server_pods, server_kubelet_log     the names of its static pods, and the log of the kubelet that runs them
#   datastore                           `etcd`, `sqlite PATH` or `external SCHEME`
locate_server() {
	server_unit=$1 server_root='' server_config='' server_kubeconfig='' server_kubectl='' server_node='' server_born=''
	server_ca='' server_snapshots='' server_caches='' server_stored='' server_containerd='' server_without_api='' datastore=etcd
	server_without_etcd='' server_founds='' server_certs='' server_etcd_data='' server_pods='' server_kubelet_log=''
	[ -n "$server_unit" ] || return 0
	server_shown=$(timeout 2 systemctl show "$server_unit" -p Environment,EnvironmentFiles,ExecStart,MainPID 2>/dev/null) || :
	server_env=$(printf '%s\n' "$server_shown" | sed -n 's/^EnvironmentFiles=\([^ ]*\).*/\1/p')
	adapt_server
}

# Prints `/proc/PID/fd/NUMBER TARGET` for each file that the running server has open. With a wrapper script or a log file,
# the server is a child of the unit's main process.
# shellcheck disable=SC2012,SC2046 # `find -printf` is not portable; process IDs
server_open_files() {
	set -- "$(printf '%s\n' "$server_shown" | sed -n 's/^MainPID=//p')"
	for pid in "$1" $(cat "/proc/$1"/task/*/children 2>/dev/null); do
		ls -l "/proc/$pid/fd" 2>/dev/null | sed -n "s,.* \([0-9][0-9]*\) -> /,/proc/$pid/fd/\1 /,p"
	done
}

# A distribution may define these again. They print the token with which the server would start, and tell whether it would
# read encrypted Secrets.
server_token() { :; }
server_encrypts() { :; }
# And this one, which gives the host what the server needs to start, or calls `refuse`. It is only for steps.
prepare_server() { :; }

# server_setting NAME [DEFAULT [LETTER]]: prints a flag, also by its short form, or else the key of the configuration, or
# else the environment variable.
# The value may be a secret, so it is evaluated on the host.
server_setting() {
	# shellcheck disable=SC2086 # patterns
	{ printf '%s\n' "$server_shown" && grep -hs '' $server_env $server_config /dev/null; } | awk -v "name=$1" -v "value=${2-}" -v "letter=${3:-$1}" '
		function take(rank, text) { if (rank >= best && text != "") { best = rank; value = text } }
		BEGIN { variable = toupper(name); gsub(/-/, "_", variable); variable = "^[A-Z]+[0-9][A-Z]?_" variable "=" }
		{ gsub(/["\047\r]/, ""); sub(/^(\357\273\277|Environment=)/, "") }
		/^#/ { next }
		# Rancher writes indented JSON.
		/^[{}]/ { json = /^[{]/ }
		json && sub(/^  /, "") { sub(/,$/, "") }
		index($0, name ":") == 1 { take(2, $2) }
		{
			for (at = 1; at <= NF; at++) {
				if ($at ~ variable) take(1, substr($at, index($at, "=") + 1))
				if ($1 !~ /^ExecStart=/ || $(at - 1) ~ /\/[a-z]*sh$/) continue
				if ($at ~ "^--?(" name "|" letter ")=") take(3, substr($at, index($at, "=") + 1))
				if ($at ~ "^--?(" name "|" letter ")$") take(3, $(at + 1) ~ /^[-;]/ ? "true" : $(at + 1))
			}
		}
		END { print value }'
}

# server_has NAME [LETTER]: whether a setting has a value that neither YAML nor Go reads as false.
server_has() { ! server_setting "$1" false "${2-}" | grep -qixE 'false|f|no|n|off|0'; }
