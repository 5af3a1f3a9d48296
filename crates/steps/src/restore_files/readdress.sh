# shellcheck shell=sh
# Replaces old addresses in the text files that unpack.sh unpacked, and keeps the directory. Prints `work DIRECTORY`,
# `has ADDRESS` for each old address that this host still has, then each certificate after a line `file PATH`. Requires
# unpack.sh and pem.sh. `addresses` has lines `OLD NEW`.
: inputs "${addresses-} ${work-} ${kubeadm_files-}"

# Replaces whole addresses only: 10.0.0.1 does not match in 10.0.0.10.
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

# Delete the kubelet's serving certificates; it obtains new ones.
rm -f ".$kubeadm_files"/pki/kubelet-server-* ".$kubeadm_files"/pki/kubelet.crt ".$kubeadm_files"/pki/kubelet.key
old=$(printf '%s\n' "$addresses" | cut -d ' ' -f 1)
find . -type f -exec grep -lF -e "$old" {} + | while IFS= read -r text; do
	replace_addresses "$text" >"$work/text"
	cat "$work/text" >"$text"
done
printf 'work %s\n' "$work"
for address in $old; do
	[ -z "$(ip -o address show to "$address" 2>/dev/null)" ] || printf 'has %s\n' "$address"
done
find . -type f \( -name '*.crt' -o -name '*.pem' \) ! -name '*-key.pem' | while IFS= read -r one; do
	printf 'file %s\n' "${one#.}"
	first_certificate <"$one"
done
trap - EXIT
