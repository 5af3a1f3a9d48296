# shellcheck shell=sh
# Prints `net/ipv4/ip_forward=1` for each setting that this host's own files apply at boot; the last value wins.
configured_sysctls() {
	awk '
		/^[ \t]*[a-z]/ && (at = index($0, "=")) {
			name = substr($0, 1, at - 1)
			value = substr($0, at + 1)
			gsub(/[ \t]/, "", name)
			if (name !~ /\//) gsub(/\./, "/", name)
			gsub(/^[ \t]+|[ \t\r]+$/, "", value)
			last[name] = value
		}
		END { for (name in last) print name "=" last[name] }' <<END
$(for file in /etc/sysctl.d/*.conf /etc/sysctl.conf; do cat "$file" 2>/dev/null && echo; done)
END
}
