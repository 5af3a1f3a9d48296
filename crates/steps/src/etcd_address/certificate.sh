# shellcheck shell=sh
# Issues a temporary certificate from kubeadm's etcd CA: member.crt and member.key in $scratch, a directory that only
# root can access. Requires on_host.sh.
: inputs "${pod_cert_dir-} ${scratch-}"

# The certificate is backdated, like kubeadm's, to allow for clock skew.
make_certificate() {
	# With an external CA, the host has its signed certificate instead of the key.
	if [ ! -f "$pod_cert_dir/ca.key" ] && [ -f "$pod_cert_dir/peer.key" ]; then
		cp "$pod_cert_dir/peer.crt" "$scratch/member.crt" && cp "$pod_cert_dir/peer.key" "$scratch/member.key"
		return
	fi
	cat >"$scratch/settings" <<-END
		[req]
		distinguished_name = empty
		[empty]
		[ca]
		default_ca = throw_away
		[throw_away]
		new_certs_dir = $scratch
		database = $scratch/index
		serial = $scratch/serial
		default_md = sha256
		policy = names
		[names]
		commonName = supplied
	END
	: >"$scratch/index"
	openssl rand -hex 8 >"$scratch/serial"
	openssl req -new -newkey rsa:2048 -nodes -subj /CN=rrecover -config "$scratch/settings" \
		-keyout "$scratch/member.key" -out "$scratch/request" &&
		openssl ca -batch -notext -config "$scratch/settings" -startdate 200101000000Z -days 1 \
			-cert "$pod_cert_dir/ca.crt" -keyfile "$pod_cert_dir/ca.key" \
			-in "$scratch/request" -out "$scratch/member.crt"
}
