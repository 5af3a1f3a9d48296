# shellcheck shell=sh
# Prints the machine number in a file's ELF header, or nothing if the file is not an ELF binary.
architecture() {
	od -An -v -tx1 -N20 "$1" 2>/dev/null | tr -d ' \n' | sed -n 's/^7f454c46.*\(....\)$/\1/p'
}

# Refuses the binary $1, whose machine number is $2, if this host cannot run it.
need_own_architecture() {
	[ -n "$2" ] && [ "$2" != "$(architecture /bin/sh)" ] || return 0
	refuse "$1 was not installed: the binary is built for another architecture than $(uname -m)" \
		"use a host with the same architecture as the binary's source host"
}
