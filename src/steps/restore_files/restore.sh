# shellcheck shell=sh
# Puts the files that unpack.sh has unpacked back where they were, and removes $work. Says `file PATH` of each that is not
# the same, `before PATH` of each that an earlier run has put back without having restarted its readers, and `unit NAME` of
# each service in the archive. Follows architecture.sh.
#   directory     where this run keeps what it replaces
#   check         yes only says what would change
#   only, except  paths, one a line; nothing in `only` is all
: inputs "${check-} ${directory-} ${except-} ${only-} ${work-}"

set -eu
umask 022
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM
cd "$work/tree"
printf '%s\n' "$only" | while IFS= read -r path; do
	if [ -n "$path" ] && [ ! -e ".$path" ] && [ ! -L ".$path" ]; then
		echo "the backup has no $path of this host" >&2
		echo "name files and directories by their whole paths, with commas between them" >&2
		exit 3
	fi
done

# The largest binary decides: another one, such as a plugin's BPF object, is no reason to refuse.
largest=$(find . -type f -path '*bin/*' -exec ls -S {} + | sed -n 1p)
[ -z "$largest" ] || need_own_architecture "${largest#.}" "$(architecture "$largest")"

same() {
	if [ -L ".$1" ]; then
		[ "$(readlink ".$1")" = "$(readlink "$1")" ]
	else
		cmp -s ".$1" "$1" && [ "$(stat -L -c '%a %u %g' ".$1")" = "$(stat -L -c '%a %u %g' "$1")" ]
	fi
}

# make_directory PATH: as it was, where it is missing
make_directory() {
	[ -n "$1" ] && [ ! -d "$1" ] || return 0
	make_directory "${1%/*}"
	mkdir "$1"
	chmod "$(stat -c %a ".$1")" "$1"
	chown "$(stat -c %u:%g ".$1")" "$1"
	relabel "$1"
}

# What is replaced is kept with its whole path, away from directories that somebody watches.
place() {
	if { [ -e "$1" ] || [ -L "$1" ]; } && [ ! -e "$directory/replaced$1" ]; then
		(umask 077 && mkdir -p "$directory/replaced${1%/*}")
		cp -a "$1" "$directory/replaced$1"
	fi
	make_directory "${1%/*}"
	# Whoever watches the directory leaves names with a dot alone.
	beside=${1%/*}/.rrecover-new
	rm -f "$beside"
	cp -a ".$1" "$beside"
	mv -fT "$beside" "$1" 2>/dev/null && return
	# A container's /etc/hosts is a mount: it can be written, not replaced.
	rm -f "$beside"
	cat ".$1" >"$1"
}

# Whoever has started their readers anew removes this list.
unread=${directory%/*}/unread
[ ! -e "$unread" ] || sed 's/^/before /' "$unread"
find . -type f -o -type l | sed 's/^\.//' | sort | only=$only except=$except awk '
	function below(path, list, count, one, i) {
		count = split(list, one, "\n")
		for (i = 1; i <= count; i++) if (one[i] != "" && index(path "/", one[i] "/") == 1) return 1
		return 0
	}
	(ENVIRON["only"] == "" || below($0, ENVIRON["only"])) && !below($0, ENVIRON["except"])
' | while IFS= read -r path; do
	case $path in */systemd/system/*.service) printf 'unit %s\n' "${path##*/}" ;; esac
	same "$path" && continue
	if [ "$check" = no ]; then
		mkdir -p "$directory"
		chmod 0700 "${directory%/*}" "$directory"
		printf '%s\n' "$path" >>"$unread"
		place "$path"
		relabel "$path"
	fi
	printf 'file %s\n' "$path"
done
if [ "$check" = no ] && [ -e "$unread" ]; then
	sed 's#[^/]*$##' "$unread" | sort -u | while IFS= read -r path; do sync_disks "$path"; done
	sync_disks "$unread"
fi
