# shellcheck shell=sh
# Defines `kubeconfig_readers`, which lists the main processes of the static pods that mount a kubeconfig, and writes
# nothing. `kubeconfig_mounts` has a line for each: the pod, the mount point and the file on the host, separated by tabs.
: inputs "${kubeconfig_mounts-} ${pod_log_dir-}"

# For each process, prints the lines `reads POD UID FILE`, `written SECONDS` and `stat TEXT` after a `|`.
kubeconfig_readers() {
	[ -n "$kubeconfig_mounts" ] || return 0
	grep '^btime ' /proc/stat | sed 's/^/|/'
	printf '%s\n' "$kubeconfig_mounts" | while IFS='	' read -r reader point file; do
		# The kubelet names a pod's log directory and its cgroup after its UID. That of a static pod has no dashes.
		for logs in "$pod_log_dir"/*_"$reader"-*_*; do
			uid=${logs##*_}
			case $uid in *[!0-9a-f]*) continue ;; esac
			grep -ls "kubepods.*pod$uid" /proc/[0-9]*/cgroup | while read -r process; do
				process=${process%/cgroup}
				# The pod's sandbox lacks the mount.
				grep -qsF " $point " "$process/mountinfo" || continue
				is_main_process "$process" || continue
				printf '|reads %s %s %s\n' "$reader" "$uid" "$file"
				stat -L -c '|written %Y' -- "$file"
				sed 's/^/|stat /' "$process/stat"
			done 2>/dev/null
		done
	done
}
