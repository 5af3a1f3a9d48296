# shellcheck shell=sh
# Prints the peer listen URLs of this host's member and the host's IP addresses. Read-only. Requires on_host.sh.
printf 'listen %s\n' "$(setting ETCD_LISTEN_PEER_URLS)"
awk '$1 == "|--" { at = $2 } /\/32 host LOCAL/ { print "own " at }' /proc/net/fib_trie 2>/dev/null | sort -u
sed -n 's/^\([0-9a-f]\{32\}\) .*/own6 \1/p' /proc/net/if_inet6 2>/dev/null
exit 0
