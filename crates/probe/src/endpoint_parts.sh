# shellcheck shell=sh
# Defines `endpoint_parts`, which lists what another host needs to take part in the API endpoint as this one does.
# Requires endpoint.sh. Prints the keywords of node_parts.sh, and also:
#
#   holder, balancer  a unit that holds the virtual address, or forwards to the API servers
#   adapted           a file that may name this host's addresses and interfaces
#   optional          a listed path that is copied only to a host that lacks it, because it may belong to the system
#   directory         a directory that has to exist
#   host              a name in the configuration, and its address in /etc/hosts
#   serves            a virtual address or the API servers' port: a file that names one is set up for the endpoint
#
# `proxy` is `yes` if the list is for a worker, which needs only a load balancer that its kubelet reaches locally.
: inputs "${api_endpoint-} ${api_port-} ${config_dir-} ${kube_cert_dir-} ${pod_mounts-} ${proxy-} ${kubeadm_files-}"

say() { printf '%s\t%s\n' "$1" "$2"; }
is_text() { [ ! -s "$1" ] || grep -Iq . "$1"; }

# Prints the files that these name in turn, such as a check script and the commands that it calls.
referenced() {
	text=$(while IFS= read -r path; do ! is_text "$path" || { cat -- "$path" && echo; }; done 2>/dev/null)
	printf '%s\n' "$text" | named_paths
	printf '%s\n' "$text" | sed -n 's|^[^#]* crt \(/[^ ]*\).*|\1|p' | while IFS= read -r path; do find -L "$path" -type f 2>/dev/null; done
	printf '%s\n' "$text" | grep -v '^[[:space:]]*#' | grep -owE 'curl|killall|nc|pgrep|pidof|socat|wget' | sort -u |
		while read -r name; do command -v "$name"; done
}

# Prints the regular files on standard input, except those of the kernel, of Kubernetes, or of this one machine.
transferable() {
	sort -u | while IFS= read -r path; do
		case $path in
		/proc/* | /sys/* | /dev/* | /run/* | /var/run/* | /var/log/* | /tmp/* | *.log | *.pid) ;;
		"${config_dir-}"/*.conf | "${kube_cert_dir:-/dev}"/* | "$kubeadm_files"/*) ;;
		*) [ ! -f "$path" ] || printf '%s\n' "$path" ;;
		esac
	done
}

# part PATH: prints a file with the keyword for its kind.
part() {
	case $1 in
	/usr/local/*) ;;
	/bin/* | /sbin/* | /lib/* | /usr/*) if is_text "$1"; then say file "$1"; else say program "$1"; fi && return ;;
	esac
	if is_text "$1"; then say adapted "$1"; elif [ -x "$1" ]; then say program "$1"; else say file "$1"; fi
}

# Prints the entries of /etc/hosts that the files on standard input use as `NAME:PORT`.
named_hosts() {
	while IFS= read -r path; do grep -IsoE '[A-Za-z][A-Za-z0-9._-]*:[0-9]' "$path"; done | awk '
		FILENAME != "/etc/hosts" { sub(/:.*/, ""); used[$0]; next }
		{ sub(/#.*/, "") }
		$1 !~ /^(127[.]|::1$)/ { for (at = 2; at <= NF; at++) if ($at in used) print "host\t" $at "\t" $1 }' - /etc/hosts
}

# service_parts UNIT
service_parts() {
	inputs=$({ unit_inputs "$1" && echo "/usr/lib/tmpfiles.d/$1.conf"; } | transferable)
	named=$(printf '%s\n' "$inputs" | referenced | transferable)
	main=$(unit_values "$1" MainPID)
	more=$({
		printf '%s\n' "$named"
		printf '%s\n' "$named" | grep -vE '^/(usr/)?(s?bin|lib|share)/' | referenced
		sed -n 's|.* \(/.*/modules/.*\.so\)$|\1|p' "/proc/$main/maps" 2>/dev/null
	} | transferable | grep -vxF -e "$inputs")
	# A host that has the service keeps its own version of it, and gets only the configuration.
	printf '%s\n' "$inputs" | while IFS= read -r path; do
		case $path in '') continue ;; /usr/local/*) ;; /bin/* | /sbin/* | /lib/* | /usr/*) say optional "$path" ;; esac
		part "$path"
	done
	printf '%s\n' "$inputs" | named_hosts
	[ "$1" != nginx ] || [ -e /etc/nginx/sites-enabled/default ] || say deleted /etc/nginx/sites-enabled/default
	printf '%s\n' "$more" | while IFS= read -r path; do [ -z "$path" ] || { part "$path" && say optional "$path"; }; done
	for path in "/var/lib/$1" "/var/log/$1"; do [ ! -d "$path" ] || say directory "$path"; done
	{
		unit_values "$1" User
		printf '%s\n' "$inputs" | while IFS= read -r path; do
			! is_text "$path" || awk '$1 == "user" || $1 == "script_user" { sub(/;.*/, "", $2); print $2 }' "$path"
		done 2>/dev/null
	} | sort -u | while read -r user; do
		group=$(id -gn -- "$user" 2>/dev/null) && say group "$group" && say user "$user	$group"
	done
}

endpoint_parts() {
	# A load balancer in a static pod does not start without them either.
	printf '%s\n' "$pod_mounts" | cut -f 3 | grep -E 'haproxy|nginx' | named_hosts
	endpoint_units 'active|enabled' | while read -r role name; do
		case ${proxy-}:$role:${api_endpoint#*://} in
		yes:balancer:localhost:* | yes:balancer:127.* | yes:balancer:\[::1\]*) ;;
		yes:*) continue ;;
		esac
		say "$role" "$name"
		for word in "$api_port" $(virtual_endpoints); do say serves "$word"; done
		service_parts "$name"
		# With this, a load balancer listens on a virtual address that another host holds.
		for path in net/ipv4/ip_nonlocal_bind net/ipv6/ip_nonlocal_bind; do
			! grep -qsx 1 "/proc/sys/$path" || say sysctl "$path=1"
		done
	done
}
