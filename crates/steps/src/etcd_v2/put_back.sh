# shellcheck shell=sh
# Writes the v2 keys in the data directory `from` to the cluster, and prints how many it wrote. Follows on_host.sh and
# scratch_etcd.sh.
: inputs "${check-} ${client_ca-} ${client_certificate-} ${client_key-} ${from-} ${scratch-}"

set -eu
umask 077
has_v2 || { echo off && exit; }
[ -d "$from/member" ] || { echo none && exit; }
[ "$check" = no ] || { echo some && exit; }

rm -rf "$scratch"
mkdir -p "$scratch"
enter_scratch

# The copy has neither the v3 data nor the member list.
ETCDCTL_API=2 etcdctl backup --data-dir "$from" --backup-dir "$scratch/data" >&2
run_scratch_etcd --data-dir data --force-new-cluster --enable-v2
wait_for_scratch_etcd 120 env ETCDCTL_API=2 etcdctl --no-sync ls --recursive -p /

old() { ask_scratch_etcd env ETCDCTL_API=2 etcdctl --no-sync "$@"; }
find_client_certificate
endpoint=$(setting ETCD_ADVERTISE_CLIENT_URLS)
now() {
	env -i PATH="$PATH" ETCDCTL_API=2 etcdctl --no-sync --endpoints "${endpoint%%,*}" --ca-file "$client_ca" \
		--cert-file "$client_certificate" --key-file "$client_key" "$@"
}

written=0
while IFS= read -r key; do
	case $key in
	*/)
		now ls "$key" >/dev/null 2>&1 || now mkdir "$key" >&2
		continue
		;;
	esac
	# A value may end in line breaks, which `$()` would drop.
	value=$(old get "$key" && echo .)
	[ "$(now get "$key" 2>/dev/null && echo .)" != "$value" ] || continue
	ttl=$(old -o extended get "$key" | sed -n '/^$/q; s/^TTL: //p')
	value=${value%??}
	printf %s "$value" | now set --ttl "${ttl:-0}" "$key" >/dev/null
	written=$((written + 1))
done <answer
echo "$written"
