# shellcheck shell=sh
# Unpacks the tar that the function `archive` prints into $work/tree, with owners, modes and SELinux contexts, and
# changes to that directory. $work is accessible only to its owner, and is removed on exit.
# With `check` set to yes, no accounts are created.
: inputs "${addresses-} ${check-} ${directory-}"
: outputs "${work-}"

set -eu
umask 022
if [ -n "${addresses-}" ] && [ "$check" != yes ]; then
	# These files contain keys and outlive this script. If the run is killed, `resume` or `runs clean` removes them.
	work=$directory/unpacked
	rm -rf "$work"
	(umask 077 && mkdir -p "$work")
else
	work=$(TMPDIR=/var/tmp mktemp -d)
fi
remove_at_exit "$work"
archive >"$work/archive.tar"

# Succeeds if an owner's name is unknown on this host. If the account cannot be created, tar keeps the numeric ID.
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
