# shellcheck shell=sh
# Replaces the certificate in each file with one from standard input, where each follows a line `file PATH`. The rest of
# the file, such as a key or a CA certificate, is kept.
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

# write FILE: atomically replaces FILE with standard input, keeping its owner and mode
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
		# The admin kubeconfig has a copy. Update the copy first: it is recognized by the original's old certificate.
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
