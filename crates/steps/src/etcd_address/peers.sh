# shellcheck shell=sh
# Queries each member in $urls (space-separated) as this host's member will: with its certificate, over a new
# connection. Prints `URL answers` or `URL REASON` for each. If $word is set, the response must contain it, and the
# names in the server's certificate are not checked. Requires ask.sh.
: inputs "${client_ca-} ${client_certificate-} ${client_key-} ${urls-} ${word-}"

ended='the connection has ended'

# Keeps openssl's input open until the response arrives; etcd may take five more seconds to close the connection.
wait_for_answer() {
	end=$(($(date +%s) + 9))
	until grep -qsF -e "${word:-HTTP/1.}" -e "$ended" "$answer" || [ "$(date +%s)" -ge "$end" ]; do
		pause 0.1
	done
}

# Sends a full request: in TLS 1.3 a rejected client certificate is only reported after the handshake.
request() {
	place=${1#*://}
	place=${place%/}
	name=${place%:*}
	name=${name#[}
	name=${name%]}
	case $1 in
	http:*) curl -sS -m 8 --noproxy '*' -i "${1%/}/version" ;;
	*)
		case ${word:+any}$name in
		any*) set -- ;;
		*:*) set -- -verify_ip "$name" ;;
		*[!0-9.]*) set -- -verify_hostname "$name" ;;
		*) set -- -verify_ip "$name" ;;
		esac
		answer=$(mktemp)
		{ printf 'GET /version HTTP/1.0\r\nHost: %s\r\n\r\n' "$place" && wait_for_answer; } | {
			timeout 8 openssl s_client -quiet -no_ign_eof -connect "$place" -verify_return_error "$@" \
				-partial_chain -CAfile "$client_ca" -cert "$client_certificate" -key "$client_key"
			echo "$ended"
		} >"$answer" 2>&1
		cat "$answer"
		rm "$answer"
		;;
	esac
}

# Prints `answers`, or the most informative line of the error on standard input.
telling() {
	answer=$(cat)
	case $answer in
	*HTTP/1.[01]\ 200*"$word"*) echo answers && return ;;
	*HTTP/1.[01]\ [1-5]*) echo 'another program answers at that URL' && return ;;
	esac
	line=$(printf '%s\n' "$answer" | grep -i -m 1 -e refused -e 'no route' -e 'timed out' -e 'verify error' \
		-e 'alert' -e 'not found' -e unreachable |
		# `NUMBER:error:CODE:LIBRARY:FUNCTION:REASON:FILE:LINE:…`
		sed 's/^[^:]*:error:[^:]*:[^:]*:[^:]*:\([^:]*\):.*/\1/')
	printf '%s\n' "${line:-no answer}"
}

find_peer_certificate || :
for one in $urls; do
	# Skip plain HTTP URLs if curl is not installed.
	case $one in http:*) command -v curl >/dev/null 2>&1 || continue ;; esac
	printf '%s %s\n' "$one" "$(request "$one" 2>&1 | telling)" &
done
wait
