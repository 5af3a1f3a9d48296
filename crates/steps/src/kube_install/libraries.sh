# shellcheck shell=sh
# Reads paths of binaries from standard input. Prints `BINARY<TAB>LIBRARY` for each shared library, or version
# of one, that is missing.
LC_ALL=C
export LC_ALL
command -v ldd >/dev/null 2>&1 || exit 0
while IFS= read -r program; do
	ldd "$program" 2>&1 | sed -n -e "s,^[[:space:]]*\([^ ]*\) => not found.*,$program	\1,p" \
		-e "s,.*: version .\([^ ]*\). not found.*,$program	\1,p"
done
