# shellcheck shell=sh
# Prints a line `file PATH` and the file's first certificate for each line of `paths`.
: inputs "${paths-}"

set -eu
printf '%s\n' "$paths" | while IFS= read -r path; do
	printf 'file %s\n' "$path"
	case $path in
	*.kubeconfig | *.conf) sed -n 's/^ *client-certificate-data: *//p' "$path" | head -n 1 | base64 -d ;;
	*) cat "$path" ;;
	esac | first_certificate
done
