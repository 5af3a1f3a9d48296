# shellcheck shell=sh
# fingerprint DATABASE LOG: prints what changes with any write that a datastore acknowledges. etcd logs each in its last
# segment; SQLite's LOG is a file.
fingerprint() {
	if [ -d "$2" ]; then
		for last in "$2"/*.wal; do :; done
		set -- "$last"
	fi
	cat -- "$@" 2>/dev/null | cksum
}
