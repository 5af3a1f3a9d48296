# shellcheck shell=sh
# Prints facts about a host, its systemd units and the files that they read, and writes nothing. Requires script.sh.
: inputs "${newline-}"
: outputs "${restarts-}"

# Prints each absolute path in the input. Nothing else of the input is printed, because it may contain secrets.
paths() { grep -aoE '(^|[=:, "'\''])/[A-Za-z0-9_][A-Za-z0-9_./+@-]*' | sed 's|^[^/]*||'; }
# uses WORD PATH...: prints files of a service, and adds them to those that are inspected.
uses() {
	word=$1
	shift
	for path; do printf '|%s %s\n' "$word" "$path"; done
	inspected="$inspected $*" of_units="$of_units$* "
}
inspected='' of_units=' ' binaries=' '

# host_facts UPTIME: UPTIME is in seconds.
host_facts() {
	section host
	printf '|name %s\n|now %s\n|up %s\n' "$(uname -n)" "$(date +%s)" "$1"
	for path in /etc/machine-id /etc/ssh/ssh_host_ed25519_key.pub; do
		! read -r line 2>/dev/null <"$path" || printf '|machine %s\n' "$line"
	done
	! { read -r _ && read -r _; } 2>/dev/null </proc/swaps || echo '|swap on'
	ip -o address 2>/dev/null | awk '{ sub(/\/.*/, "", $4); print "|address " $4 }'
	# The mount points of /etc/fstab and of enabled mount units, each with its file, that the kernel does not list.
	grep -sH '' /proc/self/mounts /etc/fstab /etc/systemd/system/*.wants/*.mount /etc/systemd/system/*.requires/*.mount | awk '
		{ file = substr($0, 1, index($0, ":") - 1); $0 = substr($0, length(file) + 2); point = "" }
		file ~ /^.proc/ { mounted[$2]; next }
		file == "/etc/fstab" && $1 !~ /^#/ && $4 !~ /noauto/ { point = $2 }
		sub(/^Where *= */, "") { point = $1 }
		{ sub(/\/+$/, "", point) }
		point ~ /^\// && !(point in mounted) { print point, file }' | while read -r point source; do
		grep -qF " $(readlink -f "$point") " /proc/self/mounts || printf '|unmounted %s %s\n' "$point" "$source"
	done
	tail -q -n 2000 /var/log/dpkg.log /var/log/dnf.rpm.log 2>/dev/null |
		grep -aE ' (upgrade|Upgrade:) (kube|containerd|cri-|runc|docker|etcd)' | tail -n 3 | sed 's/^/|package /'
}

# Sets a variable for each of the lines in `properties`. `needed` and `optional` are the environment files.
read_properties() {
	active_state='' main_pid='' restarts='' unit_file_state='' binary='' fragments='' needed='' optional=''
	rest=$properties$newline
	while [ -n "$rest" ]; do
		line=${rest%%"$newline"*} rest=${rest#*"$newline"}
		value=${line#*=}
		case $line in
		ActiveState=*) active_state=$value ;;
		MainPID=*) main_pid=$value ;;
		NRestarts=*) restarts=$value ;;
		UnitFileState=*) unit_file_state=$value ;;
		FragmentPath=/*) fragments="$value $fragments" ;;
		DropInPaths=/*) fragments="$fragments $value" ;;
		EnvironmentFiles=/*'=no)') needed="$needed ${value%% *}" ;;
		EnvironmentFiles=/*) optional="$optional ${value%% *}" ;;
		'ExecStart={ path=/'*) value=${value#*path=} && binary=${binary:-${value%% *}} ;;
		esac
	done
}

# unit_files UNIT: prints whether the unit is enabled, and its files. Sets the variables of `read_properties`.
# shellcheck disable=SC2086 # lists of paths without spaces
unit_files() {
	properties=$(timeout 2 systemctl show "$1" 2>/dev/null \
		-p ActiveState,MainPID,UnitFileState,NRestarts,FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStart)
	read_properties
	# The start time is the 22nd field, in 1/100 s since boot.
	awk '$1 == "btime" { boot = $2 } FNR != NR { sub(/.*\) /, ""); printf "|started %.0f\n", boot + int($20 / 100) }' \
		/proc/stat "/proc/${main_pid:-0}/stat" 2>/dev/null
	# A unit file in /etc overrides `systemctl mask --runtime`, but the operator's intent is the same.
	[ ! -c "/run/systemd/system/$1.service" ] || [ "$active_state" != inactive ] || echo '|enabled masked-runtime'
	printf '|enabled %s\n' "$unit_file_state"
	binaries="$binaries$binary "
	[ -z "$binary" ] || uses needs "$binary" $needed
	uses reads $fragments $needed $optional
	for path in /etc/systemd/system/"$1".service.d/*.conf /run/systemd/system/"$1".service.d/*.conf; do
		case $properties in *"$path"*) ;; *) [ ! -s "$path" ] || printf '|unloaded %s\n' "$path" ;; esac
	done
}

# listeners: prints `ADDRESS:PORT UNIT PROCESS` for each listening TCP port. UNIT is `-` for a process that is in no service.
listeners() {
	section listeners
	timeout 2 systemctl list-sockets --no-legend 2>/dev/null | sed -n 's/^\([^ /@]*:[0-9][0-9]*\)  *\([^ ]*\.socket\).*/|\1 \2 systemd/p'
	timeout 2 ss -ltnp 2>/dev/null | sed -n 's/^[^ ]*  *[0-9]*  *[0-9]*  *\([^ ]*:[0-9]*\) .*users:(("\([^"]*\)",pid=\([0-9]*\).*/\1 \3 \2/p' |
		sort -u | head -n 100 | while read -r socket pid process; do
		owner=
		while read -r group; do
			case ${group##*/system.slice/} in */*) ;; *.service) owner=${owner:-${group##*/}} ;; esac
		done 2>/dev/null <"/proc/$pid/cgroup"
		printf '|%s %s %s\n' "$socket" "${owner:--}" "$process"
	done
}

# lacking STATE PATTERN PATH...: prints `STATE PATH` for each file in which no line matches.
lacking() {
	word=$1 pattern=$2
	shift 2
	[ $# -eq 0 ] || grep -aLsE -e "$pattern" "$@" | sed "s/^/|$word /"
}

# describe_files PATH...: prints the permissions and digest of each file below 128 KiB. Also prints the text of a unit's
# configuration, and the public parts of certificates and kubeconfigs.
# shellcheck disable=SC2046,SC2086 # lists of paths without spaces
describe_files() {
	section described
	[ $# -eq 0 ] || set -- $(find -H "$@" -prune -type f -size -256 2>/dev/null | sort -u)
	[ $# -gt 0 ] || return 0
	stat -L -c '|file %Y %a %U %G %n' "$@" 2>/dev/null
	sha256sum "$@" 2>/dev/null | sed 's/^/|sha256 /'
	whole='' public=''
	for path; do
		case " $pem $halves $kubeconfigs $executables /:$of_units" in
		*" $path "*/:*) public="$public $path" ;;
		*" $path "*) whole="$whole $path" ;;
		esac
	done
	awk 'FNR == 1 { print "== text " FILENAME; block = 0; key = 0 }
		/^-----BEGIN / { block = /CERTIFICATE|PUBLIC KEY/; key = !block }
		{ sub(/\r$/, "\\r|") }
		block || (whole && !key) || /^ *(clusters|server|client-certificate-data):/ { print "|" $0 }
		/^-----END / { block = 0 }' $public whole=1 $whole /dev/null 2>/dev/null
}

# inspect_files [KUBECONFIG CONFIGURATION]: prints `STATE PATH` for each damaged file, and `changed SECONDS PATH` for
# each that exists. The arguments are the kubelet's files. The content of a key never leaves the host.
# shellcheck disable=SC2046,SC2086 # lists of paths without spaces
inspect_files() {
	section files
	set -f
	pem='' kubeconfigs='' objects='' assignments='' executables='' present='' halves='' mappings=''
	for path in $(printf '%s\n' $inspected | sort -u); do
		[ -e "$path" ] || printf '|missing %s\n' "$path"
		if [ -d "$path" ] && cd -P "$path" 2>/dev/null; then printf '|resolved %s %s\n' "$path" "$PWD"; fi
		case $path in
		*.crt | *.pub) halves="$halves ${path%.*}.key" ;;
		*.pem) halves="$halves ${path%.*}-key.pem" ;;
		esac
		[ -f "$path" ] || continue
		present="$present $path"
		[ -s "$path" ] || printf '|empty %s\n' "$path"
		case $path in
		*.crt | *.key | *.pem | *.pub) pem="$pem $path" ;;
		"${1-}" | */admin.conf | */controller-manager.conf | */scheduler.conf) kubeconfigs="$kubeconfigs $path" ;;
		"${2-}") objects="$objects $path" ;;
		*.service | *.service.d/*.conf | *.toml | *.env) assignments="$assignments $path" ;;
		*.yaml | *.yml) mappings="$mappings $path" ;;
		*)
			case $binaries in *" $path "*) ;; *) continue ;; esac
			executables="$executables $path"
			[ -x "$path" ] || printf '|not_executable %s\n' "$path"
			;;
		esac
	done
	cd / || :
	lacking not_pem '^-----END ' $pem
	lacking not_kubeconfig clusters $kubeconfigs
	lacking not_configuration '"?kind"? *:' $objects
	lacking not_configuration '^[[:space:]]*([[#]|(export +)?[A-Za-z0-9_."-]+ *=)' $assignments
	lacking not_configuration ':|^[{][}]|^#' $mappings
	lacking not_program '^(.ELF|#!)' $executables
	[ -z "$present" ] || stat -L -c '|changed %Z %n' $present 2>/dev/null
	describe_files $present $halves
	set +f
}
