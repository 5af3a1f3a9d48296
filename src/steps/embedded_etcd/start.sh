# shellcheck shell=sh
# Starts the server of k3s, RKE2 or k0s with arguments behind its own, which its unit does not get to keep. Set before:
#   unit       its unit of systemd
#   data_dir   etcd's data directory
#   kept       where a copy of the data is left, if any
#   aside      where data is that was set aside, when none is in place
#   snapshot   what it begins with in place of data, if anything
#   run        the run's id
#   state      `reset`: it makes itself a new cluster of one member, and ends; `joined`: it joins another, and stays
#   token_file the token that it joins with, if any
#   arguments  what stands behind its own arguments
: inputs "${aside-} ${data_dir-} ${kept-} ${run-} ${snapshot-} ${state-} ${token_file-} ${unit-}"

set -eu
drop_in=/run/systemd/system/$unit.service.d/rrecover.conf
# What the server leaves when it has reset itself. It resets itself a second time only without it.
flag=${data_dir%/*}/reset-flag

refuse() {
	printf '%s\n%s\n' "$1" "$2" >&2
	exit 3
}

forget() {
	rm -f "$drop_in"
	systemctl daemon-reload
}

# The command of the unit, which may go on over several lines.
command_line() {
	systemctl cat "$unit" | awk '
		/^ExecStart=/ { text = ""; reading = 1 }
		reading && !/^[#;]/ {
			reading = sub(/\\$/, "")
			text = text " " $0
		}
		END { sub(/^ ExecStart=/, "", text); print text }'
}

# start SETTING...: starts it once, with these settings of its unit
start() {
	begun=$(command_line)
	[ -n "$begun" ] || refuse "systemd has no unit $unit" 'install the server, then try again'
	mkdir -p "${drop_in%/*}"
	# The command may hold a token.
	(umask 077 && printf '%s\n' '[Service]' TimeoutStartSec=600 "$@" ExecStart= "ExecStart=$begun $arguments" >"$drop_in")
	systemctl daemon-reload
	systemctl start "$unit"
}

# Only a voter lists the members.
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

# copy FROM TO: nobody ever takes half of it for data
copy() {
	part=$data_dir.part-$run
	rm -rf "$part"
	cp -a --reflink=auto "$1" "$part"
	mv "$part" "$2"
}

# What the cluster began with, so that a later run knows it.
record() {
	from=own
	[ -z "$snapshot" ] || from="given $(sha256sum <"$snapshot" | cut -d ' ' -f 1)"
	mkdir -p /var/lib/rrecover/restored
	printf '%s\n' "$data_dir" "$from" >"/var/lib/rrecover/restored/embedded-rr-$run"
}

forget
case $state in
reset)
	systemctl stop "$unit"
	stop_orphaned_etcd
	if [ -n "$aside" ] && [ ! -d "$data_dir/member" ]; then
		[ ! -e "$data_dir" ] || mv "$data_dir" "$data_dir.empty-$run"
		copy "$aside" "$data_dir"
	fi
	# Without data it would make a new, empty cluster.
	[ -n "$snapshot" ] || [ -d "$data_dir/member" ] ||
		refuse "there is no etcd data in $data_dir" "give a snapshot: \`-e etcd_snapshot=FILE\`"
	[ ! -d "$data_dir/member" ] || [ -e "$kept" ] || copy "$data_dir" "$kept"
	rm -f "$flag"
	trap forget EXIT
	# It ends with an error also when it has done it.
	since=$(date +%s)
	start Type=oneshot Restart=no || :
	# The flag is written before etcd starts, so it does not show that the reset has finished.
	[ -e "$flag" ] || explain
	journalctl --sync 2>/dev/null || :
	logged=$(journalctl -u "$unit" --since "@$since" --no-pager -o cat | grep -e 'level=' || :)
	[ -z "$logged" ] || printf '%s\n' "$logged" | grep -q 'membership has been reset' || explain
	record
	;;
joined)
	token=${data_dir%/db/*}/token
	[ ! -s "$token" ] || arguments="$arguments --token-file=$token"
	# Without these arguments it would make a new cluster of its own.
	trap '[ $? = 0 ] || systemctl stop "$unit"; forget' EXIT
	start || explain
	# systemd takes a server that joins with a token, as that of k0s does, for started at once.
	[ -z "$token_file" ] || wait_for_vote || explain
	;;
esac
