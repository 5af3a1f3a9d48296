# shellcheck shell=sh
# Requests each path on standard input from the API server. Prints `answer BYTES PATH` followed by the response, or
# `refused BYTES PATH` followed by the reason. A long list (`limit=500`) comes in pages. Runs after proxy.sh.
# `accept` is the preferred media type; without curl, responses are JSON.
: inputs "${accept-}"

# ask PATH: puts the answer into `page`, or says in `refusal` why there is none; `seconds` is how long that took.
ask() { client get --raw "$1" >page 2>refusal; }
seconds=1
if [ -S socket ]; then
	# fetch FORM PATH. For curl itself the answer would be laid out for people.
	fetch() {
		said=$(curl --silent --show-error --globoff --max-time 120 --user-agent rrecover --header "Accept: $1" \
			--unix-socket socket --output page --write-out '%{http_code} %{time_total}' "http://localhost$2" 2>refusal)
		seconds=${said#* }
		seconds=${seconds%%[!0-9]*}
		[ "${said%% *}" = 200 ]
	}
	ask() {
		# Why there is no answer is said in the same form.
		fetch "$accept" "$1" || fetch application/json "$1" && return
		[ -s refusal ] || sed -n 's/.*"message":"\(.*\)","reason".*/\1/p' page >refusal
		[ -s refusal ] || head -n 1 page >refusal
		return 1
	}
fi

# Where the next page begins. Lists of custom resources in JSON say it at their end, all others before what they hold. Kubernetes'
# binary form has it as text, perhaps with its length in front, which may be a letter.
continues() {
	if [ "$(head -c 3 page)" = k8s ]; then
		head -c 1000 page | LC_ALL=C tr -c 'A-Za-z0-9_-' '\n' | sed -n 's/^.\{0,1\}\(eyJ2Ijoi\)/\1/p' | head -n 1
		return
	fi
	{
		head -c 2000 page
		echo
		tail -c 2000 page
	} | LC_ALL=C sed -n \
		-e 's/^{"kind":"[^"]*","apiVersion":"[^"]*","metadata":{[^}]*"continue":"\([^"]*\)".*/\1/p' \
		-e 's/.*"metadata":{[^}]*"continue":"\([^"]*\)"[^}]*}}$/\1/p' | head -n 1
}

# pass WORD FILE: prints it for `path`.
pass() {
	printf '%s %s %s\n' "$1" "$(stat -c %s "$2")" "$path"
	cat "$2"
}
# Waits until the last page is printed: that goes on while the next one is asked for.
passing=
passed() {
	[ -z "$passing" ] || wait "$passing" || exit
	passing=
}

# For each page, etcd counts all that are left: of small objects, many come at once.
while IFS= read -r path; do
	next=$path limit=500
	while [ -n "$next" ]; do
		if ! ask "$next"; then
			passed
			pass refused refusal
			break
		fi
		token=$(continues)
		passed
		mv page last
		pass answer last &
		passing=$!
		if [ "$seconds" -lt 1 ] && [ "$limit" -lt 16000 ]; then
			limit=$((limit * 2))
		elif [ "$seconds" -gt 2 ] && [ "$limit" -gt 50 ]; then
			limit=$((limit / 2))
		fi
		next=${token:+${path%%limit=500*}limit=$limit${path#*limit=500}&continue=$token}
	done
done
passed
