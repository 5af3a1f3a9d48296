# shellcheck shell=sh
# Finds the services through which this host takes part in the API endpoint: keepalived, which holds a virtual address,
# and the load balancers that forward to the API servers. Defines functions only, and they write nothing.
: inputs "${admin_endpoint-} ${api_endpoint-} ${api_port-} ${api_servers-} ${kube_cert_dir-} ${pod_mounts-}"

# unit_values UNIT PROPERTIES: prints the values of a comma-separated list of properties.
unit_values() { timeout 10 systemctl show "$1" --property="$2" 2>/dev/null | sed 's/^[^=]*=//'; }

# Prints the absolute paths on standard input, except in comments.
named_paths() {
	grep -av '^[[:space:]]*[#!]' | grep -aoE "(^|[=:,[:space:]\"'])-?/[A-Za-z0-9_][A-Za-z0-9_./+@-]*" | sed 's|^[^/]*||; s|/*$||'
}

# Prints `HOST:PORT` of the kubelet's and the administrator's API endpoint.
endpoint_servers() {
	for url in "${api_endpoint-}" "${admin_endpoint-}"; do
		url=${url#*://}
		[ -z "$url" ] || printf '%s\n' "${url%%/*}"
	done
}

# addresses_of NAME: prints the addresses that a name resolves to on this host.
addresses_of() { timeout 2 getent ahosts "$1" | awk '!seen[$1]++ { print $1 }'; }

# Prints the names and addresses at which clients may expect the API. A control plane's own kubeconfigs may all point
# to the host itself, so the names in the API server's certificate count too.
endpoint_addresses() {
	{
		endpoint_servers | sed 's/:[0-9]*$//; s/[][]//g'
		openssl x509 -noout -text -in "${kube_cert_dir-}/apiserver.crt" 2>/dev/null |
			sed -n '/Subject Alternative Name/{n; s/ *DNS://g; s/ *IP Address://g; p;}' | tr , '\n'
	} | grep -vE '^kubernetes(\.default.*)?$' | sort -u | while IFS= read -r name; do
		printf '%s\n' "$name" && addresses_of "$name"
	done
}

# Prints the paths of keepalived's configuration files, for a unit or a static pod.
keepalived_files() {
	{
		find -L /etc/keepalived -type f -name '*.conf' 2>/dev/null
		unit_values keepalived ExecStart,Environment | named_paths
		printf '%s\n' "${pod_mounts-}" | cut -f 3 | grep keepalived
	} | grep '\.conf$' | sort -u | while IFS= read -r path; do [ ! -f "$path" ] || printf '%s\n' "$path"; done
}

# Prints `virtual ADDRESS` for each address that keepalived can hold, and `unicast yes` if it has a list of its peers.
keepalived_facts() {
	keepalived_files | while IFS= read -r path; do cat -- "$path" && echo; done | awk '
		{ sub(/[#!].*/, ""); gsub(/[{}]/, " & ") }
		{
			for (at = 1; at <= NF; at++) {
				word = $at
				sub(/\/.*/, "", word)
				if (word ~ /^virtual_ipaddress/) inside = 1
				else if (word == "}") inside = 0
				else if (word == "unicast_peer") print "unicast yes"
				else if (inside && word ~ /^[0-9A-Fa-f]*[.:][0-9A-Fa-f]*[.:][0-9A-Fa-f.:]*$/ && $(at - 1) != "brd") print "virtual " word
			}
		}'
}

# Prints keepalived's virtual addresses that belong to the API.
virtual_endpoints() {
	virtual=$(keepalived_facts | sed -n 's/^virtual //p')
	[ -z "$virtual" ] || endpoint_addresses | grep -ixF -e "$virtual" | sort -u
}

# with_includes DIRECTORY DEPTH FILE...: prints the files of nginx that exist, each followed by those that it includes.
with_includes() (
	directory=$1 depth=$2
	shift 2
	for path; do
		if [ ! -f "$path" ] || [ "$depth" = 0 ]; then continue; fi
		printf '%s\n' "$path"
		# shellcheck disable=SC2046 # patterns
		with_includes "$directory" $((depth - 1)) $(sed 's/#.*//' "$path" | tr -d "\"'" |
			grep -oE '(^|[[:space:]{;])include[[:space:]]+[^;[:space:]]+' | sed "s/.*[[:space:]]//; s|^[^/]|$directory/&|")
	done
)

# balancer_files haproxy|nginx: prints the paths of the configuration files, in the order in which they are read.
balancer_files() {
	case $1 in
	nginx) for path in /etc/nginx /usr/local/nginx/conf; do with_includes "$path" 4 "$path/nginx.conf"; done ;;
	haproxy)
		{
			tr '\0' '\n' 2>/dev/null <"/proc/$(unit_values haproxy MainPID)/cmdline" | sed -n '/^-f$/{n; p;}' | grep '^/' ||
				printf '%s\n' /etc/haproxy/haproxy.cfg /etc/haproxy/conf.d
		} | while IFS= read -r named; do
			for path in "$named" "${named%/}"/*.cfg; do [ ! -f "$path" ] || printf '%s\n' "$path"; done
		done
		;;
	esac
}

# upstream_files haproxy|nginx: prints the paths of the configuration files that list API servers, or fails.
upstream_files() {
	balancer_files "$1" | while IFS= read -r path; do
		grep -lsE "^[[:space:]]*server[[:space:]][^#]*:${api_port-}([^0-9]|\$)" "$path"
	done | sort -u | grep .
}

# upstream_file haproxy|nginx: prints the one of those that is this cluster's, or fails. A load balancer may have one for
# each cluster. Then the file counts that has one of `api_servers`, which are lines of `HOST:PORT`.
upstream_file() (
	found=$(upstream_files "$1")
	[ "$(printf '%s\n' "$found" | wc -l)" -eq 1 ] || found=$(printf '%s\n' "$found" | while IFS= read -r path; do
		! sed 's/#.*//' "$path" | grep -qwF -e "${api_servers:-#}" || printf '%s\n' "$path"
	done)
	printf '%s\n' "$found" | awk 'END { if (NR != 1 || $0 == "") exit 1; print }'
)

# upstreams FILE PORT: prints the backends on a port after a `|`, and `|` alone between two lists, or fails. A load balancer
# may have others too. nginx has `server HOST:PORT;`, and HAProxy `server NAME HOST:PORT …`.
upstreams() {
	awk -v "port=:$2;?\$" '
		{ sub(/\r$/, "") }
		/^[ \t]*(#|$)/ { next }
		$1 != "server" || ($2 !~ port && $3 !~ port) { is_apart = found; next }
		{ print (is_apart ? "|\n|" : "|") ($2 ~ port ? $2 : $2 " " $3); found = 1; is_apart = 0 }
		END { exit !found }' "$1" 2>/dev/null
}

# unit_inputs UNIT: prints the paths of a service's configuration: its units, what they name, and its directory in /etc.
unit_inputs() {
	unit_values "$1" FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStart | named_paths
	find -L "/etc/$1" -type f 2>/dev/null
	balancer_files "$1"
}

# Prints any other service that listens on the endpoint's port, and whose configuration names the API servers' port.
other_balancers() {
	endpoint_servers | sed -n 's/.*:\([0-9]*\)$/\1/p' | sort -u | while read -r port; do
		timeout 10 ss -ltnp "sport = :$port" 2>/dev/null | sed -n 's/.*,pid=\([0-9]*\).*/\1/p'
	done | while read -r pid; do
		sed -n 's|.*/system\.slice/\([^/]*\)\.service$|\1|p' "/proc/$pid/cgroup"
	done | sort -u | grep -vxE 'containerd|crio|docker|haproxy|kubelet|nginx|sshd?' | while read -r name; do
		unit_inputs "$name" | while IFS= read -r path; do grep -Ilsw -e "${api_port-}" -- "$path"; done | sed -n "1s/.*/$name/p"
	done
}

# endpoint_units STATES: prints `holder UNIT` or `balancer UNIT` for each service of the endpoint. STATES is a regular
# expression for the states in which a unit counts, such as `active|enabled`, or `loaded`.
endpoint_units() {
	for name in haproxy nginx keepalived; do
		unit_values "$name" LoadState,ActiveState,UnitFileState | grep -qxE -e "$1" || continue
		if [ "$name" != keepalived ]; then
			! upstream_files "$name" >/dev/null || echo "balancer $name"
		elif [ -n "$(virtual_endpoints)" ]; then
			echo "holder $name"
		fi
	done
	other_balancers | sed 's/^/balancer /'
}
