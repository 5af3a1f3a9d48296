# shellcheck shell=sh
# Starts a k3s, RKE2 or k0s server once with extra arguments, which are not kept in its unit. Standard input is the
# command of that unit, which may hold a token. Inputs:
#   unit       the server's systemd unit
#   data_dir   etcd's data directory
#   kept       where to save a copy of the data, if there is data
#   aside      data that was moved aside, used if the data directory has none
#   snapshot   a snapshot to restore instead of the data, if any
#   run        the run's id
#   state      `reset`: become a new one-member cluster and exit; `joined`: join a cluster and keep running;
#              `held`: only keep the server from starting without data; `emptied`: only stop the stopped server's containers
#   token_file the file with the join token, if any
#   arguments  the extra arguments
: inputs "${aside-} ${data_dir-} ${kept-} ${run-} ${snapshot-} ${state-} ${token_file-} ${unit-}"
: inputs "${server_founds-} ${server_pods-} ${server_state-}"

set -eu
begun=$(cat)
hold=/etc/systemd/system/$unit.service.d/rrecover-hold.conf
drop_in=/run/systemd/system/$unit.service.d/rrecover.conf
# The server writes this file when it resets, and refuses another reset while the file exists.
flag=${data_dir%/*}/reset-flag

forget() {
	rm -f "$drop_in"
	systemctl daemon-reload
}

# Keeps systemd from starting a server that has neither data nor a server to join. This lasts through a reboot.
hold() {
	[ -n "$server_founds" ] || return 0
	mkdir -p "${hold%/*}"
	printf '%s\n' '# Without data, this server would create a new cluster. To let it join: rrecover play recover-control-plane' \
		'[Unit]' "AssertPathIsDirectory=$data_dir/member/wal" >"$hold"
	systemctl daemon-reload
}

# Stops the server with its static pods.
stop() {
	systemctl stop "$unit"
	stop_server_pods
}

# start SETTING...: starts the server once, with these additional unit settings
start() {
	[ -n "$begun" ] || refuse "systemd has no unit $unit" 'install the server, then try again'
	mkdir -p "${drop_in%/*}"
	(umask 077 && printf '%s\n' '[Unit]' AssertPathIsDirectory= '[Service]' "TimeoutStartSec=$seconds" "$@" \
		ExecStart= "ExecStart=$begun $arguments" >"$drop_in")
	systemctl daemon-reload
	systemctl start "$unit"
}

# Waits until the member is a voter: only voters can list the members.
wait_for_vote() {
	end=$(($(date +%s) + 600))
	until timeout 5 "${begun%% *}" etcd member-list >/dev/null 2>&1; do
		[ "$(date +%s)" -lt "$end" ] || return 1
		sleep 1
	done
}

explain() {
	journalctl -u "$unit" -n 200 --no-pager -o cat | grep -i -e 'level=fatal' -e 'level=error' | tail -n 3 >&2
	exit 1
}

# copy FROM TO: copies under a temporary name, so that a partial copy is never mistaken for data
copy() {
	part=$data_dir.part-$run
	rm -rf "$part"
	cp -a --reflink=auto "$1" "$part"
	mv "$part" "$2"
}

# Records what the cluster was restored from, for later runs.
record() {
	from=own
	[ -z "$snapshot" ] || from="given $({ cat "$snapshot.original" 2>/dev/null || sha256sum <"$snapshot"; } | cut -d ' ' -f 1)"
	mkdir -p /var/lib/rrecover/restored
	printf '%s\n' "$data_dir" "$from" >"/var/lib/rrecover/restored/embedded-rr-$run"
}

# This script outlives a run that is killed. The next run's probe sees the lock, and that run waits.
if command -v flock >/dev/null 2>&1; then
	(umask 077 && : >>/run/rrecover-server.lock)
	exec 9>>/run/rrecover-server.lock
	flock -w 60 9 || refuse "another run is still resetting or starting $unit" 'wait until it has finished, then try again'
fi

forget
# Before it starts etcd, a server with static pods may take five minutes to remove old ones, and then imports their images.
seconds=600
[ -z "$server_pods" ] || seconds=1500

case $state in
held) hold ;;
emptied) stop_processes container_processes "$server_state" 'k8s.io/*' ;;
reset)
	prepare_server
	stop
	stop_orphaned_etcd
	if [ -n "$aside" ] && [ ! -d "$data_dir/member" ]; then
		[ ! -e "$data_dir" ] || mv "$data_dir" "$data_dir.empty-$run"
		copy "$aside" "$data_dir"
	fi
	# Without data the server would create a new, empty cluster.
	[ -n "$snapshot" ] || [ -d "$data_dir/member" ] ||
		refuse "there is no etcd data in $data_dir" "give a snapshot: \`-e etcd_snapshot=FILE\`"
	[ ! -d "$data_dir/member" ] || [ -e "$kept" ] || copy "$data_dir" "$kept"
	rm -f "$flag"
	trap forget EXIT
	# The server exits with an error even after a successful reset.
	since=$(date +%s)
	start Type=oneshot Restart=no || :
	# The flag is written before etcd starts, so it does not show that the reset has finished.
	[ -e "$flag" ] || explain
	journalctl --sync 2>/dev/null || :
	logged=$(journalctl -u "$unit" --since "@$since" --no-pager -o cat | grep -e 'level=' || :)
	[ -z "$logged" ] || printf '%s\n' "$logged" | grep -q 'membership has been reset' || explain
	# The server may exit before etcd's pod has stopped.
	stop_server_pods
	record
	rm -f "$hold"
	;;
joined)
	hold
	prepare_server
	token=${data_dir%/db/*}/token
	[ ! -s "$token" ] || arguments="$arguments --token-file=$token"
	# Stop the server on failure: restarted without these arguments, it would create its own cluster.
	trap '[ $? = 0 ] || stop || :; forget' EXIT
	start || explain
	# systemd immediately reports a server that joins with a token (k0s) as started.
	[ -z "$token_file" ] || wait_for_vote || explain
	rm -f "$hold"
	;;
esac
