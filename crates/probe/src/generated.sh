# shellcheck shell=sh
# Prints each manifest of the control plane as kubeadm would write it, after a line `---- generated POD`.
# Standard input: kubeadm's configuration. Changes nothing outside a temporary directory.
: inputs "${manifest_dir-}"

set -eu
work=$(mktemp -d)
remove_at_exit "$work"
cat >"$work/config"
generate() {
	KUBEADM_INIT_DRYRUN_DIR=$work timeout 60 kubeadm init phase "$@" --dry-run --config "$work/config" >/dev/null </dev/null
}
generate control-plane all
[ ! -f "$manifest_dir/etcd.yaml" ] || generate etcd local
for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
	found=$(find "$work" -name "$pod.yaml" | head -n 1)
	[ -z "$found" ] || printf '\n---- generated %s\n%s\n' "$pod" "$(cat "$found")"
done
