# shellcheck shell=sh
# Finds and stops the etcd process that uses a data directory.
: inputs "${data_dir-}"
: outputs "${user-}"

# Search by inode: the database file has the same inode inside a container.
etcd_uses_data() {
	database=$(stat -c %d:%i "$data_dir/member/snap/db" 2>/dev/null) || return 1
	for process in /proc/[0-9]*; do
		{ read -r program <"$process/comm"; } 2>/dev/null || continue
		case $program in etcd* | *-etcd) ;; *) continue ;; esac
		stat -L -c %d:%i "$process"/fd/* 2>/dev/null | grep -qxF "$database" || continue
		user=${process#/proc/}
		return 0
	done
	return 1
}

# A server that runs etcd as a static pod leaves it running when it stops. Its kubelet has stopped with it, so nothing
# starts etcd again. Without quorum, etcd may not exit when it is asked to.
stop_orphaned_etcd() {
	waited=0
	while [ "$waited" -lt 40 ] && etcd_uses_data; do
		case $waited in
		0) kill "$user" 2>/dev/null || : ;;
		20) kill -KILL "$user" 2>/dev/null || : ;;
		esac
		sleep 1
		waited=$((waited + 1))
	done
}
