# shellcheck shell=sh
# Finds the services through which this host takes part in the API endpoint: keepalived, which holds a virtual address,
# and the load balancers that forward to the API servers. Defines functions only, and they write nothing.
: inputs "${api_port-} ${api_servers-} ${pod_mounts-}"

# unit_values UNIT PROPERTIES: prints the values of a comma-separated list of properties.
unit_values() { timeout 10 systemctl show "$1" --property="$2" 2>/dev/null | sed 's/^[^=]*=//'; }

# Prints the absolute paths on standard input, except in comments.
named_paths() {
	grep -av '^[[:space:]]*[#!]' | grep -aoE "(^|[=:,[:space:]\"'])-?/[A-Za-z0-9_][A-Za-z0-9_./+@-]*" | sed 's|^[^/]*||; s|/*$||'
}

# addresses_of NAME: prints the addresses that a name resolves to on this host.
addresses_of() { timeout 2 getent ahosts "$1" | awk '!seen[$1]++ { print $1 }'; }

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
