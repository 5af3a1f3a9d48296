# shellcheck shell=sh
# Takes a snapshot of this host's member, and prints how=live. Follows client.sh, listener.sh, place.sh and scratch.sh.
# If the member does not answer, it only copies the data and prints copy=DIRECTORY for save.sh, and restarted=yes if
# etcd was stopped for the copy and started again.
: inputs "${check-} ${data_dir-} ${directory-} ${file-} ${scratch-} ${seconds-} ${user-} ${wanted-}"
: outputs "${restart-}"

make_directory() {
	mkdir -p "$directory"
	chmod 0700 "${directory%/*}" "$directory"
}

# Succeeds if etcd answers. The port is checked first, because etcdctl waits for seconds on a closed one.
answers() {
	! nobody_listens && client endpoint status -w json >/dev/null 2>&1
}

# Prints why etcd does not answer. etcdctl 3.4 reports certificate errors only with --debug.
why_silent() {
	said=$(client --debug endpoint status 2>&1 >/dev/null | grep -v '^ETCDCTL_' || :)
	why=$(printf '%s\n' "$said" | sed -n 's/.*\(x509: [^"\\(]*[^"\\( ]\).*/\1/p' | head -n 1)
	printf '%s\n' "${why:-$(printf '%s\n' "$said" | grep -v '^{' | tail -n 1 | cut -c 1-300)}"
}

# end_tree PROCESS: kills a process and its descendants.
end_tree() {
	children=$(cat "/proc/$1/task/$1/children" 2>/dev/null) || :
	kill "$1" 2>/dev/null || :
	for child in $children; do end_tree "$child"; done
}

# Saves the running member. Fails within a minute if no data arrives; once it does, the transfer may take $seconds.
take_live() {
	[ "$check" = no ] || return 0
	[ -n "$has_answered" ] || answers || case $? in
	126 | 127)
		refuse "etcdctl does not run on this host: $(why_silent)" \
			"install the etcdctl of this member's version, then run again"
		;;
	*)
		refuse "etcd does not answer with the certificates on this host: $(why_silent)" \
			"fix the certificates, then run again; \`rrecover diagnose\` shows which member is at fault"
		;;
	esac
	make_directory
	rm -f "$file.new" "$file.new.part"
	client_for "$seconds" snapshot save "$file.new" >&2 &
	saving=$!
	silence=$((seconds / 2))
	[ "$silence" -le 30 ] || silence=30
	end=$(($(date +%s) + silence))
	until [ -s "$file.new.part" ] || [ -s "$file.new" ] || ! kill -0 "$saving" 2>/dev/null; do
		[ "$(date +%s)" -lt "$end" ] || {
			end_tree "$saving"
			refuse "etcd answers, but sent no snapshot data within $silence s" \
				"check etcd's log and disk, then run again"
		}
		pause 0.1
	done
	wait "$saving"
	keep_snapshot live
}

take_stopped() {
	[ -s "$data_dir/member/snap/db" ] || fail "$data_dir/member/snap/db is missing or empty"
	if etcd_uses_data && answers; then
		refuse "etcd (process $user) runs and answers" "use \`source: live\`, or stop etcd first"
	fi
	if unit_uses_data; then
		echo restarted=yes
		restart=yes
	fi
	[ "$check" = no ] || return 0
	make_directory
	needs_space
	trap clean_up EXIT
	trap 'exit 1' HUP INT TERM
	stop_for_copy
	copy_data
	start_again
	trap - EXIT
	printf 'copy=%s\n' "$scratch"
}

restart=no has_answered=''
case $wanted in
auto) if answers; then wanted=live has_answered=yes; else wanted=stopped; fi ;;
esac
"take_$wanted"
[ "$check" = no ] || echo "how=$wanted"
