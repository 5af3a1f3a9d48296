# shellcheck shell=sh
# Prints a line for each token that a server would use: the names that the token's key may have in the datastore. The
# token stays on the host. A server that `joins` the restored one also uses the token that it has stored.
# Also prints `plain` if it does not encrypt Secrets. Runs after server_layout.sh.
: inputs "${joins-} ${server_root-} ${unit-}"

locate_server "$unit"
server_encrypts || echo plain
{
	server_token
	echo
	[ "$joins" = no ] || cat "$server_root/server/token"
	echo
} 2>/dev/null | while read -r token; do
	[ -n "$token" ] || continue
	password=$token
	case $token in K10*::*) password=${token#*::} && password=${password#*:} ;; esac
	# A server also migrates the keys that old versions derived from the whole token, or from none.
	for secret in "$password" "$token" ''; do
		printf '/bootstrap/%s ' "$(printf %s "$secret" | sha256sum | cut -c 1-12)"
	done
	echo
done
