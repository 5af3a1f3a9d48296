# shellcheck shell=sh
# Requests each path on standard input from the API server. Prints `answer BYTES SECONDS` followed by the response, or
# `refused BYTES SECONDS` followed by the reason. Runs after proxy.sh.
# `accept` is the preferred media type; without curl, responses are JSON, and their duration is unknown.
: inputs "${accept-}"

# ask PATH: puts the answer into `page`, or says in `refusal` why there is none.
ask() { client get --raw "$1" >page 2>refusal; }
seconds=unknown
if [ -S socket ]; then
	# fetch FORM PATH. For curl itself the answer would be laid out for people.
	fetch() {
		said=$(curl --silent --show-error --globoff --max-time 120 --user-agent rrecover --header "Accept: $1" \
			--unix-socket socket --output page --write-out '%{http_code} %{time_total}' "http://localhost$2" 2>refusal)
		seconds=${said#* }
		[ "${said%% *}" = 200 ] || { { [ -s refusal ] || mv page refusal; } && false; }
	}
	ask() { fetch "$accept" "$1" || fetch application/json "$1"; }
fi

# A response is printed while the next one is fetched.
passing=
while IFS= read -r path; do
	if ask "$path" </dev/null; then set -- answer page; else set -- refused refusal; fi
	[ -z "$passing" ] || wait "$passing" || exit
	mv "$2" last || exit
	{ echo "$1 $(stat -c %s last) $seconds" && cat last; } &
	passing=$!
done
[ -z "$passing" ] || wait "$passing"
