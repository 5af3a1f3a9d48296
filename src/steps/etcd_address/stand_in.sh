# shellcheck shell=sh
# Before a host joins it has nothing of kubeadm's etcd but the authority. So openssl listens in etcd's place, with
# a certificate of that authority, and answers `GET /version` with $token. Stands behind listener.sh, of which it
# replaces what starts etcd and asks it, and certificate.sh.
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
	# It takes a port only.
	case $(openssl version) in 'OpenSSL 1.0.'*) place=${place##*:} ;; esac
	trap '' HUP
	timeout -k 5 "$seconds" openssl s_server -accept "$place" -WWW \
		-cert "$scratch/member.crt" -key "$scratch/member.key" >log 2>&1 &
	echo $! >pid
	wait
	rm -f member.key
	# Out of `NUMBER:error:CODE:system library:FUNCTION:REASON:FILE:LINE:…` and much else.
	reason=$(sed -n 's/.*:system library:[^:]*:\([^:]*\):.*/\1/p' log | head -n 1)
	[ -z "$reason" ] || printf '%s\n' "$reason" >log
}

listens() { grep -qs '^ACCEPT' "$scratch/log"; }

# Whoever asks it looks for $token.
ask() { :; }
