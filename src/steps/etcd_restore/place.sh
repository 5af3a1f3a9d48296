# shellcheck shell=sh disable=SC2154,SC2034
# Where a data directory's old and new content lie. Stands behind on_host.sh; data_dir and run are set,
# too. set_names sets aside, new, trial, scratch and undone from them.
#
# A directory of its own is renamed as a whole. A mount point cannot be renamed: what is in it is
# moved inside it. Both stay on one file system, so that every move is a rename.
set -eu
umask 077

# refuse REASON WAY-OUT
refuse() {
	printf '%s\n%s\n' "$1" "$2" >&2
	exit 3
}

is_mount_point() {
	while read -r _ _ _ _ point _; do
		[ "$point" != "$1" ] || return 0
	done </proc/self/mountinfo
	return 1
}

has_mount_inside() {
	while read -r _ _ _ _ point _; do
		case $point in "$1"/*) return 0 ;; esac
	done </proc/self/mountinfo
	return 1
}

# A link to another disk: what it points to is what is moved, the link stays.
[ ! -L "$data_dir" ] || data_dir=$(readlink -f "$data_dir")
case $data_dir in
/*/*) ;;
*) refuse "$data_dir cannot be etcd's data directory" "set etcd_data_dir" ;;
esac
[ -d "${data_dir%/*}" ] || refuse "${data_dir%/*} is missing" "create it, or mount its disk"

# A directory above it may be a link, too, and the kernel names mount points without links.
real=$(readlink -f "$data_dir") || real=$data_dir
mounted=no parent=${data_dir%/*}
if is_mount_point "$real"; then
	mounted=yes parent=$data_dir
fi
set_names

# Everything in the data directory that is not ours, nor the file system's own.
old_entries() {
	for entry in "$data_dir"/* "$data_dir"/.[!.]*; do
		[ -e "$entry" ] || [ -L "$entry" ] || continue
		case $mounted:${entry##*/} in
		yes:lost+found | yes:rrecover-* | yes:new-* | yes:trial-* | yes:scratch-* | yes:undone-*) ;;
		*) printf '%s\n' "$entry" ;;
		esac
	done
}

# free_bytes DIRECTORY
free_bytes() {
	df -Pk "$1" | {
		read -r _
		read -r _ _ _ kilobytes _
		echo $((kilobytes * 1024))
	}
}

# The database is the same file from inside a container too, so its inode is what is looked for.
etcd_uses_data() {
	database=$(stat -c %d:%i "$data_dir/member/snap/db" 2>/dev/null) || return 1
	for process in /proc/[0-9]*; do
		{ read -r program <"$process/comm"; } 2>/dev/null || continue
		case $program in etcd* | microshift-etcd) ;; *) continue ;; esac
		stat -L -c %d:%i "$process"/fd/* 2>/dev/null | grep -qxF "$database" || continue
		user=${process#/proc/}
		return 0
	done
	return 1
}

must_be_stopped() {
	# MicroShift's ends a moment after its server.
	case $deployment$(systemctl is-active "$unit" 2>/dev/null || :) in
	serverinactive | serverfailed) systemctl stop microshift-etcd.scope 2>/dev/null || : ;;
	esac
	if etcd_uses_data; then
		refuse "etcd (process $user) runs with $data_dir" "stop it first: systemctl disable --now etcd"
	fi
	if [ -n "$pod" ] && [ -f "$manifest" ]; then
		refuse "the kubelet runs etcd, as $manifest says" "move that file to ${manifest%/*/*}"
	fi
	[ -n "$unit" ] || return 0
	case $(systemctl is-active "$unit" 2>/dev/null || :) in
	active | activating | reloading | deactivating)
		refuse "the service $unit runs, or is being started" "systemctl disable --now $unit"
		;;
	esac
	if has_mount_inside "$real"; then
		refuse "a file system is mounted inside $data_dir" "unmount it, or move the data by hand"
	fi
}

# move_to DIRECTORY: data is moved, never deleted, and never mixed with what was kept before.
move_to() {
	[ -n "$(old_entries)" ] || return 0
	if [ "$mounted" = no ]; then
		if [ -e "$1" ] && ! rmdir "$1" 2>/dev/null; then
			refuse "$1 is not empty: this run kept data there before" "move it to another name"
		fi
		mv "$data_dir" "$1"
	else
		mkdir -p "$1"
		old_entries | while IFS= read -r entry; do
			[ ! -e "$1/${entry##*/}" ] ||
				refuse "$1/${entry##*/} is there already" "move $1 to another name"
		done
		#@ aside_made
		old_entries | while IFS= read -r entry; do
			mv "$entry" "$1/"
		done
	fi
	sync_disks "$parent"
}

label_for_selinux() {
	[ "$(getenforce 2>/dev/null || :)" != Enforcing ] || restorecon -R "$1"
}
