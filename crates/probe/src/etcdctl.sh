#!/bin/sh
# Queries etcd members in parallel with the tools on this host, and writes nothing.
# Parameters: BIN_DIR CA CERTIFICATE KEY SECONDS, then for each request: NUMBER KIND URL.
#
# For each request, prints "== NUMBER KIND", then standard output with "|" before each line, then standard error with
# "|!" before each line. Ends with "== end".
prepend_path "$1"
ca=$2 certificate=$3 key=$4 seconds=$5
shift 5
export ETCDCTL_API=3

ctl() {
	endpoint=$1
	shift
	if [ -n "$ca" ]; then
		set -- --cacert "$ca" --cert "$certificate" --key "$key" "$@"
	fi
	etcdctl --endpoints "$endpoint" --dial-timeout="${seconds}s" \
		--command-timeout="${seconds}s" "$@" -w json
}

# Prints the member's local member list. etcdctl 3.5 needs quorum for this and blocks without it, whereas the HTTP
# gateway answers from the member's memory.
members() {
	with_curl "$1" 2>/dev/null | json || with_openssl "$1" 2>/dev/null | json ||
		ctl "$1" member list
}

# Copies JSON input to standard output, and fails if the input has no JSON.
json() { grep '^{'; }

gateway=/v3/cluster/member/list

with_curl() {
	url=$1
	shift
	if [ -n "$ca" ]; then
		set -- --cacert "$ca" --cert "$certificate" --key "$key"
	fi
	curl -sS -m "$seconds" --noproxy '*' "$@" -X POST -d '{}' "$url$gateway"
}

with_openssl() {
	[ -n "$ca" ] || return 1
	address=${1#https://}
	printf 'POST %s HTTP/1.0\r\nHost: %s\r\nContent-Length: 2\r\n\r\n{}' "$gateway" "$address" |
		timeout "$seconds" openssl s_client -quiet -verify_return_error -connect "$address" \
			-partial_chain -CAfile "$ca" -cert "$certificate" -key "$key"
}

answer() {
	printf '== %s %s\n' "$1" "$2"
	{
		errors=$(
			case $2 in
			status) ctl "$3" endpoint status ;;
			members) members "$3" ;;
			hash=*) ctl "$3" endpoint hashkv "--rev=${2#hash=}" ;;
			read) ctl "$3" get rrecover-probe ;;
			esac 2>&1 >&3 3>&-
		)
		# Answers from the gateway end without a newline.
		echo
		printf '%s\n' "$errors" | sed 's/^/!/'
	} 3>&1 | sed 's/^/|/'
}

# Runs all requests in parallel and prints the responses in sequence, without temporary files: each request writes into
# a pipe that is read once the later ones have finished.
all() {
	if [ $# -gt 3 ]; then
		answer "$1" "$2" "$3" | {
			shift 3
			all "$@"
			cat
		}
	elif [ $# -eq 3 ]; then
		answer "$1" "$2" "$3"
	fi
}
all "$@"
echo '== end'
