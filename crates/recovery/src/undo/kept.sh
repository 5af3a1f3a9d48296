# shellcheck shell=sh
# Lists the items that runs keep on this host; read-only. Runs after on_host.sh. Input: data, etcd's data directory.
# Prints `item KIND KIBIBYTES PATH`, `restored TOKEN` for each restore, `lock HOLDER`, and `ended CHECKPOINT`.
: inputs "${data-}"

LC_ALL=C
runs=/var/lib/rrecover
directory=$data
[ ! -L "$data" ] || directory=$(readlink -f "$data")
set_data=$(setting ETCD_DATA_DIR)

# An operator may have pointed etcd at a directory that was set aside, or mounted something in it.
is_in_use() {
	real=$(readlink -f "$1")
	for used in "$data" "${set_data:-$data}"; do
		case $(readlink -f "$used")/ in "$real"/*) return 0 ;; esac
	done
	while read -r _ _ _ _ point _; do
		case $point/ in "$real"/*) return 0 ;; esac
	done </proc/self/mountinfo
	return 1
}

size() { du -sk -- "$1" 2>/dev/null | cut -f 1; }

# item KIND PATH [KIBIBYTES]
item() {
	[ -e "$2" ] && [ ! -L "$2" ] && ! is_in_use "$2" || return 0
	printf 'item %s %s %s\n' "$1" "${3:-$(size "$2")}" "$2"
}

for word in rrecover new undone trial scratch part empty; do
	for path in "$directory.$word"-* "$directory/$word"-*; do item "$word" "$path"; done
done

for run in "$runs"/[0-7]?????????????????????????; do
	files=
	for path in "$run"/*; do
		case $path in
		*/etcd-snapshot.db | */etcd-snapshot-given.db) item snapshot "$path" ;;
		*.original) ;;
		*) [ ! -e "$path" ] || files=$((${files:-0} + $(size "$path"))) ;;
		esac
	done
	[ -z "$files" ] || item files "$run" "$files"
done

for path in "$runs"/restored/*; do
	[ ! -e "$path" ] || echo "restored ${path##*/}"
done
[ ! -e "$runs/lock" ] || echo "lock $(tr -d '\n' <"$runs/lock")"
[ ! -e "$runs/checkpoints" ] || sed 's/^/ended /' "$runs/checkpoints"
