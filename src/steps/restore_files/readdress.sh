# shellcheck shell=sh
# Hosts have other addresses than the ones that files name. In the tree that it is called in, `readdress` writes the
# new ones into texts, and has certificates that name old ones issued anew by the authority that lies beside them.
# Set before:
#   addresses  lines `OLD NEW`
#   own        `yes` where the tree is what this host has: its certificates keep an old address as long as it does
: inputs "${addresses-} ${own-} ${work-}"

# Whole addresses only: 10.0.0.1 is not in 10.0.0.10.
replace_addresses() {
	addresses=$addresses awk '
		function replaced(rest, old, new,    word, done, at, inside) {
			word = old ~ /:/ ? "[0-9A-Fa-f:]" : "[0-9.]"
			while (at = index(rest, old)) {
				done = done substr(rest, 1, at - 1)
				rest = substr(rest, at + length(old))
				inside = substr(done, length(done)) ~ word || substr(rest, 1, 1) ~ word
				done = done (inside ? old : new)
			}
			return done rest
		}
		BEGIN { count = split(ENVIRON["addresses"], moves, "\n") }
		{
			line = $0
			for (i = 1; i <= count; i++) if (split(moves[i], move, " ")) line = replaced(line, move[1], move[2])
			print line
		}
	' <"$1"
}

# The names in a certificate, one a line, as openssl reads them in a configuration.
names() {
	openssl x509 -in "$1" -noout -text 2>/dev/null |
		sed -n '/Subject Alternative Name/{n;s/IP Address:/IP:/g;s/[[:space:]]//g;p;}' | tr , '\n'
}

# The names that it is to have.
new_names() {
	names "$1" | moves=$moves awk '
		BEGIN {
			count = split(ENVIRON["moves"], lines, "\n")
			for (i = 1; i <= count; i++) if (split(lines[i], move, " ")) to[move[1]] = move[2] " " move[3]
		}
		{
			count = split(($0 in to) ? to[$0] : $0, now, " ")
			for (i = 1; i <= count; i++) if (!seen[now[i]]++) print now[i]
		}
	'
}

# An address as openssl prints it: fd00::1 is FD00:0:0:0:0:0:0:1.
printed() {
	printf '%s\n' "$1" | awk '
		!/:/ { print; next }
		{
			split(toupper($0), half, "::")
			left = split(half[1], first, ":")
			right = split(half[2], last, ":")
			for (i = 1; i <= 8; i++) {
				group = i <= left ? first[i] : i > 8 - right ? last[i - 8 + right] : ""
				sub(/^0+/, "", group)
				printf "%s%s", group == "" ? "0" : group, i < 8 ? ":" : "\n"
			}
		}
	'
}

# authority CERTIFICATE: the certificate and the key of who signed it
authority() {
	near=${1%/*}
	for found in "$near/ca.pem:$near/ca-key.pem" "$near/ca.crt:$near/ca.key" \
		"$near/../ca.crt:$near/../ca.key" "$near/etcd/ca.crt:$near/etcd/ca.key"; do
		if [ ! -s "${found%:*}" ] || [ ! -s "${found#*:}" ]; then continue; fi
		openssl verify -partial_chain -no_check_time -CAfile "${found%:*}" "$1" >/dev/null 2>&1 || continue
		printf '%s\n' "$found"
		return
	done
	if [ -n "$own" ]; then
		echo "${1#.} names an old address, and the key of its authority is not on this host" >&2
		echo "put that key beside the authority's certificate, then run again" >&2
	else
		echo "${1#.} names an old address, and the key of its authority is not in the backup" >&2
		echo "restore on a host with the old address" >&2
	fi
	exit 3
}

issue_anew() {
	key=${1%.*}.key
	[ -s "$key" ] || key=${1%.pem}-key.pem
	signer=$(authority "$1")
	cat >"$work/extensions" <<-END
		basicConstraints = CA:FALSE
		keyUsage = critical, digitalSignature, keyEncipherment
		extendedKeyUsage = serverAuth, clientAuth
		authorityKeyIdentifier = keyid
		subjectAltName = $(new_names "$1" | paste -s -d , -)
	END
	openssl x509 -x509toreq -in "$1" -signkey "$key" -out "$work/request.pem" 2>/dev/null
	openssl x509 -req -sha256 -in "$work/request.pem" -days "$(days_left "$1")" \
		-CA "${signer%:*}" -CAkey "${signer#*:}" -set_serial "0x$(openssl rand -hex 16)" \
		-extfile "$work/extensions" -out "$work/certificate.pem" 2>/dev/null
	# Owner and mode stay.
	cat "$work/certificate.pem" >"$1"
}

# As long as the old one was good; a year where that cannot be told.
days_left() {
	end=$(date -d "$(openssl x509 -in "$1" -noout -enddate | sed 's/^notAfter=//')" +%s 2>/dev/null || echo 0)
	days=$(((end - $(date +%s)) / 86400))
	if [ "$days" -gt 0 ]; then echo "$days"; else echo 365; fi
}

readdress() {
	command -v openssl >/dev/null 2>&1 || {
		echo "certificates that name an old address have to be issued anew, and there is no openssl here" >&2
		echo "install openssl on the host, then run again" >&2
		exit 3
	}
	# The kubelet asks for new ones.
	rm -f ./var/lib/kubelet/pki/kubelet-server-* ./var/lib/kubelet/pki/kubelet.crt ./var/lib/kubelet/pki/kubelet.key
	find . -type f -exec grep -lF -e "$(printf '%s\n' "$addresses" | cut -d ' ' -f 1)" {} + | while IFS= read -r text; do
		replace_addresses "$text" >"$work/text"
		cat "$work/text" >"$text"
	done
	moves=$(printf '%s\n' "$addresses" | while read -r old new; do
		printf 'IP:%s IP:%s' "$(printed "$old")" "$(printed "$new")"
		[ -z "$own" ] || [ -z "$(ip -o address show to "$old")" ] || printf ' IP:%s' "$(printed "$old")"
		echo
	done)
	find . -type f \( -name '*.crt' -o -name '*.pem' \) ! -name '*-key.pem' | while IFS= read -r one; do
		[ "$(names "$one" | sort -u)" != "$(new_names "$one" | sort -u)" ] || continue
		# Clients of etcd have these, on hosts without its authority: nobody compares a client's address.
		case $own$one in yes*/node-*.pem) [ -s "${one%/*}/ca-key.pem" ] || continue ;; esac
		issue_anew "$one"
	done
}
