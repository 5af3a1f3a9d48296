# shellcheck shell=sh
# Supplies etcd's binaries to a host on which they are only in an image, and passes them from host to host. Follows
# image.sh and on_host.sh.
: inputs "${etcd_image-} ${has_operator-} ${kept_programs-} ${pod-}"

# Succeeds if the runtime has the image that etcd runs. An operator's hosts never need its binaries.
find_etcd_image() {
	[ -z "$has_operator" ] && find_image "$etcd_image" "$([ -n "$pod" ] || echo docker)"
}

# copy_etcd_from_image DIRECTORY: copies the binaries there, and puts it first in PATH.
copy_etcd_from_image() {
	find_etcd_image && copy_from_image "$1" etcd etcdctl etcdutl && prepend_path "$1" && programs=$1
}

# keep_from COMMAND...: lets a command fill the directory in its last argument, and moves the result to $kept_programs.
# Other binaries stay there: what the image lacks may have been copied from another host.
keep_from() (
	mkdir -p "$kept_programs" && chmod 0700 "${kept_programs%/*}" "$kept_programs" || exit
	new=$(mktemp -d "$kept_programs/.new.XXXXXX") || exit
	remove_at_exit "$new"
	"$@" "$new" || exit
	if [ -f "$new/etcd" ]; then rm -f "$kept_programs/image" && printf '%s\n' "$etcd_image" >"$new/image" || exit; fi
	for name in etcdutl etcdctl etcd image; do
		[ ! -f "$new/$name" ] || mv -f "$new/$name" "$kept_programs/" || exit
	done
)

copy_from_container() {
	for name in etcd etcdctl etcdutl; do
		[ ! -f "$programs/$name" ] || cp -L -- "$programs/$name" "$1/" || return
	done
}

# Saves the container's binaries before it stops: afterwards its image may be garbage-collected.
keep_programs() {
	case $programs in '' | "$kept_programs") return 0 ;; esac
	keep_from copy_from_container && programs=$kept_programs
}

# Takes the binaries out of the image, unless etcd's container is running or they are kept. It never fails: most scripts
# need none of them, and the others say which one is missing.
supply_programs() {
	if [ -z "${programs-}" ] && find_etcd_image && keep_from copy_etcd_from_image 2>/dev/null; then
		programs=$kept_programs
		prepend_path "$programs"
	fi
}

# Prints a tar of those of etcd's binaries that this host has, wherever they are.
send_programs() (
	new=$(mktemp -d /var/tmp/rrecover-etcd.XXXXXX) || exit
	remove_at_exit "$new"
	[ -n "${programs-}" ] || copy_etcd_from_image "$new" || :
	for name in etcd etcdctl etcdutl; do
		[ $name != etcd ] || has_etcd || continue
		[ -e "$new/$name" ] || ! path=$(command -v $name) || ln -s "$path" "$new/$name" || exit
	done
	tar -C "$new" -chf - .
)

# receive_programs MINOR DIRECTORY: unpacks such a tar from standard input. Drops the binaries that are of another minor
# version or do not run on this host, and `etcd` unless the host lacks that of an image: a unit cannot use this copy.
receive_programs() {
	tar -C "$2" -xf - || return
	if [ -z "$etcd_image" ] || has_etcd; then rm -f "$2/etcd"; fi
	for name in etcd etcdctl etcdutl; do is_of_minor "$2/$name" "$1" || rm -f "$2/$name"; done
}

# is_of_minor BINARY MINOR: whether one of etcd's binaries runs, and is of a minor version such as 3.5.
is_of_minor() {
	case $1 in */etcd | etcd) set -- "$@" --version ;; *) set -- "$@" version ;; esac
	timeout 20 "$1" "$3" 2>/dev/null </dev/null | grep -qF "ersion: $2."
}

has_etcd_and_client() { has_etcd && command -v etcdctl >/dev/null 2>&1; }
