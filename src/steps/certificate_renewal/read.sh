# shellcheck shell=sh
# Prints the first certificate of each file in `paths`, one a line, behind a line `file PATH`.
: inputs "${paths-}"

set -eu
printf '%s\n' "$paths" | while IFS= read -r path; do
	printf 'file %s\n' "$path"
	case $path in
	*.kubeconfig | *.conf) sed -n 's/^ *client-certificate-data: *//p' "$path" | head -n 1 | base64 -d ;;
	*) cat "$path" ;;
	esac | first_certificate
done
