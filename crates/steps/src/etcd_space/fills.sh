# shellcheck shell=sh
# Prints the key count, estimated bytes and name of the 30 key prefixes with the most keys. Requires client.sh. Keys are
# read in pages, because etcd loads the values of a whole response into memory too.
keys() {
	from=''
	while :; do
		page=$(client get "$from" --from-key --keys-only --limit 2000 | sed '/^$/d')
		if [ -n "$from" ]; then page=$(printf '%s\n' "$page" | sed 1d); fi
		[ -n "$page" ] || break
		printf '%s\n' "$page"
		from=$(printf '%s\n' "$page" | tail -n 1)
	done
}

# Does not use `client`: values are binary, and shell variables drop NUL bytes.
values() { timeout 15 etcdctl --dial-timeout=3s --command-timeout=5s get "$1/" --prefix --limit "$2"; }

keys | sed -n 's,/[^/]*$,,p' | sort | uniq -c | sort -rn | head -n 30 | while read -r count directory; do
	sample=50
	[ "$count" -gt "$sample" ] || sample=$count
	bytes=$({ values "$directory" "$sample" || { become_root && values "$directory" "$sample"; }; } | wc -c)
	echo "$count $((bytes * count / sample)) $directory"
done
