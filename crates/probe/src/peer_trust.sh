#!/bin/sh
# Requests the version from members' peer ports in parallel, with curl or openssl on this host. Writes nothing.
# Parameters: CA CERTIFICATE KEY SECONDS, then the URLs.
#
# For each URL, prints "== URL" and then the tool's output with "|" before each line. Ends with "== end".
ca=$1 certificate=$2 key=$3 seconds=$4
shift 4

version() {
	if command -v curl >/dev/null 2>&1; then
		# etcd's peer port supports no newer HTTP version.
		curl -sS -m "$seconds" --http1.0 --no-alpn --noproxy '*' \
			--cacert "$ca" --cert "$certificate" --key "$key" "${1%/}/version"
	elif command -v openssl >/dev/null 2>&1; then
		address=${1#https://}
		printf 'GET /version HTTP/1.0\r\n\r\n' |
			timeout "$seconds" openssl s_client -quiet -verify_return_error \
				-connect "${address%/}" -partial_chain -CAfile "$ca" -cert "$certificate" -key "$key"
	else
		echo 'neither curl nor openssl is on this host'
	fi
}

answer() {
	printf '== %s\n' "$1"
	{
		version "$1" 2>&1
		echo
	} | sed 's/^/|/'
}

# Runs the requests in parallel: each writes into a pipe that is read once the later ones have finished.
all() {
	if [ $# -gt 1 ]; then
		answer "$1" | {
			shift
			all "$@"
			cat
		}
	elif [ $# -eq 1 ]; then
		answer "$1"
	fi
}
all "$@"
echo '== end'
