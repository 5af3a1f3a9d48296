# shellcheck shell=sh enable=check-unassigned-uppercase
# Waits for the kubelet, which ends a pod when its manifest changes. Its kubeconfig and the files that this script is
# given are read only at the start: who has old ones is restarted. MANIFEST and CHECK are set by lines before these.
: inputs "${KUBECONFIG_DIR-} ${MANIFEST-} ${PROCESS-} ${WAIT-}"

outdated() {
	for file; do
		[ -f "$file" ] && started_before "$file" && return
	done
	return 1
}

if started_before "$MANIFEST"; then
	echo outdated
	[ -n "$CHECK" ] || wait_for_new "$(mains)" || {
		echo "the kubelet does not start $PROCESS with its new manifest within $WAIT s" >&2
		exit 1
	}
elif outdated "$KUBECONFIG_DIR/${PROCESS#kube-}.conf" "$@"; then
	echo outdated
	[ -n "$CHECK" ] || restart || exit 1
elif [ -z "$CHECK$(mains)" ]; then
	restart || exit 1
fi
