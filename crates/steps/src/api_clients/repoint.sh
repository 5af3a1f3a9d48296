# shellcheck shell=sh
# Points the kubeconfigs whose server matches the regular expression `gone` to `server`, and prints their paths. The old
# files are kept in `directory`.
: inputs "${check-} ${config_dir-} ${directory-} ${gone-} ${kubelet_kubeconfig-} ${server-}"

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
