# shellcheck shell=sh
# Installs the files that unpack.sh unpacked at their original paths, and removes $work. Prints `file PATH` for each
# file that differs, `before PATH` for each file that an earlier run restored without restarting its readers,
# `kept PATH` for each file in a read-only /usr, and `unit NAME` for each service in the archive. Requires architecture.sh.
#   directory     where this run saves the files that it replaces
#   check         yes: only report what would change
#   only, except  paths, one per line; an empty `only` selects all
: inputs "${check-} ${directory-} ${except-} ${only-} ${work-}"

set -eu
umask 022
remove_at_exit "$work"
cd "$work/tree"
printf '%s\n' "$only" | while IFS= read -r path; do
	[ -z "$path" ] || exists ".$path" ||
		refuse "the backup has no $path for this host" "give absolute paths of files and directories, separated by commas"
done

# Check only the largest binary: others, such as a plugin's BPF object, may have another architecture.
largest=$(find . -type f -path '*bin/*' -exec ls -S {} + | sed -n 1p)
[ -z "$largest" ] || need_own_architecture "${largest#.}" "$(architecture "$largest")"

same() {
	if [ -L ".$1" ]; then
		[ "$(readlink ".$1")" = "$(readlink "$1")" ]
	else
		cmp -s ".$1" "$1" && [ "$(stat -L -c '%a %u %g' ".$1")" = "$(stat -L -c '%a %u %g' "$1")" ]
	fi
}

# make_directory PATH: creates a missing directory with the mode and owner from the archive. A file there is saved.
make_directory() {
	[ -n "$1" ] && [ ! -d "$1" ] || return 0
	make_directory "${1%/*}"
	[ ! -f "$1" ] || { (umask 077 && mkdir -p "$directory/replaced${1%/*}") && mv "$1" "$directory/replaced$1"; }
	mkdir "$1"
	chmod "$(stat -c %a ".$1")" "$1"
	chown "$(stat -c %u:%g ".$1")" "$1"
	relabel "$1"
}

# Installs a file. The old one is saved under its full path in the run's directory, outside any watched directory.
place() {
	if exists "$1" && [ ! -e "$directory/replaced$1" ]; then
		(umask 077 && mkdir -p "$directory/replaced${1%/*}")
		cp -a "$1" "$directory/replaced$1"
	fi
	make_directory "${1%/*}"
	# Processes that watch the directory ignore names that start with a dot.
	beside=${1%/*}/.rrecover-new
	rm -f "$beside"
	cp -a ".$1" "$beside"
	# With the backup's time, the file would look older than the processes that have not read it.
	touch -h "$beside"
	mv -fT "$beside" "$1" 2>/dev/null && return
	# A container's /etc/hosts is a mount: it can be written, not replaced.
	rm -f "$beside"
	cat ".$1" >"$1"
}

# This list of restored files is removed once the services that read them have been restarted.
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
	# Where /usr is an image of the operating system, as on Flatcar, the host keeps its own files.
	case $path in /usr/*) [ -w /usr ] || [ -w "${path%/*}" ] || { printf 'kept %s\n' "$path" && continue; } ;; esac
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
