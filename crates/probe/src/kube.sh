#!/bin/sh
# Asks this host's API server, and prints what needs a distribution's script or a key. Writes nothing.
# Inputs: the layout's variables; `server_unit`, if a server runs the control plane, and `server_is_down`; `encryption`,
# the API server's encryption configuration; `running`, the names of the API endpoint's processes, between spaces.
#
# Runs after script.sh, ca.sh, api_client.sh, endpoint.sh and api.sh, and prints sections as host.sh does.
: inputs "${api_port-} ${api_server_process-} ${certs-} ${config-} ${datastore-} ${encryption-} ${endpoint_name-} ${manifests-}"
: inputs "${more_certificates-} ${namespace_prefix-} ${other_kubelet_units-} ${running-} ${server_born-} ${server_ca-}"
: inputs "${server_caches-} ${server_config-} ${server_containerd-} ${server_is_down-} ${server_kubelet_log-} ${server_pods-}"
: inputs "${server_root-} ${server_stored-} ${server_unit-} ${server_without_etcd-} ${shared_balancer-}"

# open_database PATH: prints the descriptors of a SQLite `database` and its `log`, each with `detached_` in front if it is
# no longer at its path. They are compared at once, because the server reuses a descriptor that it has closed.
open_database() {
	real=$(readlink -f "$1") || real=$1
	server_open_files | while read -r descriptor target; do
		case $target in
		*-shm | *'-shm (deleted)') continue ;;
		*"/${1##*/}-wal"*) kind=log file=$real-wal ;;
		*"/${1##*/}"*) kind=database file=$real ;;
		*) continue ;;
		esac
		# shellcheck disable=SC3013 # every shell has -ef
		[ "$descriptor" -ef "$file" ] || [ ! -e "$descriptor" ] || kind=detached_$kind
		echo "|$kind $descriptor"
	done
}

server_facts() {
	section server
	printf '|%s\n' "root $server_root" "config $server_config" "datastore $datastore" "born $server_born" "ca $server_ca" \
		"stored $server_stored" "caches $server_caches" "containerd $server_containerd" "kubelet_log $server_kubelet_log" \
		"without_etcd $server_without_etcd"
	[ -z "$server_is_down" ] || [ -z "$(server_token 2>/dev/null | tr -d '\0[:space:]')" ] || echo '|token yes'
	for pod in $server_pods; do [ -n "$(server_pod_processes "$pod")" ] || echo "|stopped $pod"; done
	case $datastore in sqlite*) open_database "${datastore#* }" ;; esac
}

local_facts() {
	section adaptation
	printf '|%s\n' "process $api_server_process" "prefix $namespace_prefix" "units $other_kubelet_units" \
		"certs $certs" "more $more_certificates"
	[ -z "$server_unit" ] || server_facts

	section kubeconfig_readers
	kubeconfig_readers

	section other_key
	[ -d "$certs" ] || certs=$config/pki
	# A former stacked etcd may have left the key of its CA next to the certificate of the external one.
	one=$certs/etcd/ca
	[ ! -f "$one.key" ] || [ -f "$manifests/etcd.yaml" ] || ! command -v openssl >/dev/null ||
		certificate_of "$one.key" 2>/dev/null <"$one.crt" >/dev/null || echo "|$one.crt"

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
		if [ "$(unit_values "$one" ActiveState)" != active ] || ! path=$(upstream_file "$one"); then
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
