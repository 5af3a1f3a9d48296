# shellcheck shell=sh
# Puts certificates (standard input, each behind a line `file PATH`) in place of those that the files have. What else is
# in a file stays, such as a key or an authority's certificate.
: inputs "${directory-}"

set -eu
umask 077
kept=$directory/certificates
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
awk -v work="$work" '
	/^file / { name = work "/" ++count; print substr($0, 6) >(name ".path"); next }
	{ print >(name ".pem") }
'

# write FILE: what comes on standard input, whole or not at all; owner and mode stay
write() {
	if [ ! -e "$kept$1" ]; then
		mkdir -p "$kept${1%/*}"
		cp -p "$1" "$kept$1"
	fi
	cp -p "$1" "$1.new"
	cat >"$1.new"
	sync_disks "$kept" "$1.new"
	mv "$1.new" "$1"
	relabel "$1"
	sync_disks "$1"
}

data() { sed -n 's/^ *client-certificate-data: *//p' "$1" | head -n 1; }

mkdir -p "$kept"
chmod 0700 "${directory%/*}" "$directory"
for new in "$work"/*.pem; do
	path=$(readlink -f "$(cat "${new%.pem}.path")")
	case $path in
	*.kubeconfig | *.conf)
		old=$(data "$path")
		# The administrator's is there twice. The copy is first: it is known by what the other still has.
		for copy in /root/.kube/config "$path"; do
			grep -qsF "$old" "$copy" || continue
			sed "s#$old#$(base64 -w 0 "$new")#" "$copy" >"$work/kubeconfig"
			write "$copy" <"$work/kubeconfig"
		done
		;;
	*)
		with_certificate "$new" "$path" >"$work/file"
		write "$path" <"$work/file"
		;;
	esac
done
