# shellcheck shell=sh
# What fills etcd: for the directories with the most keys their number, their bytes and their name. Stands behind
# client.sh. Keys are read in pages: etcd holds the values of a whole answer in memory, too.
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

# Not by `client`: values are binary, and a shell's variable drops their zeros.
values() { timeout 15 etcdctl --dial-timeout=3s --command-timeout=5s get "$1/" --prefix --limit "$2"; }

keys | sed -n 's,/[^/]*$,,p' | sort | uniq -c | sort -rn | head -n 30 | while read -r count directory; do
	sample=50
	[ "$count" -gt "$sample" ] || sample=$count
	bytes=$({ values "$directory" "$sample" || { become_root && values "$directory" "$sample"; }; } | wc -c)
	echo "$count $((bytes * count / sample)) $directory"
done
