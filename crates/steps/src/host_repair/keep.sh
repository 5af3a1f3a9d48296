# shellcheck shell=sh
# Defines the functions that record what a repair changes, for `rrecover undo` and for its rollback. `directory` is the
# run's own, and `repair` identifies the repair.
: inputs "${directory-} ${repair-}"

set -eu
(umask 077 && mkdir -p "$directory")

is_added() { grep -qsxF -e "$1" "$directory/added"; }

# in_new_directory PATH: moves a file aside that is in place of one of the directories of PATH, and lists that directory
# in `added`. Succeeds if this run has listed one of them.
in_new_directory() (
	while set -- "${1%/*}" && [ -n "$1" ]; do
		if [ -f "$1" ]; then
			(umask 077 && mkdir -p "$directory/replaced${1%/*}") || exit
			printf '%s\n' "$1" >>"$directory/added"
			mv -- "$1" "$directory/replaced$1" || exit
		fi
		! is_added "$1" || exit 0
	done
	exit 1
)

# remember PATH: saves a file as this repair finds it. An earlier repair of the run may have changed it already.
before=$directory/repairs/$repair
remember() {
	if [ -d "$1" ] || grep -qsxF -e "$1" "$before/paths"; then return; fi
	(umask 077 && mkdir -p "$before/files${1%/*}")
	! exists "$1" || cp -a -- "$1" "$before/files$1"
	printf '%s\n' "$1" >>"$before/paths"
}

# Puts the remembered files back, and removes those that did not exist. The kubelet ignores names that start with a dot.
revert() {
	[ -e "$before/paths" ] || fail 'the repair has changed no file'
	while IFS= read -r path; do
		if exists "$before/files$path"; then
			cp -af -- "$before/files$path" "${path%/*}/.rrecover-old"
			mv -f -- "${path%/*}/.rrecover-old" "$path"
			relabel "$path"
		else
			rm -f -- "$path"
		fi
		sync_disks "${path%/*}/"
	done <"$before/paths"
}

# keep PATH...: saves each file before its first change in this run. One that does not exist is listed in `added`.
keep() {
	for path; do
		remember "$path"
		[ ! -L "$path" ] || [ ! -f "$path" ] || remember "$(readlink -f "$path")"
		if in_new_directory "$path" || exists "$directory/replaced$path" || is_added "$path"; then
			continue
		elif exists "$path"; then
			(umask 077 && mkdir -p "$directory/replaced${path%/*}")
			cp -a -- "$path" "$directory/replaced$path"
		else
			printf '%s\n' "$path" >>"$directory/added"
		fi
	done
	sync_disks "$directory"
}

# use_manifest PATH FROM [ASIDE...]: moves FROM to PATH, and the others aside. The kubelet never sees only one of those.
use_manifest() {
	keep "$@"
	target=$1 from=$2
	shift 2
	for path; do [ "$path" = "$target" ] || rm -f -- "$path"; done
	mkdir -p -- "${target%/*}"
	[ "$from" = "$target" ] || mv -f -- "$from" "$target"
	relabel "$target"
	sync_disks "$target"
}

# enable_unit UNIT: a unit that is unmasked or started has to start at boot too.
enable_unit() {
	systemctl is-enabled --quiet "$1" 2>/dev/null || {
		keep "/etc/systemd/system/multi-user.target.wants/$1.service"
		systemctl enable --quiet "$1" || :
	}
}

# disable_unit UNIT: removes the links that start a unit at boot, and stops it.
disable_unit() {
	for link in /etc/systemd/system/*.wants/"$1" /etc/systemd/system/*.requires/"$1"; do
		[ -L "$link" ] || continue
		keep "$link"
		rm -- "$link"
	done
	systemctl stop -- "$1"
}

# unmask UNIT: an empty unit file masks a unit too.
unmask() {
	for path in "/etc/systemd/system/$1.service" "/run/systemd/system/$1.service" "$(systemctl show "$1" -p FragmentPath --value)"; do
		if ! exists "$path" || [ -s "$path" ] || [ "$path" = /dev/null ]; then continue; fi
		keep "$path"
		rm -- "$path"
	done
	systemctl daemon-reload
}

swap_off() {
	if grep -qsE '^[^#[:space:]]+[[:space:]]+[^[:space:]]+[[:space:]]+swap([[:space:]]|$)' /etc/fstab; then
		keep /etc/fstab
		sed -i --follow-symlinks -E 's/^[^#[:space:]]+[[:space:]]+[^[:space:]]+[[:space:]]+swap([[:space:]]|$)/# &/' /etc/fstab
		sync_disks /etc/fstab
	fi
	# Generators activate swap without /etc/fstab: for a partition type, or for zram.
	for unit in $(systemctl list-units --type swap --state active --plain --no-legend | cut -d ' ' -f 1); do
		keep "/etc/systemd/system/$unit"
		ln -sf /dev/null "/etc/systemd/system/$unit"
	done
	swapoff -a
}

# permit PATH [OWNER]: records `MODE UID:GID PATH` in `permissions`. Without OWNER, makes the file executable.
permit() {
	find -H "$1" -xdev ! -type l -exec stat -L -c '%a %u:%g %n' {} + >>"$directory/permissions"
	sync_disks "$directory"
	if [ -z "${2-}" ]; then
		chmod 0755 "$1"
	else
		chown -RH "$2" "$1"
		chmod -R u+rwX "$1"
	fi
}
