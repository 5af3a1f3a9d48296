# shellcheck shell=sh
# Prints the host's packages with their versions, or nothing if it has no package manager.
if command -v dpkg-query >/dev/null 2>&1; then
	# shellcheck disable=SC2016 # dpkg-query fills them in
	dpkg-query -W -f '${Package}=${Version}\n'
elif command -v rpm >/dev/null 2>&1; then
	rpm -qa
fi
