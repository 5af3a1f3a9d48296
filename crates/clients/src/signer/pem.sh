# shellcheck shell=sh
# Reads and replaces the first certificate of a file, which may also hold a key or a chain.

# Prints the first certificate of standard input, and nothing else.
first_certificate() {
	sed -n '/-----BEGIN CERTIFICATE-----/,/-----END CERTIFICATE-----/{p; /-----END/q;}'
}

# with_certificate NEW FILE: prints FILE with the file NEW in place of its first certificate.
with_certificate() {
	awk -v new="$1" '
		/-----BEGIN CERTIFICATE-----/ && !done { while ((getline line <new) > 0) print line; old = done = 1 }
		!old { print }
		/-----END CERTIFICATE-----/ { old = 0 }
	' "$2"
}
