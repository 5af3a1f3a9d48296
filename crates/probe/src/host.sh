# shellcheck shell=sh
# Probes etcd on this host and writes nothing, not even a temporary file. Runs after script.sh, on_host.sh,
# candidates.sh, etcd_exit.sh and server_layout.sh.
# `data` is set, and left_rrecover and left_new print where runs may have left data.
#
# Prints sections: a line "== NAME", then lines that begin with "|". The last section is "end":
# without it the output is incomplete.
: inputs "${bin_dir-} ${client_ca-} ${client_certificate-} ${client_key-} ${config_dir-} ${configured-} ${data-}"
: inputs "${deployment-} ${env_file-} ${etcd_bin_dir-} ${image-} ${instance-} ${manifest-} ${pod-} ${profile-} ${programs-}"
: inputs "${unit-} ${wal_dir-} ${pod_logs-} ${server_snapshots-} ${pending-} ${report-} ${logs_as_pod-}"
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

section data
db=$data/member/snap/db
wal=$(wal_settings 2>/dev/null | awk '{ gsub(/["\047\r]/, "") } sub(/^[ \t]*ETCD_WAL_DIR[ \t]*=[ \t]*/, "") { last = $0 } END { print last }')
[ -z "$wal" ] || printf '|wal_dir %s\n' "$wal"
directory=$data
if [ -L "$data" ]; then
	directory=$(readlink -f "$data")
	printf '|link %s\n' "$directory"
fi
if [ -d "$data" ]; then
	echo '|directory'
	reason=$(ls -A "$data" 2>&1 >/dev/null) || printf '|unreadable %s\n' "$reason" | head -n 1
	for found in "$data"/member/snap/* "$data"/member/wal/*; do
		[ -e "$found" ] && echo '|member' && break
	done
	if [ -e "$db" ]; then
		stat -c '|db %s' "$db"
		reason=$(dd if="$db" of=/dev/null bs=4096 count=4 2>&1) ||
			printf '|unreadable %s\n' "$reason" | head -n 1
	fi
	for found in "${wal:-$data/member/wal}"/*.wal; do
		[ -s "$found" ] && echo '|wal' && break
	done
	# A container may mount the WAL directory at another path, so a WAL that is not found on the host is not lost.
	if [ -n "$wal" ] && [ ! -d "$wal" ] && [ -n "$pod$image" ] && [ -z "$wal_dir" ]; then echo '|wal'; fi
elif [ -e "$data" ] || [ -L "$data" ]; then
	echo '|unreadable it is not a directory'
fi
near=$data
while [ ! -e "$near" ]; do near=$(dirname "$near"); done
df -Pk "$near" 2>/dev/null | sed -n '$s/^/|df /p'
real=$(cd "$near" 2>/dev/null && pwd -P)
[ "$near" = "$data" ] && printf '|real %s\n' "$real"
while read -r _ _ _ _ point options rest; do
	case $real/ in
	"${point%/}"/*) printf '|mount %s %s %s\n' "$point" "$options" "$rest" ;;
	esac
done </proc/self/mountinfo

# Reads the revision of a database that no etcd has open. The tools open it read-only, but wait indefinitely for its
# lock and read the whole file. If that times out, the revision stays unknown.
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

# A host may have a second etcd.
suffix=-$instance
[ "$instance" != etcd ] || suffix=

section joined
file "/var/lib/rrecover/joined$suffix"

if [ -d /var/lib/rrecover/tokens ]; then
	section tokens
	cat /var/lib/rrecover/tokens/* 2>/dev/null | lines
fi

if [ -e "$pending$suffix" ]; then section salvage_pending; fi
if [ -s "$report$suffix" ]; then
	section salvage_report
	head -n 1 "$report$suffix" | lines
fi

section moved
file /var/lib/rrecover/moved

if [ -e /var/lib/rrecover/lock ]; then
	section locked
	file /var/lib/rrecover/lock
fi

section last_run
file /var/lib/rrecover/last-run

# If the data directory has data, etcd ignores initial-cluster-state.
section unsafe
pattern=force.new.cluster
[ -s "$db" ] || pattern="$pattern|initial.cluster.state"
(print_unsafe_candidates "$pattern") | lines

section undone
file "/var/lib/rrecover/undone$suffix"

# The transient timer disappears once it has fired.
if [ -e /run/systemd/transient/rrecover-override.timer ]; then section told; fi
# A reset is systemd's job, and continues even if the script that holds the lock is killed.
if [ -r /run/rrecover-server.lock ]; then
	if ! flock -sn /run/rrecover-server.lock true; then
		section server_start
	elif [ "${state#*=activating}" != "$state" ] && grep -qs -e --cluster-reset "/run/systemd/system/$unit.service.d/rrecover.conf"; then
		section server_start
	fi
fi

# The latest restore on this host: its token, time, source, initial members and revision bump. The bump is printed only
# if the restored snapshot still exists, because it is meaningless without it.
section restored
records=/var/lib/rrecover/restored
# shellcheck disable=SC2012 # their names are tokens: no blanks, no line breaks
record=$([ ! -d "$records" ] || ls -t "$records" | head -n 1)
last=3
for kept in /var/lib/rrecover/"${record##*-rr-}"/etcd-snapshot*.db; do
	[ ! -s "$kept" ] || last=4
done
[ -z "$record" ] || { echo "$record" && stat -c %Y "$records/$record" && sed -n "2,${last}p" "$records/$record"; } | lines

section leftovers
left_rrecover | while IFS= read -r kept; do
	[ -d "$kept" ] && stat -c '|aside %Y %n' "$kept"
done
left_new | while IFS= read -r kept; do
	[ -e "$kept/.complete" ] && stat -c '|restored %Y %n' "$kept"
done

# A database that exists may be unusable too, so copies are listed unless etcd has started.
if [ ! -s "$db" ] || [ "${pid:-0}" -eq 0 ] || [ "${state#*=activating}" != "$state" ]; then
	section copies
	{
		[ "$deployment" != embedded ] || { locate_server "$unit" && find "${server_snapshots:-/dev/null}/" -maxdepth 1 -type f ! -name '*.part' 2>/dev/null; }
		left_rrecover | sed 's|$|/member/snap/db|'
		printf '%s\n' /var/lib/rrecover/*/etcd-snapshot*.db "$config_dir"/tmp/kubeadm-backup-etcd*/*/member/snap/db
	} | while IFS= read -r kept; do
		[ -s "$kept" ] && stat -c '|%Y %n' "$kept"
	done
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
