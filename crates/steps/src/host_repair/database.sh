# shellcheck shell=sh
# Defines the functions that replace a server's SQLite `database`. Each keeps the present one, in a directory next to it
# that is named after the run. Runs after keep.sh.
: inputs "${database-} ${directory-}"

server=${database%/*/*} kept=$database.rrecover-${directory##*/}
umask 077
trap 'exit 1' HUP INT PIPE TERM

# make_room KIBIBYTES: prepares for a new database of that size. The server also needs 16 MiB for its log.
make_room() {
	mkdir -p "${database%/*}"
	rm -f "$database.new" "$database.new-wal"
	[ "$(free_bytes "${database%/*}")" -gt $((($1 + 16384) * 1024)) ] ||
		fail "${database%/*} needs $(($1 / 1024 + 17)) MiB of free space; the database and its server were not changed"
}

# The keys are in the database too, but that may be damaged.
keep_keys() {
	aside=$(mktemp -d "$kept.XXXX")
	for keys in "$server/tls" "$server/cred"; do [ ! -d "$keys" ] || cp -a "$keys/." "$aside/${keys##*/}"; done
}

# Moves `$database.new` and its log into place. The old files get second names first, so that the path has a database at
# every moment: without one, the server would start empty. SQLite would apply the old log to the new file.
swap() {
	for file in "$database-wal" "$database"; do [ ! -e "$file" ] || ln "$file" "$aside/"; done
	sync_disks "$database.new"
	rm -f "$database-wal" "$database-shm"
	mv -f "$database.new" "$database"
	[ ! -e "$database.new-wal" ] || mv -f "$database.new-wal" "$database-wal"
	relabel "$database"
	sync_disks "$database"
}

# install_database UNIT: if this fails, a server that ran is started again.
install_database() {
	keep_keys
	unit=$1
	! systemctl is-active --quiet "$unit" || trap '[ $? = 0 ] || systemctl start --no-block "$unit"' EXIT
	# A server that keeps trying to open a damaged database ignores SIGTERM.
	# shellcheck disable=SC2046 # a process ID, or nothing
	timeout 10 systemctl stop "$unit" || kill -KILL $(systemctl show "$unit" -p MainPID | sed -n 's/.*=\([1-9]\)/\1/p') || :
	systemctl stop "$unit"
	swap
	# If one of its CAs and credentials is missing, the server writes all of them from the database, unless one is newer
	# than there. Its cached serving certificate may be of another CA.
	touch -c -t 200001010000 "$server"/tls/*-ca.* "$server"/tls/etcd/*-ca.* "$server/tls/service.key" \
		"$server/cred/passwd" "$server"/cred/encryption-*
	rm -f "$server/cred/ipsec.psk" "$server/tls/dynamic-cert.json"
	systemctl enable --quiet "$unit"
}

# put_back UNIT: installs the database that this run has replaced last.
put_back() {
	# shellcheck disable=SC2012 # `find` does not sort by time
	old=$(ls -dt "$kept".*/ | head -n 1)${database##*/}
	[ -s "$old" ] || fail "no earlier database is kept next to $database"
	[ ! -e "$old-wal" ] || ln -f "$old-wal" "$database.new-wal"
	ln -f "$old" "$database.new"
	install_database "$1"
	rm -f "$old" "$old-wal"
}

# undelete DATABASE [LOG]: the arguments are the server's open files in /proc. The server is suspended while they are
# copied, and then killed: at a clean exit it would write to the deleted files, and remove the log by its name.
undelete() {
	case $(readlink "$1") in *"/${database##*/}"*) ;; *) fail "the server no longer has $database open" ;; esac
	make_room "$(stat -L -c %s "$1" ${2:+"$2"} | awk '{ all += $1 } END { printf "%d", all / 1024 }')"
	keep_keys
	process=${1#/proc/} && process=${process%%/*}
	trap 'kill -CONT "$process" 2>/dev/null || :' EXIT
	kill -STOP "$process"
	cat "$1" >"$database.new"
	[ -z "${2-}" ] || cat "$2" >"$database.new-wal"
	swap
	kill -KILL "$process"
}
