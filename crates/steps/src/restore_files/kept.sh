# shellcheck shell=sh
# Restores the saved copies of files that earlier runs replaced. The function `restore` is restore.sh. Inputs:
#   runs                              the runs' IDs, oldest first; the oldest copy of a file is used
#   directory                         this run's directory, next to theirs
#   cert_dir env_file manifest_dir    the destinations of files that were saved without their path
: inputs "${cert_dir-} ${check-} ${directory-} ${env_file-} ${manifest_dir-} ${runs-}"

set -eu
umask 077
export SSL_CERT_FILE=/dev/null
stage=$(mktemp -d /var/tmp/rrecover-kept.XXXXXX)
remove_at_exit "$stage"

# Succeeds if the file, PEM or a kubeconfig, contains an expired certificate.
is_expired() {
	pem=$({ embedded client-certificate "$1"; cat "$1"; } 2>/dev/null | openssl x509 2>/dev/null) || return 1
	! printf '%s\n' "$pem" | openssl x509 -noout -checkend 0 >/dev/null
}

# add KEPT PATH: stages the saved copy KEPT to be restored at PATH, unless an older copy is staged
add() {
	{ [ -f "$1" ] || [ -L "$1" ]; } && ! exists "$stage$2" || return 0
	if ! cmp -s "$1" "$2"; then
		# A renewal copies the CA with all other certificates, but never replaces it.
		case $1 in "$from"/certificates/*ca.crt)
			refuse "the CA in $2 was replaced after that run, and the new CA did not sign the old certificates" \
				"to issue certificates again: \`rrecover play recover-certificates\`"
			;;
		esac
		if is_expired "$1" && ! is_expired "$2"; then
			refuse "the old certificate in $2 has expired, and would be rejected" "keep the current certificate"
		fi
	fi
	mkdir -p "$stage${2%/*}"
	cp -a "$1" "$stage$2"
	# Update the modification time, so that processes that started earlier are seen to need a restart.
	touch -h "$stage$2"
}

for run in $runs; do
	from=${directory%/*}/$run
	for tree in "$from/certificates" "$from/kubeconfigs" "$from/replaced"; do
		[ -d "$tree" ] || continue
		find "$tree" -type f -o -type l | while IFS= read -r kept; do add "$kept" "${kept#"$tree"}"; done
	done
	for kept in "$from"/pki/*.pem "$from"/pki/*.crt "$from"/pki/*.key; do
		# openshift-ansible keeps the CA's key in a separate directory.
		if [ "$kept" = "$from/pki/ca.key" ]; then add "$kept" "$cert_dir/ca/ca.key"; else add "$kept" "$cert_dir/${kept##*/}"; fi
	done
	for kept in "$from/${env_file##*/}" "$from"/etcd*.env; do add "$kept" "${env_file%/*}/${kept##*/}"; done
	for kept in "$from"/manifests/*; do add "$kept" "$manifest_dir/${kept##*/}"; done
	add "$from/api-proxy/nginx.conf" /etc/nginx/nginx.conf
	add "$from/api-proxy/haproxy.cfg" /etc/haproxy/haproxy.cfg
done

# A repair also lists the files that it added, and the permissions that it changed.
for run in $runs; do
	from=${directory%/*}/$run
	[ ! -e "$from/added" ] || while IFS= read -r path; do
		exists "$path" || continue
		[ ! -e "$stage$path" ] || [ -d "$path" ] || continue
		echo "file $path"
		[ "$check" = yes ] || { mkdir -p "$directory/replaced${path%/*}" && mv -- "$path" "$directory/replaced$path"; }
	done <"$from/added"
	[ ! -e "$from/permissions" ] || while read -r mode owner path; do
		[ -e "$path" ] || continue
		[ "$(stat -L -c '%a %u:%g' "$path")" != "$mode $owner" ] || continue
		echo "file $path"
		[ "$check" = yes ] || { chown "$owner" "$path" && chmod "$mode" "$path"; }
	done <"$from/permissions"
done

# Of containerd's databases too, the oldest copy is used.
for run in $runs; do
	[ -e "${directory%/*}/$run/runtime" ] || continue
	read -r unit state aside <"${directory%/*}/$run/runtime"
	if [ -d "$aside" ]; then
		echo "file ${aside%/*}"
		[ "$check" = yes ] || put_runtime_back "$unit" "$state" "$aside"
	fi
	break
done

said=$(tar -C "$stage" -cf - . | restore)
printf '%s\n' "$said"
# The copies have the SELinux context of the directory where they were saved.
if [ "$check" = no ] && command -v restorecon >/dev/null 2>&1; then
	printf '%s\n' "$said" | sed -n 's/^file //p' | restorecon -f - >&2 || :
fi
