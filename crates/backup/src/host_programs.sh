# shellcheck shell=sh
# Writes the binaries and units of a node and an etcd member to standard output as one tar, so that a host can be set
# up offline. Host-specific files are saved by host_files.sh. The caller defines `adapt_backup`, in which
# distributions add to `binaries`, and to the directories of `archives`. The list `parts` and the `optional` files go
# into the directory `saved_parts`, and the `paths` keep their places.
: inputs "${optional-} ${parts-} ${paths-} ${saved_parts-}"

# shellcheck disable=SC2034 # adapt_backup adds to `files`, too
binaries='etcd etcdctl etcdutl' files='' archives=''
adapt_backup

paths() {
	printf '%s\n' "$paths"
	for one in $binaries; do command -v "$one"; done
	for one in $archives; do find -L "$one" -type f 2>/dev/null; done
}

# At their own paths, optional files would replace those of the new host's system.
set --
if [ -n "$parts" ] && room=$(mktemp -d); then
	remove_at_exit "$room"
	(umask 077 && mkdir -p "$room/$saved_parts") && printf %s "$parts" >"$room/$saved_parts/list" || exit
	printf '%s\n' "$optional" | while IFS= read -r path; do
		[ -z "$path" ] || { mkdir -p "$room/$saved_parts/optional${path%/*}" && ln -s "$path" "$room/$saved_parts/optional$path"; }
	done
	case $(tar --version 2>/dev/null) in *GNU*) set -- -C "$room" "$saved_parts" ;; esac
fi
# Links lead elsewhere on another system, so what they lead to is saved.
paths | sort -u | sed -n 's,^/,,p' | tar -h -cf - -C / -T - "$@"
