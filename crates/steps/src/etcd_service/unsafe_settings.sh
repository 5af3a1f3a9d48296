# shellcheck shell=sh
# Prints "empty" if etcd would start without data on this host, then the sources that may have an unsafe setting.
# Requires on_host.sh and candidates.sh.
: inputs "${data_dir-} ${deployment-}"

pattern=force.new.cluster
set_data=$(setting ETCD_DATA_DIR)
if [ "$deployment" = host ] && [ ! -s "${set_data:-$data_dir}/member/snap/db" ]; then
	echo empty
	pattern="$pattern|initial.cluster.state"
fi
print_unsafe_candidates "$pattern"
