# shellcheck shell=sh
# Prints the state that the kubelet, a server or containerd keeps for itself, and writes nothing. Called only for a
# process that fails.
: inputs "${kubelet_root-}"

# state_files KIND PATH...: prints `KIND PATH` for each file that exists, and `torn PATH` if it is empty, has a NUL, or
# ends early. After a crash, a file may have its size but not its data.
state_files() {
	kind=$1
	shift
	for path; do
		[ -f "$path" ] || continue
		printf '|%s %s\n' "$kind" "$path"
		case $kind:$path in
		*.crt | *.key) whole='^-----END .*-----' ;;
		stored:*) whole=. ;;
		*) whole='^[{].*[}]$' ;;
		esac
		grep -IqsE -e "$whole" "$path" || printf '|torn %s\n' "$path"
	done
}

checkpoints() {
	state_files checkpoint "$kubelet_root"/*_manager_state "$kubelet_root"/*_pods_state \
		"$kubelet_root/device-plugins/kubelet_internal_checkpoint"
}

# runtime_database ROOT STATE: reads containerd's log, and prints the database that its last start has failed to read.
# A panic names no file, so its first stack trace has to show the database library. An ordinary pull can miss a snapshot
# too, so that counts only if it repeats, and no container has started since.
runtime_database() {
	found=$(awk '
		/msg="starting containerd"/ { earlier = error == "" ? earlier : which " " error; error = panic = ""; missed = 0 }
		/StartContainer .* returns successfully/ { if (missed) error = ""; missed = 0 }
		/msg="containerd successfully booted/ { earlier = "" }
		/^(panic|fatal error): / { panic = $0; stacks = 0; which = "metadata" }
		/^goroutine / && ++stacks > 1 { panic = "" }
		panic != "" && /\/(bbolt|boltdb)/ { error = panic }
		panic != "" && /\/snapshots\/storage/ { which = "snapshotter" }
		/level=info/ { next }
		/metadata.*(invalid database|checksum error|file size too small)/ { which = "metadata"; error = $0 }
		/failed to open database file: (invalid database|checksum error|file size too small|version mismatch)/ ||
			/parent snapshot [^ ]* does not exist|missing parent .* bucket|snapshots\/[0-9]*: file exists/ && ++missed > 2 { which = "snapshotter"; error = $0 }
		END { print substr(error == "" ? earlier : which " " error, 1, 1200) }')
	case $found in
	metadata*) path=$1/io.containerd.metadata.v1.bolt/meta.db ;;
	snapshotter*)
		# shellcheck disable=SC2012 # containerd's names contain no spaces or newlines
		path=$(ls -t "$1"/io.containerd.snapshotter.*/metadata.db 2>/dev/null | head -n 1)
		;;
	*) return 0 ;;
	esac
	[ -f "$path" ] || return 0
	section runtime_database
	printf '|%s\n' "path $path" "root $1" "state $2" "error ${found#* }"
	{
		for other in "$1"/io.containerd.runtime.v2.task/* "$2"/io.containerd.runtime.v2.task/*; do
			[ ! -d "$other" ] || echo "${other##*/}"
		done
		[ "$1" != /var/lib/containerd ] || [ ! -d /var/lib/nerdctl ] || echo nerdctl
	} | sort -u | sed '/^k8s.io$/d; s/^/|other /'
}
