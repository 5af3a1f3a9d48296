# shellcheck shell=sh
# Runs a temporary etcd at the future member's peer address, with the member's certificates. It is an empty, separate
# cluster, so it uses only the peer port: an API server that reached it would find no objects and act on that. Requires
# ask.sh. Inputs: scratch and seconds; to start it, also listen, url and token.
: inputs "${client_ca-} ${client_certificate-} ${client_key-} ${listen-} ${scratch-} ${seconds-} ${token-} ${url-}"

stop_listener() {
	{ read -r pid <"$scratch/pid"; } 2>/dev/null || pid=
	if [ -n "$pid" ] && { tr '\0' ' ' <"/proc/$pid/cmdline"; } 2>/dev/null | grep -qF -e "$scratch"; then
		kill "$pid" 2>/dev/null
		# etcd is slow to exit while peers are connected; `timeout` then kills it.
		while kill -0 "$pid" 2>/dev/null; do pause 0.05; done
	fi
	rm -rf -- "$scratch"
}

# Runs etcd for at most $seconds, even if the SSH connection is lost, and then deletes its data.
run_listener() {
	set -- --name "$token" --data-dir "$scratch/data" --initial-cluster-token "$token" \
		--listen-client-urls "$listen" --advertise-client-urls "$url" --enable-grpc-gateway=false \
		--listen-peer-urls http://127.0.0.1:0 --initial-advertise-peer-urls http://127.0.0.1:0 \
		--initial-cluster "$token=http://127.0.0.1:0"
	# Use short timeouts: etcd serves no requests until it has elected itself leader.
	set -- "$@" --heartbeat-interval 10 --election-timeout 50
	case $listen in
	https:*)
		find_peer_certificate
		set -- "$@" --client-cert-auth --trusted-ca-file "$client_ca" \
			--cert-file "$client_certificate" --key-file "$client_key"
		;;
	esac
	trap '' HUP
	env -i PATH="$PATH" timeout -k 1 "$seconds" etcd "$@" >"$scratch/log" 2>&1 &
	echo $! >"$scratch/pid"
	wait
	rm -rf -- "$scratch/data"
}

# Succeeds once etcd has bound its address. Until then another process may answer there, and must not be queried.
listens() { grep -qs 'ready to serve client requests' "$scratch/log"; }

# Starts the listener and prints its status once it answers; otherwise fails with its log.
start_listener() {
	stop_listener
	mkdir -p -- "$scratch" && chmod 0700 "${scratch%/*}" "$scratch" || exit 1
	touch "$scratch/log" "$scratch/asked"
	# Redirect with exec: otherwise the subshell would keep our output open and block its reader.
	(exec </dev/null >/dev/null 2>&1 && run_listener) &
	runner=$!
	end=$(($(date +%s) + seconds / 3))
	# The listener may be bound to a wildcard address, which no certificate lists.
	export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true
	until listens && kill -0 "$runner" 2>/dev/null && ask "${listen%%,*}" 2>"$scratch/asked"; do
		if ! kill -0 "$runner" 2>/dev/null || [ "$(date +%s)" -ge "$end" ]; then
			cat "$scratch/log" "$scratch/asked" >&2
			stop_listener
			exit 1
		fi
		pause 0.05
	done
}
