# shellcheck shell=sh
# Points the kubeconfigs whose server matches the regular expression `gone` to `server`, and prints their paths.
#   verify     ip or hostname: first, `server` has to answer with a certificate of the cluster for `server_name`
#   limit      the seconds to wait for that
#   directory  where the old files are kept
: inputs "${check-} ${config_dir-} ${directory-} ${gone-} ${kubelet_kubeconfig-} ${limit-} ${server-} ${server_name-} ${verify-}"

# Prints the CA that the kubelet trusts.
kubelet_ca_pem() {
	sed -n 's/^ *certificate-authority-data: *//p' "$kubelet_kubeconfig" | tr -d '"' | base64 -d
	sed -n 's/^ *certificate-authority: *//p' "$kubelet_kubeconfig" | tr -d '"' | while IFS= read -r path; do cat -- "$path"; done
}

if [ -n "$verify" ]; then
	ca=$(mktemp) || exit
	trap 'rm -f "$ca"' EXIT
	kubelet_ca_pem >"$ca"
	end=$(($(date +%s) + limit))
	until said=$(timeout 10 openssl s_client -connect "$server" -CAfile "$ca" -no-CApath -partial_chain -verify_return_error \
		"-verify_$verify" "$server_name" 2>&1 </dev/null); do
		if [ "$(date +%s)" -ge "$end" ]; then
			reason=$(printf '%s\n' "$said" | sed -n 's/^verify error:num=[0-9]*://p; s/.*\(Connection refused\|No route to host\|Name or service not known\).*/\1/p')
			echo "the cluster's API does not answer at $server (${reason:-no TLS handshake}), so no kubeconfig was changed" | tr '\n' ' ' >&2
			printf '\n%s\n' "check the address, its load balancer and the firewall, then run the same command again" >&2
			exit 3
		fi
		sleep 2
	done
fi
[ -n "$gone" ] || exit 0

# A kubeconfig and the restart of its reader belong together: afterwards nothing would show who still has the old address.
trap '' HUP PIPE
pattern="^( *\"?server\"?: *\"?)https://($gone)(/?\"?,? *)\$"
for path in "$config_dir"/*.conf "$kubelet_kubeconfig" /root/.kube/config; do
	grep -qsE -e "$pattern" "$path" || continue
	if [ "$check" = no ]; then
		file=$(readlink -f "$path") && new=${file%/*}/.${file##*/}.new
		(umask 077 && mkdir -p "$directory/kubeconfigs${file%/*}") && cp -p "$file" "$directory/kubeconfigs$file" &&
			cp -p "$file" "$new" && sed -E "s#$pattern#\\1https://$server\\3#" "$file" >"$new" && mv "$new" "$file" || exit 1
		relabel "$file"
		case $path in
		"$kubelet_kubeconfig") systemctl restart kubelet || exit 1 ;;
		*/controller-manager.conf) pkill -x kube-controller || : ;;
		*/scheduler.conf) pkill -x kube-scheduler || : ;;
		esac
	fi
	printf '%s\n' "$path"
done
