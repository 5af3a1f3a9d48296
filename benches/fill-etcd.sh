# shellcheck shell=sh disable=SC1091,SC2154
# Fills etcd until its database has `mebibytes`, with objects of 8 KiB that compress about as Kubernetes' own do.
# Runs as root on the only member of a lab; `mebibytes` is set before.
set -eu
quota=$((mebibytes * 2 << 20))
sed -i "s/^ETCD_QUOTA_BACKEND_BYTES=.*/ETCD_QUOTA_BACKEND_BYTES=$quota/" /etc/etcd.env
systemctl restart etcd
set -a
. /etc/etcd.env
set +a
export ETCDCTL_API=3

# One transaction: 128 objects, a mebibyte.
transaction() {
	awk -v seed="$1" 'BEGIN {
		srand(seed)
		count = split("metadata managedFields spec containers image status conditions lastTransitionTime " \
			"ownerReferences annotations kubernetes.io volumeMounts resources requests labels", words, " ")
		print ""
		for (object = 0; object < 128; object++) {
			printf "put /registry/bench/%d/%d ", seed, object
			for (field = 0; field < 400; field++)
				printf "%s:%d;", words[int(rand() * count) + 1], rand() * 1e9
			print ""
		}
		print "\n"
	}'
}
# Two at a time, one with the odd numbers. The file is up to 16 MiB larger than what is in it.
fill() {
	batch=$1
	while [ "$(stat -c %s /var/lib/etcd/member/snap/db)" -lt $(((mebibytes + 16) << 20)) ]; do
		transaction "$batch" | etcdctl txn >/dev/null 2>&1
		batch=$((batch + 2))
	done
}
fill 1 &
fill 2
wait $!
