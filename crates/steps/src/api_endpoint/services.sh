# shellcheck shell=sh
# Starts and stops the services of the endpoint. With `check` set to yes, nothing is changed.
# `directory` is where this run keeps files.
: inputs "${check-} ${directory-} ${given_up-} ${manifest_dir-} ${manifests-} ${units-}"

# held ADDRESS...: prints `ADDRESS/LENGTH dev INTERFACE` for each of these addresses that the host has.
held() { for address; do ip -o address show to "$address" 2>/dev/null | awk '{ print $4, "dev", $2 }'; done; }

# start_units VERB: enables `units`, runs `systemctl VERB` for each, and prints those that this changes.
start_units() {
	for path in "$directory"/endpoint/pods/*; do
		[ ! -f "$path" ] || { printf '%s\n' "${path##*/}" && mv -- "$path" "$manifest_dir/"; } || return
	done
	for name in $units; do
		systemctl is-active --quiet "$name" && systemctl is-enabled --quiet "$name" || printf '%s\n' "$name"
		[ "$check" = no ] || continue
		[ ! -f "/usr/lib/tmpfiles.d/$name.conf" ] || systemd-tmpfiles --create "$name.conf" || :
		systemctl reset-failed "$name" 2>/dev/null
		systemctl enable --quiet "$name" && timeout 120 systemctl "$1" "$name" && systemctl is-active --quiet "$name" && continue
		echo "$name does not start: $(journalctl -u "$name" -n 20 --no-pager -o cat | grep -aiE 'alert|emerg|error|cannot' | head -n 1)" >&2
		return 1
	done
}

# wait_until_moved ADDRESS...: notes the files `given_up` for take_back, and waits until the host has none of the addresses.
wait_until_moved() {
	printf '%s\n' "$given_up" >"$directory/endpoint/given-up"
	end=$(($(date +%s) + 60))
	while [ -n "$(held "$@")" ] && [ "$(date +%s)" -lt "$end" ]; do sleep 1; done
}

# Gives keepalived the files back from which this run has removed the API's instance.
take_back() {
	[ "$check" = no ] && [ -e "$directory/endpoint/given-up" ] || return 0
	while IFS= read -r path; do cat "$directory/endpoint/${path##*/}" >"$path" || return; done <"$directory/endpoint/given-up"
	rm "$directory/endpoint/given-up"
	pkill -HUP -o -x keepalived || :
}

# stop_units ADDRESS...: stops the pods of `manifests`, and `units`. A virtual address that is still there afterwards is
# removed: the host would go on answering for it.
# shellcheck disable=SC2086 # addresses and names without spaces
stop_units() {
	(umask 077 && mkdir -p "$directory/endpoint/pods") && printf '%s\n' $units >>"$directory/endpoint/stopped" || return
	for path in $manifests; do mv -- "$path" "$directory/endpoint/pods/" || return; done
	for name in $units; do timeout 120 systemctl disable --quiet --now "$name" || return; done
	end=$(($(date +%s) + 60))
	while [ -n "$manifests" ] && [ -n "$(held "$@")" ] && [ "$(date +%s)" -lt "$end" ]; do sleep 1; done
	held "$@" | while read -r address; do ip address del $address; done
}

# replace_and_reload PATH: overwrites a file of keepalived with standard input. A pod may mount the file itself, so it is
# not renamed.
replace_and_reload() {
	trap '' HUP PIPE
	kept=$directory/endpoint/${1##*/}
	(umask 077 && mkdir -p "${kept%/*}" && cat >"$kept.new") || return
	{ [ -e "$kept" ] || cp -p -- "$1" "$kept"; } && cat "$kept.new" >"$1" && rm "$kept.new" || return
	pkill -HUP -o -x keepalived || :
}
