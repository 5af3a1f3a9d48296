# shellcheck shell=sh
# Probes etcd on this host and writes nothing, not even a temporary file. Runs after script.sh, on_host.sh,
# candidates.sh, etcd_exit.sh and server_layout.sh.
# `data` is etcd's data directory.
#
# Prints sections: a line "== NAME", then lines that begin with "|". The last section is "end":
# without it the output is incomplete.
: inputs "${bin_dir-} ${client_ca-} ${client_certificate-} ${client_key-} ${configured-} ${data-}"
: inputs "${deployment-} ${env_file-} ${etcd_bin_dir-} ${image-} ${instance-} ${manifest-} ${pod-} ${profile-} ${programs-}"
: inputs "${unit-} ${wal_dir-} ${pod_logs-} ${server_snapshots-} ${logs_as_pod-}"
: inputs "${etcd_image-}"

# Prints a small file. A final newline gives an empty last line.
file() {
	[ -f "$1" ] || return 0
	{ while IFS= read -r line; do printf '|%s\n' "$line"; done <"$1" && printf '|%s\n' "$line"; } 2>/dev/null
}

# Prints a process's age in seconds. The arguments are its stat fields; start time is in 1/100 s since boot.
age() {
	[ $# -ge 20 ] || return
	shift 19
	read -r uptime _ </proc/uptime
	printf '|age %s\n' $((${uptime%%.*} - $1 / 100))
}

section instance
printf '|%s\n' "$instance"
if [ -n "$deployment" ]; then
	section deployment
	printf '|%s\n' "$deployment" "$profile"
fi
if [ -n "$pod" ]; then
	section manifest
	printf '|%s\n' "$manifest"
fi

# credentials NAME CA CERTIFICATE KEY
credentials() {
	section "$1"
	printf '|%s\n' "$2" "$3" "$4"
	section "$1_ca"
	file "$2"
	section "$1_certificate"
	file "$3"
	section "$1_key"
	file "$4"
}
# Prints the credentials early, so that members can be queried even if a later section hangs.
if find_client_certificate; then
	credentials client "$client_ca" "$client_certificate" "$client_key"
fi

section unit
state=$(service_state)
show "$state"
pid=
case $state in *MainPID=*) pid=${state#*MainPID=} && pid=${pid%%[!0-9]*} ;; esac
# The start time is the 20th field after the process name, which is in parentheses and may contain anything.
# shellcheck disable=SC2086 # fields
[ "${pid:-0}" -gt 0 ] && read -r line 2>/dev/null <"/proc/$pid/stat" && age ${line##*) }

section crash
etcd_exit "$state"

case $deployment in
kubeadm | container | process | server) has_settings=yes ;;
*) has_settings=${configured:-$([ ! -e "$env_file" ] || echo yes)} ;;
esac
if [ -n "$has_settings" ]; then
	section config
	{ settings && echo; } 2>/dev/null | lines
fi

section tools
printf '|in %s\n' "${programs:-${etcd_bin_dir:-$bin_dir}}"
case $deployment in
kubeadm | container) ;;
*) [ -z "$image" ] || printf '|image %s\n' "$image" ;;
esac
[ -z "$etcd_image" ] || printf '|runs %s\n' "$etcd_image"
[ -n "$programs" ] || ! find_etcd_image || echo '|in_image'
! has_etcd || etcd_version etcd | sed 's/^/|etcd /'
server_etcd_version | sed 's/^/|etcd /'
for tool in etcdctl etcdutl; do
	! command -v $tool >/dev/null || timeout 2 $tool version 2>/dev/null | sed -n "s/^$tool version: */|$tool /p"
done
! command -v etcdutl >/dev/null || { printf '|at ' && command -v etcdutl; }

# Prints the configuration, then any WAL directory in the pod's or process's arguments. The last value wins.
wal_settings() {
	settings && echo
	[ -z "$configured$wal_dir" ] || return 0
	[ "${pid:-0}" -eq 0 ] || tr '\0' '\n' <"/proc/$pid/environ"
	{
		[ -z "$pod" ] || sed '/^[[:space:]]*#/d; s/^[[:space:]]*- //' "$(find_manifest)"
		[ "${pid:-0}" -eq 0 ] || cat "/proc/$pid/cmdline"
	} | tr -s '\0[:space:],=' '\n' | tr -d "\"'" | sed -n '/^--\{0,1\}wal-dir$/{n; /\$/d; s/^/ETCD_WAL_DIR=/p;}'
}

section wal
db=$data/member/snap/db
wal=$(wal_settings 2>/dev/null | awk '{ gsub(/["\047\r]/, "") } sub(/^[ \t]*ETCD_WAL_DIR[ \t]*=[ \t]*/, "") { last = $0 } END { print last }')
[ -z "$wal" ] || printf '|%s\n' "$wal"
if [ -n "$pod$image" ] && [ -z "$wal_dir" ]; then section wal_in_container; fi

# Reads the revision of a database that no etcd has open. The tools open it read-only, but wait indefinitely for its
# lock and read the whole file. If that times out, the revision stays unknown.
section data
if [ -s "$db" ] && ! grep -qs ":$(stat -c %i "$db") " /proc/locks; then
	section database
	if command -v etcdutl >/dev/null 2>&1; then
		tool=etcdutl
	else
		tool=etcdctl
	fi
	if checked=$(timeout 3 "$tool" snapshot status "$db" -w json 2>&1); then
		printf '%s\n' "$checked" | grep '^{"hash"' | lines
	elif printf '%s\n' "$checked" | grep -qaE '^(panic|fatal error: fault)|integrity check failed|invalid database|checksum error'; then
		section damaged
	fi
fi

# If the data directory has data, etcd ignores initial-cluster-state.
section unsafe
pattern=force.new.cluster
[ -s "$db" ] || pattern="$pattern|initial.cluster.state"
(print_unsafe_candidates "$pattern") | lines

# A reset is systemd's job, and continues even if the script that holds the lock is killed.
if [ -r /run/rrecover-server.lock ]; then
	if ! flock -sn /run/rrecover-server.lock true; then
		section server_start
	elif [ "${state#*=activating}" != "$state" ] && grep -qs -e --cluster-reset "/run/systemd/system/$unit.service.d/rrecover.conf"; then
		section server_start
	fi
fi

# A database that exists may be unusable too, so copies are listed unless etcd has started. A server has its own.
if [ ! -s "$db" ] || [ "${pid:-0}" -eq 0 ] || [ "${state#*=activating}" != "$state" ]; then
	section copies
	[ "$deployment" != embedded ] || { locate_server "$unit" && printf '|%s\n' "$server_snapshots"; }
fi

section log
etcd_log 2 | lines

# The syncs that took etcd more than a second, and the elections, among the last 5000 lines of the last six hours.
section slow
if [ -n "$pod$logs_as_pod" ]; then
	# shellcheck disable=SC2086 # a pattern
	tail -q -n 5000 $pod_logs 2>/dev/null | awk -v "since=$(date -d "@$(($(date +%s) - 21600))" +%FT%T)" '$1 >= since && /^[0-9]/'
elif [ "$deployment" = container ]; then
	timeout 2 docker logs --since 6h --tail 5000 etcd 2>&1
else
	timeout 2 journalctl -u "$unit" --since=-6h -r -n 5000 --no-pager -o cat 2>/dev/null
fi | awk '/slow fdatasync|sync duration of/ { syncs++ } /elected leader/ { elections++ } END { print "|" syncs + 0, elections + 0 }'

# The TLS files in the configuration, as NAME=PATH.
own='' ca='' peer_certificate='' peer_key='' peer_ca=''
for found in $(settings 2>/dev/null | tr -d "\"'\r " | sed -n 's/^ETCD_\([A-Z_]*\)_FILE=/\1=/p'); do
	# A container's paths are relative to its own root.
	path=${found#*=}
	if [ "$deployment" = process ]; then path=/proc/${pid:-0}/root$path; fi
	case $found in
	CERT=*) own=$path ;;
	TRUSTED_CA=*) ca=$path ;;
	PEER_CERT=*) peer_certificate=$path ;;
	PEER_KEY=*) peer_key=$path ;;
	PEER_TRUSTED_CA=*) peer_ca=$path ;;
	esac
done

if [ -n "$configured" ] && [ -s "${peer_ca:-$ca}" ]; then
	ca_certificate=${peer_ca:-$ca}
	ca_key=$(ca_key_of "$ca_certificate")
fi
# Reports the CA key only if it matches the CA: another key would sign certificates that no member accepts. Without
# openssl, nothing is checked or signed here. An intermediate CA may be only in the peer certificate's chain.
if [ -s "$ca_key" ] && { ! command -v openssl ||
	cat -- "$ca_certificate" "${peer_certificate:-/dev/null}" 2>/dev/null | certificate_of "$ca_key"; } >/dev/null; then
	section ca_key
	printf '|%s\n' "$ca_key"
fi

section certificates
printf '|%s\n' "$own" "$peer_certificate" "$ca" "$peer_ca"

if [ -s "$peer_ca" ] && [ -s "$peer_certificate" ] && [ -s "$peer_key" ]; then
	credentials peer "$peer_ca" "$peer_certificate" "$peer_key"
fi
section end
date '+|%s %N'
