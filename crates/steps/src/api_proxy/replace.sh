# shellcheck shell=sh
# Overwrites the file CONFIG with standard input, unless the load balancer SERVICE rejects that.
# `files` has a line for each file that HAProxy reads.
: inputs "${CONFIG-} ${SERVICE-} ${directory-} ${files-}"

set -eu
umask 077
new=$directory/api-proxy/new old=$directory/api-proxy/${CONFIG##*/}
# `undo` knows the usual files by their names, and any other by its path.
case $SERVICE:$CONFIG in :* | *:/etc/haproxy/haproxy.cfg | *:/etc/nginx/nginx.conf) ;; *) old=$directory/replaced$CONFIG ;; esac
mkdir -p -- "${new%/*}" "${old%/*}"
# The first copy is the one from before the run.
[ -e "$old" ] || cp -p -- "$CONFIG" "$old"
cat >"$new"

put_back() {
	cat "$old" >"$CONFIG"
	exit 1
}

# Both validate only their whole configuration.
if [ "$SERVICE" = haproxy ]; then
	printf '%s\n' "$files" | grep -qxF -e "$CONFIG" || files=$CONFIG
	set --
	for path in $files; do
		[ "$path" != "$CONFIG" ] || path=$new
		set -- "$@" -f "$path"
	done
	haproxy -c -q "$@"
fi
cat "$new" >"$CONFIG"
[ "$SERVICE" != nginx ] || "$(command -v nginx || echo /usr/local/nginx/sbin/nginx)" -tq || put_back
rm -- "$new"
