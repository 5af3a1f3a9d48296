# shellcheck shell=sh enable=check-unassigned-uppercase
# Makes sure that a static pod runs with its current files. If the manifest is newer than the process, waits for the
# kubelet to replace the pod. If the kubeconfig or a file given as an argument is newer, restarts the process.
: inputs "${MANIFEST-} ${PROCESS-} ${WAIT-} ${config_dir-}"

outdated() {
	for file; do
		[ -f "$file" ] && started_before "$file" && return
	done
	return 1
}

if started_before "$MANIFEST"; then
	echo outdated
	[ -n "$CHECK" ] || wait_for_new "$(mains)" ||
		fail "the kubelet did not start $PROCESS with its new manifest within $WAIT s"
elif outdated "$config_dir/${PROCESS#kube-}.conf" "$@"; then
	echo outdated
	[ -n "$CHECK" ] || restart || exit 1
elif [ -z "$CHECK$(mains)" ]; then
	restart || exit 1
fi
