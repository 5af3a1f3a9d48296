# shellcheck shell=sh
# Starts and stops the services of the endpoint. Requires endpoint.sh. With `check` set to yes, nothing is changed.
# `directory` is where this run keeps files.
: inputs "${api_port-} ${check-} ${directory-} ${given_up-} ${manifest_dir-} ${manifests-} ${of_pods-} ${permanent-} ${roles-} ${units-}"

# held ADDRESS...: prints `ADDRESS/LENGTH dev INTERFACE` for each of these addresses that the host has.
held() { for address; do ip -o address show to "$address" 2>/dev/null | awk '{ print $4, "dev", $2 }'; done; }

# startable NAME...: prints those of these units that the host has, and the endpoint's units that are enabled, or that this
# run has stopped. Any other may be disabled on purpose. keepalived counts only with the endpoint's address.
startable() {
	{ printf '%s\n' "$@" && endpoint_units 'active|enabled' | cut -d ' ' -f 2 && cat "$directory/endpoint/stopped"; } 2>/dev/null |
		sort -u | while read -r name; do
		if [ -z "$name" ] || [ "$(unit_values "$name" LoadState)" != loaded ]; then continue; fi
		[ "$name" = keepalived ] && [ -z "$(virtual_endpoints)" ] || printf '%s\n' "$name"
	done
}

# listens PORT; connects HOST:PORT
listens() { timeout 10 ss -ltn "sport = :$1" 2>/dev/null | grep -q LISTEN; }
connects() { timeout 5 openssl s_client -connect "$1" </dev/null 2>/dev/null | grep -q '^CONNECTED'; }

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

# has_other_uses NAME: succeeds if a load balancer has servers besides one list of API servers.
has_other_uses() {
	balancer_files "$1" | while IFS= read -r path; do
		upstreams "$path" '[0-9]+' | grep -v ":$api_port;*\$"
	done | grep -q .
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

# Stops the pods of `manifests` and the units whose role matches `roles`, keepalived first, and prints their names. A load
# balancer with other uses keeps running. A virtual address that is still there afterwards is removed, unless it is
# `permanent`: the host would go on answering for it.
# shellcheck disable=SC2046,SC2086 # addresses and names without spaces
stop_units() {
	found=$(endpoint_units 'active|enabled' | grep -E "^($roles) " | sort -r | while read -r _ name; do has_other_uses "$name" || echo "$name"; done)
	set -- $({ virtual_endpoints && for name in $of_pods; do addresses_of "$name"; done; } | grep -vxF -e "$permanent")
	for name in $manifests $found; do printf '%s\n' "${name##*/}"; done
	[ "$check" = no ] || return 0
	(umask 077 && mkdir -p "$directory/endpoint/pods") && printf '%s\n' $found >>"$directory/endpoint/stopped" || return
	for path in $manifests; do mv -- "$path" "$directory/endpoint/pods/" || return; done
	for name in $found; do timeout 120 systemctl disable --quiet --now "$name" || return; done
	end=$(($(date +%s) + 60))
	while [ -n "$manifests" ] && [ -n "$(held "$@")" ] && [ "$(date +%s)" -lt "$end" ]; do sleep 1; done
	held "$@" | while read -r address; do ip address del $address; done
}

# Succeeds if a firewall on this host drops incoming packets. The rules of Kubernetes and its network plugins are in
# chains of their own.
filters_input() {
	{ timeout 10 iptables -w -S INPUT; timeout 10 nft list chain inet filter input; timeout 10 firewall-cmd --state; } 2>/dev/null |
		grep -qE 'DROP|REJECT|drop|reject|^running'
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
