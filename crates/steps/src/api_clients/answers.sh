# shellcheck shell=sh
# Waits until `server` answers with a certificate of the cluster for `server_name`.
#   trusted  the CAs that the kubelet trusts, in PEM
#   verify   what that name is: ip or hostname
#   limit    the seconds to wait
: inputs "${limit-} ${server-} ${server_name-} ${trusted-} ${verify-}"

ca=$(mktemp) || exit
remove_at_exit "$ca"
printf '%s\n' "$trusted" >"$ca"
end=$(($(date +%s) + limit))
until said=$(timeout 10 openssl s_client -connect "$server" -CAfile "$ca" -no-CApath -partial_chain -verify_return_error \
	"-verify_$verify" "$server_name" 2>&1 </dev/null); do
	if [ "$(date +%s)" -ge "$end" ]; then
		reason=$(printf '%s\n' "$said" | sed -n 's/^verify error:num=[0-9]*://p; s/.*\(Connection refused\|No route to host\|Name or service not known\).*/\1/p')
		reason=$(printf %s "${reason:-no TLS handshake}" | tr '\n' ' ')
		refuse "the cluster's API does not answer at $server ($reason), so no kubeconfig was changed" \
			"check the address, its load balancer and the firewall, then run the same command again"
	fi
	sleep 2
done
