# shellcheck shell=sh
# Defines the functions that remove the remains of a Kubernetes node, and runs the calls on standard input. Requires
# containers.sh. `kept` is the directory for what cannot be created again.
: inputs "${kept-}"

umask 077

# remove_pod SOCKET ID
remove_pod() {
	timeout 60 crictl --runtime-endpoint "unix://$1" --timeout 50s stopp "$2" &&
		timeout 60 crictl --runtime-endpoint "unix://$1" --timeout 50s rmp --force "$2"
}

# in_pods PID...: prints those that still run in one of the kubelet's containers.
in_pods() { for pid; do ! is_in_cgroup "$pid" kubepods || echo "$pid"; done; }

# remove_rules TOOL PATTERN: restores the other rules in one operation, so that a chain's policy never applies without them.
remove_rules() {
	mkdir -p -- "$kept" && timeout 20 "$1-save" >"$kept/$1.now" || return
	[ -e "$kept/$1" ] || cp "$kept/$1.now" "$kept/$1"
	grep -vE -e "$2" "$kept/$1.now" >"$kept/$1.new"
	timeout 20 "$1-restore" --test <"$kept/$1.new" && timeout 20 "$1-restore" <"$kept/$1.new"
}

# move PATH...: moves each that exists below $kept, without overwriting anything that an earlier run put there.
move() {
	for path; do
		exists "$path" || continue
		to=$kept$path tries=0
		while exists "$to"; do to=$kept$path.$((tries += 1)); done
		mkdir -p -- "${to%/*}" && mv -- "$path" "$to"
	done
	sync_disks "$kept" "${1%/*}/"
}

# The next inspection shows what has failed.
eval "$(cat)" >/dev/null </dev/null || :
