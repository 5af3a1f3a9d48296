# shellcheck shell=sh
# Runs a temporary etcd on a copy of the data in the directory $scratch, for at most $seconds. Requires ca.sh.
#
# This etcd serves every Secret, so it listens only on a socket in $scratch, which only the owner may enter. The socket
# needs none of the cluster's certificates, which may have expired.
: inputs "${root_variables-} ${scratch-} ${seconds-}"

# A script that has a network namespace of its own may set $extra_url to a second client URL.
etcd_pid='' extra_url=''

# Changes to $scratch, and arranges that etcd is stopped and the directory removed when the script exits.
enter_scratch() {
	trap 'stop_scratch_etcd; cd /; rm -rf "$scratch"' EXIT
	trap 'exit 1' HUP INT PIPE TERM
	cd "$scratch" || exit
}

# Prints the log's fatal error, or else its end, and fails.
scratch_failed() {
	grep -a -m 1 -E '"level":"(panic|fatal)"|^(panic|fatal error): ' "$scratch/log" >&2 || tail -n 3 "$scratch/log" >&2
	return 1
}

# restore_into_scratch SNAPSHOT FLAG...: restores a snapshot into $scratch/data.
restore_into_scratch() {
	tool=etcdutl
	command -v etcdutl >/dev/null 2>&1 || tool=etcdctl
	env -i PATH="$PATH" ETCDCTL_API=3 "$tool" snapshot restore "$@" --data-dir "$scratch/data" \
		--initial-cluster default=http://localhost:1 --initial-advertise-peer-urls http://localhost:1 \
		>"$scratch/log" 2>&1 </dev/null || scratch_failed
}

# run_scratch_etcd FLAG...: starts etcd in the background. The flags have no spaces; paths are relative to $scratch.
run_scratch_etcd() {
	scratch_flags=$* scratch_url=unix://client:1 root_flags='' root_variables=''
	spawn_scratch_etcd
}

# Above its quota etcd raises an alarm, and the cluster's quota may be higher than the default. Nothing listens at the
# proxy's address, so etcd cannot contact its former peers. `timeout` stops etcd even if this script is killed.
spawn_scratch_etcd() {
	rm -f "$scratch/client:1"
	# Keeps etcd in the script's process group. BusyBox always does, and lacks the option.
	if timeout --foreground 9 true 2>/dev/null; then set -- --foreground; fi
	# shellcheck disable=SC2086 # several flags
	(
		cd "$scratch" && exec env -i PATH="$PATH" HTTPS_PROXY=http://127.0.0.1:1 HTTP_PROXY=http://127.0.0.1:1 \
			timeout "$@" -k 10 "$seconds" etcd --quota-backend-bytes $((100 << 30)) --listen-peer-urls unix://peer:1 \
			--listen-client-urls "$scratch_url${extra_url:+,$extra_url}" --advertise-client-urls http://localhost:1 \
			$scratch_flags $root_flags
	) >"$scratch/log" 2>&1 </dev/null &
	etcd_pid=$!
}

stop_scratch_etcd() {
	[ -z "$etcd_pid" ] || { kill "$etcd_pid" && wait "$etcd_pid"; } 2>/dev/null || :
	etcd_pid=
}

# For data with authentication on: restarts etcd with TLS, trusting a new certificate of its user `root`.
restart_scratch_etcd_for_root() {
	stop_scratch_etcd
	echo 'etcd authentication is enabled, and openssl could not create a certificate for the etcd user root' >"$scratch/log"
	trust_new_root "$scratch" || scratch_failed || return
	scratch_url=unixs://client:1
	spawn_scratch_etcd
}

# ask_scratch_etcd COMMAND...: runs a command in $scratch, with etcdctl's variables set for the temporary etcd.
# shellcheck disable=SC2086 # several variables
ask_scratch_etcd() (
	cd "$scratch" && exec env -i PATH="$PATH" ETCDCTL_API=3 ETCDCTL_ENDPOINTS="$scratch_url" $root_variables "$@"
)

# wait_for_scratch_etcd SECONDS COMMAND...: repeats a command until it succeeds, as `root` if etcd asks for a user, and
# leaves its output in $scratch/answer. Fails with the end of etcd's log if etcd exits or the time is up.
wait_for_scratch_etcd() {
	end=$(($(date +%s) + $1))
	shift
	# A client that connects before etcd listens waits a second before it retries.
	until [ -S "$scratch/client:1" ] && ask_scratch_etcd timeout 15 "$@" >"$scratch/answer" 2>"$scratch/errors"; do
		if [ -z "$root_flags" ] && grep -qs 'user name is empty' "$scratch/errors"; then
			restart_scratch_etcd_for_root || return
		fi
		kill -0 "$etcd_pid" 2>/dev/null && [ "$(date +%s)" -lt "$end" ] || scratch_failed || return
		pause 0.1
	done
}
