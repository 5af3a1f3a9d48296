# shellcheck shell=sh
# Unpacks the tar that the function `archive` prints into $work/tree, with owners, modes and SELinux contexts, and goes
# there. Only its owner may enter $work, which is removed on exit.
# With `check` set to yes, no accounts are created.
: inputs "${addresses-} ${check-} ${directory-}"
: outputs "${work-}"

set -eu
umask 022
if [ -n "${addresses-}" ] && [ "$check" != yes ]; then
	# The files outlive this script, and have keys. If the run is killed, `resume` or `runs clean` removes them from here.
	work=$directory/unpacked
	rm -rf "$work"
	(umask 077 && mkdir -p "$work")
else
	work=$(TMPDIR=/var/tmp mktemp -d)
fi
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM
archive >"$work/archive.tar"

# Owners are names, and a new host may not know them. Where nothing can make accounts the numbers stay.
account() {
	case $1 in *[!0-9]*) ! getent "$2" "$1" >/dev/null 2>&1 ;; *) return 1 ;; esac
}
make_accounts() {
	tar -tvf "$work/archive.tar" | awk '{ print $2 }' | sort -u | while IFS=/ read -r user group; do
		! account "$group" group || groupadd --system "$group" || :
		account "$user" passwd || continue
		set --
		! getent group "$user" >/dev/null || set -- --gid "$user"
		useradd --system --no-create-home --home-dir / --shell /usr/sbin/nologin "$@" "$user" || :
	done >&2
}
[ "$check" = yes ] || make_accounts

mkdir "$work/tree"
cd "$work/tree"
attributes=
case $(tar --version 2>/dev/null) in *GNU*) attributes='--acls --xattrs --selinux' ;; esac
# shellcheck disable=SC2086 # several words
tar $attributes -xpf "$work/archive.tar"
rm "$work/archive.tar"
