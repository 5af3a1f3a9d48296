# shellcheck shell=sh
# Prints `DEVICE:INODE PATH` for each directory with etcd's data, and writes nothing. The arguments are the directories
# that etcd's configuration names. `labels` are those of the directories that runs create. Fails if the search times out.
: inputs "${labels-}"

print_directory() { [ ! -s "$1/member/snap/db" ] || printf '%s %s\n' "$(stat -L -c %d:%i "$1/member/snap/db")" "$1"; }

for named; do print_directory "$named"; done
for named; do
	shift
	set -- "$@" "${named%/*}"
done
for top in /*; do
	case $top in /bin | /boot | /dev | /lib* | /proc | /run | /sbin | /snap | /sys | /usr) ;; *) set -- "$@" "$top" ;; esac
done
# A network file system may be huge, or hang.
while read -r _ point type _; do
	case $type in nfs* | cifs | smb* | ceph | autofs | fuse.*) set -- "$@" -path "$point" -prune -o ;; esac
done </proc/mounts
# Leaves out the volumes of containers, the etcd for events, and the data that runs have moved aside or prepared.
set -- "$@" -maxdepth 4 \(
for label in $labels; do set -- "$@" -name "*$label-0?????????????????????????*" -o; done
found=$(timeout 15 find -H "$@" -name containerd -o -name containers -o -name docker -o -name kubelet \
	-o -name 'pvc-*' -o -name '*events*' -o -path /var/lib/rrecover \) -prune -o -name member -print 2>/dev/null)
case $? in 124 | 143) exit 1 ;; esac
printf '%s\n' "$found" | sort -u | while IFS= read -r member; do
	# A database that is in use, and that the configuration does not name, belongs to another etcd.
	[ ! -s "$member/snap/db" ] || grep -qs ":$(stat -L -c %i "$member/snap/db") " /proc/locks || print_directory "${member%/member}"
done
