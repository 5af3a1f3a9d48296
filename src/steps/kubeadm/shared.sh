# shellcheck shell=sh
# What a further control plane needs of this one and kubeadm does not make: `certs DIRECTORY`, then the
# paths of files.
: inputs "${config_dir-} ${control_plane-} ${manifest_dir-}"

LC_ALL=C
export LC_ALL

arguments() {
	for one in kube-apiserver kube-controller-manager kube-scheduler; do
		sed -n "s,^ *- --\([a-z-]*\)=\(/.*\)\$,\1 \2,p" "$manifest_dir/$one.yaml"
	done | tr -d "\"'" | sort -u
}

authority=$(arguments | sed -n 's/^client-ca-file //p' | head -n 1)
if [ ! -f "$authority" ]; then
	echo "the API server's manifest here names no \`--client-ca-file\` that is there" >&2
	exit 1
fi
certs=${authority%/*}
echo "certs $certs"
[ "$control_plane" = yes ] || exit 0

for one in ca.crt ca.key sa.pub sa.key front-proxy-ca.crt front-proxy-ca.key; do
	echo "$certs/$one"
done
# The authority of an etcd of kubeadm's own.
for one in "$certs/etcd/ca.crt" "$certs/etcd/ca.key"; do
	[ ! -f "$manifest_dir/etcd.yaml" ] || echo "$one"
done
# etcd's certificates where it is external, and what the operator gave the control plane to read.
arguments | while read -r name path; do
	case $name:$path in
	*:"$certs"/*.crt | *:"$certs"/*.key | *:"$certs"/*.pub | *:"$config_dir"/*.conf | *log*:*) ;;
	# It names others that lie beside it.
	admission-control-config-file:*) find "${path%/*}" -maxdepth 1 -type f ;;
	*) [ ! -f "$path" ] || echo "$path" ;;
	esac
done
