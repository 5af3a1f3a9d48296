#!/bin/sh
# `backup follow` under 1,000 writes a second of 1 KiB each: how far it is behind, and its memory.
# Then the time and the memory of replaying a tenth of those writes, and all of them.
#
#   benches/follow.sh RRECOVER WRITER
#
# WRITER is built from writer.rs. It boots a lab of its own and removes it.
set -eu
cd "$(dirname "$0")/.."

rrecover=$(realpath "$1") writer=$(realpath "$2") count=200000
timer=$(sh tests/tools/debian.sh time bookworm time time)/time
work=$(mktemp -d "${BENCH_DIR:-/var/tmp}/rrecover-bench.XXXXXX")
lab=bench-$$ follower=''
export XDG_STATE_HOME="$work/state" XDG_CONFIG_HOME="$work/config" RRECOVER_INVENTORY="$work/lab/inventory"

clean_up() {
	[ -z "$follower" ] || kill "$follower"
	"$rrecover" lab down --name "$lab" >"$work/down" 2>&1 || cat "$work/down" >&2
	rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' HUP INT TERM

metric() {
	awk -v name="^rrecover_follow_$1" '$0 ~ name { value = $2 } END { print value + 0 }' "$work/metrics"
}
memory() {
	awk '/^VmHWM/ { printf "%.0f", $2 / 1024 }' "/proc/$follower/status"
}
# Waits until every write so far can be restored.
caught_up() {
	now=$(date +%s)
	until [ "$(metric restorable)" -gt "$now" ]; do
		[ "$(date +%s)" -lt $((now + 300)) ] || { echo 'the follower does not catch up' >&2 && exit 1; }
		sleep 1
	done
}

"$rrecover" lab up --name "$lab" --dir "$work/lab" --etcd 1 >&2
"$rrecover" backup init "$work/store" --identity "$work/key" >/dev/null
mkdir "$work/bin"
for name in etcd etcdutl; do
	ssh -F "$work/lab/ssh_config" node1 cat "/usr/local/bin/$name" >"$work/bin/$name"
	chmod +x "$work/bin/$name"
done
: >"$work/metrics"
"$rrecover" backup follow --tags etcd --metrics "$work/metrics" >&2 &
follower=$!
caught_up
first=$(metric stored_revision) behind=0

url=$(ssh -F "$work/lab/ssh_config" node1 sudo sed -n s/^ETCD_ADVERTISE_CLIENT_URLS=//p /etc/etcd.env)
"$timer" -o "$work/took" -f %e "$writer" "$url" "$work/lab/pki" $count &
load=$!
while kill -0 "$load" 2>/dev/null; do
	age=$(($(date -r "$work/metrics" +%s) - $(metric restorable)))
	behind=$((age > behind ? age : behind))
	sleep 1
done
wait "$load"
caught_up
echo "$count writes in $(cat "$work/took") s: at most $behind s behind, $(memory) MiB"

for writes in $((count / 10)) "$count"; do
	PATH="$work/bin:$PATH" "$timer" -o "$work/took" -f '%e %M' "$rrecover" backup fetch --identity "$work/key" \
		--at $((first + writes)) --into "$work/opened-$writes" >&2
	awk -v writes="$writes" '{ printf "replay of %d writes: %s s, %.0f MiB\n", writes, $1, $2 / 1024 }' "$work/took"
done
