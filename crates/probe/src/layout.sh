# shellcheck shell=sh
# Prints the facts from which a host's layout is derived, and writes nothing. Runs after script.sh.
# `files` has more files to print, a path or a pattern per line. Unless `is_service` is true, no unit or file is printed.
: inputs "${binaries-} ${env_file-} ${files-} ${is_service-} ${server_certs-} ${server_etcd_data-} ${unit-}"

# Prints a file in base64, unless the file is a binary.
print_file() {
	case $printed in *"<$1>"*) return ;; esac
	[ -f "$1" ] || return
	printed="$printed<$1>"
	section "file $1"
	stat -L -c '|%a %U %G' -- "$1"
	if [ -x "$1" ]; then
		case $(head -c 4 -- "$1" | tr -d '\0') in ?ELF) return ;; esac
	fi
	head -c 1048576 -- "$1" | base64 | lines
}
printed=

section machine
{ read -r id </etc/machine-id; } 2>/dev/null
# No packet is sent: these addresses are reserved for documentation, so they take the default route.
route=$(ip -o route get 192.0.2.1 2>/dev/null || ip -o route get 2001:db8::1 2>/dev/null)
printf '|%s\n' "$(uname -nm)" "${id:-}" "$route"

section binaries
for name in $binaries; do
	! command -v "$name" >/dev/null || { printf '|' && command -v "$name"; }
done

# Defined only for an etcd that is embedded in a server.
if command -v locate_server >/dev/null; then
	locate_server "$unit"
	section server
	[ -z "$server_etcd_data" ] || printf '|%s\n' "$server_etcd_data" "$server_certs/etcd"
fi

[ "$is_service" = true ] || { section end && exit; }

# etcd's unit may have any name. The etcd for events has a separate unit.
set -- "$unit"
if [ "$unit" = etcd ]; then
	# shellcheck disable=SC2013 # names of units have no spaces
	for path in /etc/systemd/system/*etcd*.service /usr/lib/systemd/system/*etcd*.service /lib/systemd/system/*etcd*.service \
		$(grep -lsE '^ExecStart=.*([/ ]etcd( |$)|etcd[^ /]*\.sh)' /etc/systemd/system/*.service); do
		case ${path##*/} in
		*[*@]* | etcd.service | etcd-events.service) ;;
		*) set -- "$@" "${path##*/}" ;;
		esac
	done
fi

section units
shown=$(timeout 2 systemctl show --property=Id,LoadState,MainPID,FragmentPath,DropInPaths,EnvironmentFiles,ExecStart \
	-- "$@" 2>/dev/null)
# Omits ExecStart, which may contain a password.
printf '%s\n' "$shown" | sed '/^ExecStart=/d; s/^/|/'

# Prints the files that are likely to be needed, to save a second round trip.
while IFS='=' read -r name value; do
	case $name in
	Id) value="/etc/systemd/system/$value.d/*.conf" ;;
	FragmentPath | DropInPaths) ;;
	EnvironmentFile*) value=${value% (*} ;;
	ExecStart) value=${value#*path=} value=${value%% *} ;;
	*) continue ;;
	esac
	for path in $value; do print_file "$path"; done
done <<END
$shown
END
print_file "$env_file"
IFS='
'
for path in $files; do print_file "$path"; done
section end
