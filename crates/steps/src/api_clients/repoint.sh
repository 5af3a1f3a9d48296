# shellcheck shell=sh
# Points the kubeconfigs whose server matches the regular expression `gone` to `server`, and prints their paths. The old
# files are kept in `directory`. With `reverts`, those are put back instead.
: inputs "${check-} ${config_dir-} ${directory-} ${gone-} ${kubelet_kubeconfig-} ${reverts-} ${server-}"

[ -n "$gone$reverts" ] || exit 0

# A kubeconfig and the restart of its reader belong together: afterwards nothing would show who still has the old address.
trap '' HUP PIPE
pattern="^( *\"?server\"?: *\"?)https://($gone)(/?\"?,? *)\$"
for path in "$config_dir"/*.conf "$kubelet_kubeconfig" /root/.kube/config; do
	file=$(readlink -f "$path") || continue
	kept=$directory/kubeconfigs$file new=${file%/*}/.${file##*/}.new
	if [ -n "$reverts" ]; then [ -f "$kept" ]; else grep -qsE -e "$pattern" "$path"; fi || continue
	if [ "$check" = no ]; then
		if [ -n "$reverts" ]; then
			cp -p "$kept" "$new" && mv "$new" "$file" && rm "$kept" || exit 1
		else
			(umask 077 && mkdir -p "${kept%/*}") && cp -p "$file" "$kept" && cp -p "$file" "$new" &&
				sed -E "s#$pattern#\\1https://$server\\3#" "$file" >"$new" && mv "$new" "$file" || exit 1
		fi
		relabel "$file"
		case $path in
		"$kubelet_kubeconfig") systemctl restart kubelet || exit 1 ;;
		*/controller-manager.conf) pkill -x kube-controller || : ;;
		*/scheduler.conf) pkill -x kube-scheduler || : ;;
		esac
	fi
	printf '%s\n' "$path"
done
