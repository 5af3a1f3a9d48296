# shellcheck shell=sh
# Compares this host with the reference node's list of files, users and sysctls, read from standard input. The module
# defines the functions sha256 and configured_sysctls. A file that is marked `missing` on the joining
# host is not hashed.

tab='	'
configured=$(configured_sysctls)
libraries=$(ldconfig -p 2>/dev/null)
getconf GNU_LIBC_VERSION 2>/dev/null | tr ' ' '\t'

while IFS=$tab read -r word value more; do
	case $word in
	program | file | own | adapted)
		[ -f "$value" ] || continue
		# Where /usr is an image of the operating system, as on Flatcar, the host keeps its own files.
		case $value in /usr/*) [ -w "${value%/*}" ] || printf 'read-only\t%s\n' "$value" ;; esac
		digest=-
		[ "$more" = missing ] || digest=$(sha256 <"$value")
		# shellcheck disable=SC2046 # fields
		set -- $(stat -L -c '%h %d:%i %a %U %G' -- "$value")
		[ "$word" != program ] || [ "$1" = 1 ] || printf 'inode\t%s\t%s\n' "$2" "$value"
		printf 'file\t%s\t%s\n' "$3 $4 $5 ${digest%% *}" "$value"
		;;
	library)
		case $libraries in *"$tab${value##*/} ("*) continue ;; esac
		[ -e "$value" ] || printf 'no library\t%s\n' "$value"
		# A path that starts with the binary's directory, as bin/../lib does, is found wherever that binary is.
		# Its directory is then created.
		place=${value%/*}
		case $value in "${more%/*}"/*) until [ -e "$place/" ] || [ "$place" = "${place%/*}" ]; do place=${place%/*}; done ;; esac
		[ -d "$place/" ] && [ -w "$place/" ] || printf 'no place\t%s\n' "$value"
		;;
	deleted) [ ! -e "$value" ] || printf 'surplus\t%s\n' "$value" ;;
	directory) [ -d "$value" ] || printf 'no directory\t%s\n' "$value" ;;
	host) timeout 2 getent hosts "$value" >/dev/null || printf 'no host\t%s %s\n' "$more" "$value" ;;
	link) [ "$(readlink "$value")" = "$more" ] || [ -e "$value" ] || printf 'no link\t%s\n' "$value" ;;
	group) [ -z "$value" ] || getent group "$value" >/dev/null || printf 'no group\t%s\n' "$value" ;;
	user) id -u "$value" >/dev/null 2>&1 || printf 'no user\t%s\t%s\n' "$value" "$more" ;;
	other) [ -e "$value" ] || printf 'left out\t%s\n' "$value" ;;
	# A sysctl that is persistent on the other node must be persistent here too.
	configured)
		case $value in net/bridge/*) ;; *) [ -e "/proc/sys/${value%%=*}" ] || continue ;; esac
		printf '%s\n' "$configured" | grep -qxF -e "$value" || printf 'other\t%s\n' "$value"
		;;
	tool) command -v "$value" >/dev/null 2>&1 || printf 'no tool\t%s\n' "$value" ;;
	module)
		[ -d "/sys/module/$value" ] || printf 'no module\t%s\n' "$value"
		;;
	sysctl)
		[ "$(cat "/proc/sys/${value%%=*}" 2>/dev/null)" = "${value#*=}" ] || printf 'other\t%s\n' "$value"
		;;
	swap) [ "$(wc -l </proc/swaps)" -eq 1 ] || printf 'swap\ton\n' ;;
	esac
done
