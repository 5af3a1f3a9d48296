# shellcheck shell=sh
# Runs the sandbox, as the first process of its namespaces. When this script exits for any reason, the kernel kills all
# other processes in them and discards their mounts. start.sh sets the variables. Follows scratch_etcd.sh and image.sh.
#
# Prints `ready PROCESS` when the API server answers.
# After the snapshot, each byte on standard input is a heartbeat of the client.
: inputs "${bytes-} ${disk-} ${keys-} ${keys_bytes-} ${lifetime-} ${program-} ${room-} ${same-}"
: inputs "${etcd_bytes-} ${etcd_pid-} ${etcd_port-} ${in_images-} ${root_flags-} ${server_port-}"
: outputs "${extra_url-} ${scratch-} ${seconds-}"

set -eu
umask 077
mount --make-rprivate /
if [ -n "$disk" ]; then
	file=$(mktemp "$disk/rrecover-twin.XXXXXX")
	exec 4<>"$file"
	rm "$file"
	file=/proc/self/fd/4
	truncate -s "${room}K" "$file"
	mkfs.ext4 -q -F -m 0 -O ^has_journal "$file"
	mount -o loop "$file" /mnt
	chmod 700 /mnt
	exec 4>&-
else
	# Not to be written to a disk, where the kernel can promise that.
	mount -t tmpfs -o "size=${room}k,mode=700,noswap" twin /mnt 2>/dev/null ||
		mount -t tmpfs -o "size=${room}k,mode=700" twin /mnt
fi
cd /mnt
# The first to go when memory ends.
echo 1000 >/proc/self/oom_score_adj
ip link set lo up
# As the host counts it: /proc is still the host's.
read -r process _ </proc/self/stat

# The binaries that the host has only in an image, or not at all.
mkdir bin
prepend_path /mnt/bin
[ "$etcd_bytes" = 0 ] || head -c "$etcd_bytes" | { tar -C bin -xf - && cat >/dev/null; }
# shellcheck disable=SC2034,SC2086 # copy_from_image reads them; several names
printf '%s\n' "${in_images-}" | while read -r image_runtime image_name names; do
	[ -z "$names" ] || copy_from_image /mnt/bin $names || fail "cannot take $names out of the image $image_name"
done

if [ "$keys_bytes" != 0 ]; then
	head -c "$keys_bytes" >keys.yaml
elif [ -n "${keys-}" ]; then
	cat "$keys" >keys.yaml
fi
head -c "$bytes" >snapshot.db
[ "$(stat -c %s snapshot.db)" = "$bytes" ] || fail "the snapshot was truncated in transfer"

# Nobody else reaches these addresses: the network has no other end.
extra_url=http://127.0.0.1:$etcd_port
api=https://127.0.0.1:$server_port
cat >policy <<-END
	{"apiVersion": "abac.authorization.kubernetes.io/v1beta1", "kind": "Policy", "spec": {"user": "reader", "readonly": true, "apiGroup": "*", "namespace": "*", "resource": "*", "nonResourcePath": "*"}}
END
echo reader,reader,reader >tokens
cat >kubeconfig <<-END
	apiVersion: v1
	kind: Config
	current-context: twin
	contexts: [{name: twin, context: {cluster: twin, user: reader}}]
	clusters: [{name: twin, cluster: {server: "$api", insecure-skip-tls-verify: true}}]
	users: [{name: reader, user: {token: reader}}]
END

start_etcd() {
	scratch=/mnt seconds=$lifetime
	# A database that was copied out of a data directory has no checksum.
	[ $((bytes % 512)) -ne 0 ] || set -- --skip-hash-check
	restore_into_scratch snapshot.db "$@" && rm snapshot.db || return
	run_scratch_etcd --data-dir data
	wait_for_scratch_etcd 600 etcdctl get rrecover || return
	# The API server is none of etcd's users, so authentication is turned off in this copy.
	[ -z "$root_flags" ] || wait_for_scratch_etcd 600 etcdctl auth disable || return
	# An etcd that was full when it was saved accepts no writes, and the API server writes when it starts.
	wait_for_scratch_etcd 600 etcdctl alarm disarm
}

# It calls nobody, and leaves what it reads as it was as far as it can: no webhooks, no controllers of others' objects.
start_server() {
	set -f
	# shellcheck disable=SC2086 # an option a line
	set -- $same
	[ ! -e keys.yaml ] || set -- "$@" --encryption-provider-config=keys.yaml
	env -i PATH="$PATH" GOMEMLIMIT=768MiB "$program" "$@" --etcd-servers="$extra_url" --etcd-compaction-interval=0 \
		--bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port="$server_port" --cert-dir=certificates \
		--service-account-issuer=https://rrecover-twin --service-account-key-file=certificates/apiserver.key \
		--service-account-signing-key-file=certificates/apiserver.key \
		--anonymous-auth=false --token-auth-file=tokens \
		--authorization-mode=ABAC --authorization-policy-file=policy \
		--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook \
		--enable-priority-and-fairness=false --endpoint-reconciler-type=none --watch-cache=false \
		>server.log 2>&1 &
	server_process=$!
}

# Waits for the API server, and returns when it or etcd has exited. $log is then the log that explains why.
serve() {
	[ ! -e client.sh ] || eval "$(cat client.sh)"
	# A client that connects before the port is open waits a second before it retries.
	until grep -q ":$(printf %04X "$server_port") 00000000:0000 0A " /proc/self/net/tcp; do
		alive || return
		pause 0.1
	done
	# Without the keys, or a KMS that has them, Secrets cannot be read, and all others can.
	ready='/readyz?exclude=informer-sync&exclude=kms-providers&exclude=kms-provider-0'
	end=$(($(date +%s) + 300))
	until KUBECONFIG=kubeconfig kubectl --cache-dir=cache get --raw "$ready" >/dev/null 2>readyz.log; do
		alive && [ "$(date +%s)" -lt "$end" ] || return
		pause 0.2
	done
	echo "ready $process"
	while alive; do sleep 1; done
}

alive() {
	log=log
	kill -0 "$etcd_pid" 2>/dev/null || return
	log=server.log
	kill -0 "$server_process" 2>/dev/null
}

exec 3<&0
{
	if if command -v start_own_server >/dev/null; then start_own_server; else start_etcd && start_server; fi; then
		serve || :
		tail -n 3 "$log" >&2 || :
	fi </dev/null 3<&-
	: >ended
} &
end=$(($(date +%s) + lifetime))
while [ ! -e ended ] && [ "$(date +%s)" -lt "$end" ]; do
	[ "$(timeout 30 head -c 1 <&3)" = . ] || exit 0
done
exit 1
