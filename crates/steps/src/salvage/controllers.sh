# shellcheck shell=sh
# Stops and starts this host's controller manager. `unit` is that of a server, whose distribution's script comes before;
# otherwise the controller manager is the static pod with this `manifest`. Follows container.sh.
: inputs "${hold_setting-} ${kubelet_unit-} ${manifest-} ${manifest_dir-} ${unit-}"

umask 077
held=/var/lib/rrecover/held

# move FROM TO: a complete copy always exists, and the kubelet ignores a name that starts with a dot.
move() {
	cp -p -- "$1" "${2%/*}/.rrecover-new" && mv -- "${2%/*}/.rrecover-new" "$2" || exit
	relabel "$2"
	sync_disks "$2"
	rm -- "$1"
}

hold() {
	if [ -n "$unit" ]; then
		file=$(hold_file)
		mkdir -p "${file%/*}" && printf '%s\n' "$hold_setting" >"$file" || exit
		relabel "$file"
		sync_disks "$file"
		# A server reads its configuration only when it starts, and may be waiting for etcd.
		systemctl try-restart --no-block "$unit"
		return
	fi
	mkdir -p "$held"
	[ ! -f "$manifest" ] || move "$manifest" "$held/${manifest##*/}"
	# Without an API server, the kubelet stops no pod. Once restarted, it does not know this one.
	! systemctl is-active --quiet "$kubelet_unit" || systemctl restart "$kubelet_unit" || exit
	end=$(($(date +%s) + 60))
	while old=$(mains) && [ -n "$old" ]; do
		[ "$(date +%s)" -lt "$end" ] || fail 'the controller manager does not stop'
		signal KILL "$old"
		pause 0.2
	done
}

release() {
	if [ -n "$unit" ]; then
		rm -f "$(hold_file)"
		! systemctl is-active --quiet "$unit" || systemctl restart "$unit"
		return
	fi
	for kept in "$held"/*; do
		[ -f "$kept" ] || continue
		if [ -e "$manifest_dir/${kept##*/}" ]; then rm "$kept"; else move "$kept" "$manifest_dir/${kept##*/}"; fi
		[ "$1" = now ] || wait_for_new '' || fail "the kubelet did not start the controller manager$(last_log_line)"
	done
}
