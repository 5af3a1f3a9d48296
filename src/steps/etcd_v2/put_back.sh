# shellcheck shell=sh
# Writes the keys of etcd's old API that are in the data directory `from` to the cluster. Stands behind on_host.sh;
# `scratch` and `check` are set, too.
: inputs "${check-} ${client_ca-} ${client_certificate-} ${client_key-} ${from-} ${scratch-}"

set -eu
umask 077
has_v2 || { echo off && exit; }
[ -d "$from/member" ] || { echo none && exit; }
[ "$check" = no ] || { echo some && exit; }

server=
clean_up() {
	if [ -n "$server" ]; then
		kill "$server" 2>/dev/null || :
		wait "$server" 2>/dev/null || :
	fi
	cd /
	rm -rf "$scratch"
}
trap clean_up EXIT
trap 'exit 1' HUP INT TERM
rm -rf "$scratch"
mkdir -p "$scratch"
cd "$scratch"

# Leaves out what is of version 3, and who the members were.
ETCDCTL_API=2 etcdctl backup --data-dir "$from" --backup-dir "$scratch/data" >&2
# Nobody else may come in: it listens on a socket in this directory.
env -i PATH="$PATH" etcd --name scratch --data-dir "$scratch/data" --force-new-cluster --enable-v2 \
	--listen-client-urls unix://client:1 --advertise-client-urls http://localhost:1 \
	--listen-peer-urls unix://peer:1 >log 2>&1 </dev/null &
server=$!

old() { env -i PATH="$PATH" ETCDCTL_API=2 etcdctl --no-sync --endpoints unix://client:1 "$@"; }
find_client_certificate
endpoint=$(setting ETCD_ADVERTISE_CLIENT_URLS)
now() {
	env -i PATH="$PATH" ETCDCTL_API=2 etcdctl --no-sync --endpoints "${endpoint%%,*}" --ca-file "$client_ca" \
		--cert-file "$client_certificate" --key-file "$client_key" "$@"
}

end=$(($(date +%s) + 120))
until old ls --recursive -p / >keys 2>/dev/null; do
	if ! kill -0 "$server" 2>/dev/null || [ "$(date +%s)" -ge "$end" ]; then
		tail -n 3 log >&2
		exit 1
	fi
	sleep 0.2 2>/dev/null || sleep 1
done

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
done <keys
echo "$written"
