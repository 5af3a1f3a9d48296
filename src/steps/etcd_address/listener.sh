# shellcheck shell=sh
# A throw-away etcd that listens where the member of this host will, with the member's certificates. It is
# an empty cluster of its own, so it takes the port of the peers alone: an API server that asked it would
# find nothing and act on that. Stands behind ask.sh.
# The module sets: scratch seconds, and to start it: listen url token.
: inputs "${client_ca-} ${client_certificate-} ${client_key-} ${listen-} ${scratch-} ${seconds-} ${token-} ${url-}"

stop_listener() {
	{ read -r pid <"$scratch/pid"; } 2>/dev/null || pid=
	if [ -n "$pid" ] && { tr '\0' ' ' <"/proc/$pid/cmdline"; } 2>/dev/null | grep -qF -e "$scratch"; then
		kill "$pid" 2>/dev/null
		# It ends late where peers are still connected: `timeout` kills it then.
		while kill -0 "$pid" 2>/dev/null; do sleep 0.05 2>/dev/null || sleep 1; done
	fi
	rm -rf -- "$scratch"
}

# Ends by itself after a while, also when the connection is lost, and takes its data along.
run_listener() {
	set -- --name "$token" --data-dir "$scratch/data" --initial-cluster-token "$token" \
		--listen-client-urls "$listen" --advertise-client-urls "$url" --enable-grpc-gateway=false \
		--listen-peer-urls http://127.0.0.1:0 --initial-advertise-peer-urls http://127.0.0.1:0 \
		--initial-cluster "$token=http://127.0.0.1:0"
	# It serves nobody until it has elected itself.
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

# Whether it has its address. Before that, somebody else may answer there, who must not be asked.
listens() { grep -qs 'ready to serve client requests' "$scratch/log"; }

# Prints who it is as soon as it answers; else fails with its log.
start_listener() {
	stop_listener
	mkdir -p -- "$scratch" && chmod 0700 "${scratch%/*}" "$scratch" || exit 1
	touch "$scratch/log" "$scratch/asked"
	# With a redirection at the call the shell would keep our output open, and whoever reads it waiting.
	(exec </dev/null >/dev/null 2>&1 && run_listener) &
	runner=$!
	end=$(($(date +%s) + seconds / 3))
	# It may listen at every address, which no certificate names.
	export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true
	until listens && kill -0 "$runner" 2>/dev/null && ask "${listen%%,*}" 2>"$scratch/asked"; do
		if ! kill -0 "$runner" 2>/dev/null || [ "$(date +%s)" -ge "$end" ]; then
			cat "$scratch/log" "$scratch/asked" >&2
			stop_listener
			exit 1
		fi
		sleep 0.05 2>/dev/null || sleep 1
	done
}
