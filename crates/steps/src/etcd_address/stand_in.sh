# shellcheck shell=sh
# Runs openssl in place of etcd, because before a host joins it only has kubeadm's etcd CA. openssl uses a certificate
# from that CA and answers `GET /version` with $token. Requires certificate.sh and listener.sh, and overrides the
# functions that start and query etcd.
: inputs "${listen-} ${pod_cert_dir-} ${scratch-} ${seconds-} ${token-}"

find_peer_certificate() {
	usable "$pod_cert_dir/ca.crt" "$scratch/member.crt" "$scratch/member.key"
}

run_listener() {
	umask 077
	cd "$scratch" || return
	make_certificate >log 2>&1 || return
	printf '%s\n' "$token" >version
	place=${listen#*://}
	# OpenSSL 1.0 accepts only a port.
	case $(openssl version) in 'OpenSSL 1.0.'*) place=${place##*:} ;; esac
	trap '' HUP
	timeout -k 5 "$seconds" openssl s_server -accept "$place" -WWW \
		-cert "$scratch/member.crt" -key "$scratch/member.key" >log 2>&1 &
	echo $! >pid
	wait
	rm -f member.key
	# Extract REASON from `NUMBER:error:CODE:system library:FUNCTION:REASON:FILE:LINE:…`.
	reason=$(sed -n 's/.*:system library:[^:]*:\([^:]*\):.*/\1/p' log | head -n 1)
	[ -z "$reason" ] || printf '%s\n' "$reason" >log
}

listens() { grep -qs '^ACCEPT' "$scratch/log"; }

# Does nothing: the members check for $token themselves.
ask() { :; }
