# shellcheck shell=sh
# Locates and moves the old and new contents of etcd's data directory. Requires on_host.sh, data_dir and run.
# set_names derives the path variables aside, new, trial, scratch and undone from data_dir and run.
#
# An ordinary directory is renamed as a whole. A mount point cannot be renamed, so its content is moved into a
# subdirectory. Both stay on one file system, so that every move is a rename.
: inputs "${configured_data-} ${data_dir-} ${deployment-} ${manifest-} ${pod-} ${run-} ${server_etcd_unit-}"
: inputs "${unit-} ${user-} ${wal_dir-}"

set -eu
umask 077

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

# The write-ahead log may have a directory of its own. Inside the data directory it moves with that; `inner_log` is then its
# path there. Elsewhere it is renamed on its own disk. In data that is set aside, member/wal is a link to its log.
inner_log=
case $wal_dir in
'') ;;
"$configured_data"/*) inner_log=${wal_dir#"$configured_data"/} ;;
*)
	wal_dir=$(readlink -m "$wal_dir" 2>/dev/null || echo "$wal_dir")
	real=$(readlink -f "$configured_data" || echo "$configured_data")
	case $wal_dir in "$real"/*) inner_log=${wal_dir#"$real"/} ;; esac
	;;
esac

# A link to another disk: what it points to is what is moved, the link stays.
[ ! -L "$data_dir" ] || data_dir=$(readlink -f "$data_dir")
case $data_dir in
/*/*) ;;
*) refuse "$data_dir cannot be etcd's data directory" "set etcd_data_dir" ;;
esac
[ -d "${data_dir%/*}" ] || refuse "${data_dir%/*} is missing" "create that directory, or mount its disk"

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
		exists "$entry" || continue
		case $mounted:${entry##*/} in
		yes:lost+found | yes:rrecover-* | yes:new-* | yes:trial-* | yes:scratch-* | yes:undone-*) ;;
		*) printf '%s\n' "$entry" ;;
		esac
	done
}

must_be_stopped() {
	# One with a unit of its own exits a moment after its server.
	case $deployment$(systemctl is-active "$unit" 2>/dev/null || :) in
	serverinactive | serverfailed) [ -z "$server_etcd_unit" ] || systemctl stop "$server_etcd_unit" 2>/dev/null || : ;;
	embeddedinactive | embeddedfailed) stop_orphaned_etcd ;;
	esac
	if etcd_uses_data; then
		refuse "etcd (process $user) is using $data_dir" "stop etcd first: systemctl disable --now etcd"
	fi
	if [ -n "$pod" ] && [ -f "$manifest" ]; then
		refuse "the kubelet runs etcd from $manifest" "move that file to ${manifest%/*/*}"
	fi
	[ -n "$unit" ] || return 0
	case $(systemctl is-active "$unit" 2>/dev/null || :) in
	active | activating | reloading | deactivating)
		refuse "the service $unit is running or starting" "systemctl disable --now $unit"
		;;
	esac
	if has_mount_inside "$real"; then
		refuse "a file system is mounted inside $data_dir" "unmount that file system, or move the data by hand"
	fi
}

# Whether there is a log that does not move with the data directory.
has_outer_log() {
	[ -n "$wal_dir" ] && [ -z "$inner_log" ] && [ -n "$(ls -A "$wal_dir" 2>/dev/null)" ]
}

# etcd removes the directory of its log when it creates one, so nothing can be kept inside.
log_must_be_movable() {
	[ -z "$wal_dir" ] || ! is_mount_point "$wal_dir" ||
		refuse "$wal_dir (ETCD_WAL_DIR) is a mount point, where etcd cannot create its WAL" \
			"move the WAL into a subdirectory on that disk, and set that path in etcd's configuration"
}

# move_log_to DIRECTORY
move_log_to() {
	has_outer_log || return 0
	[ ! -e "$1" ] || refuse "$1 already exists" "rename $1"
	mv "$wal_dir" "$1"
	sync_disks "$1"
}

# move_to DIRECTORY: moves the data, then its log, under the same ending.
move_to() {
	log_must_be_movable
	kept_log=$wal_dir.${1##*[./]}
	if [ -n "$wal_dir" ] && [ -d "$data_dir/member" ]; then
		link=$data_dir/member/wal
		[ -L "$link" ] || [ ! -e "$link" ] || mv "$link" "$link.unused-$run"
		if [ -n "$inner_log" ]; then ln -sfn "../$inner_log" "$link"; else ln -sfn "$kept_log" "$link"; fi
	fi
	move_data_to "$1"
	#@ data_moved
	move_log_to "$kept_log"
}

# move_data_to DIRECTORY: data is moved, never deleted, and never mixed with what was kept before.
move_data_to() {
	[ -n "$(old_entries)" ] || return 0
	if [ "$mounted" = no ]; then
		if [ -e "$1" ] && ! rmdir "$1" 2>/dev/null; then
			refuse "$1 is not empty: this run has already saved data there" "rename $1"
		fi
		mv "$data_dir" "$1"
	else
		mkdir -p "$1"
		old_entries | while IFS= read -r entry; do
			[ ! -e "$1/${entry##*/}" ] ||
				refuse "$1/${entry##*/} already exists" "rename $1"
		done
		#@ aside_made
		old_entries | while IFS= read -r entry; do
			mv "$entry" "$1/"
		done
	fi
	sync_disks "$parent"
}

# Unlike `relabel`, this fails the step: a confined etcd cannot start on data with the wrong label.
label_for_selinux() {
	case $(getenforce 2>/dev/null || :) in Enforcing | Permissive) restorecon -R "$1" ;; esac
}

# label_like OLD NEW: gives NEW the SELinux label of what it replaces. `restorecon` then keeps a customizable type such as
# `container_file_t`, which operators set with `chcon`, and corrects any other. A file system may have no labels.
label_like() {
	case $(getenforce 2>/dev/null || :) in
	Enforcing | Permissive) [ ! -d "$1" ] || chcon -R --reference="$1" "$2" >&2 || : ;;
	esac
}
