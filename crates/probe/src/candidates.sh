# shellcheck shell=sh
# Finds the sources of etcd's configuration. Requires on_host.sh and server_layout.sh, and writes nothing.
: inputs "${configured_by-} ${deployment-} ${env_file-} ${has_operator-} ${pod-} ${server_config-} ${unit-}"

# Prints the paths that standard input names as etcd's configuration file.
config_files() {
	sed -n -e 's/.*-config-file[= ]["'\'']*\(\/[^ "'\'';\\]*\).*/\1/p' \
		-e 's/.*ETCD_CONFIG_FILE *= *["'\'']*\(\/[^ "'\'';\\]*\).*/\1/p'
}

# The unit, its drop-ins, its environment files and the script that it starts, from `systemctl show` in $loaded.
unit_files() {
	printf '%s\n' "$loaded" | sed -n -e 's/^FragmentPath=//p' -e 's/^DropInPaths=//p' \
		-e 's/^EnvironmentFiles\{0,1\}=\([^ ]*\).*/\1/p' | tr ' ' '\n'
	# Drop-ins that systemd has not loaded yet take effect at its next reload.
	printf '%s\n' "/etc/systemd/system/$unit.service.d"/*.conf
	for found in $(printf '%s\n' "$loaded" | sed -n 's/^ExecStart=.*argv\[\]=\([^;]*\).*/\1/p'); do
		case $found in /*) [ "$(head -c 2 "$found" 2>/dev/null)" != '#!' ] || echo "$found" ;; esac
	done
}

# print_unsafe_candidates PATTERN: prints each matching source as ">NAME", then its lines indented by one space.
print_unsafe_candidates() {
	loaded='' files=''
	case $has_operator:$deployment:$pod in
	# An operator's restore scripts set force-new-cluster, and the operator removes it again.
	yes:* | *:process:*) return 0 ;;
	*:container:*) loaded=$(docker inspect --format '{{.Args}} {{.Config.Env}}' etcd 2>/dev/null) ;;
	*:pod) files="$(find_manifest) $env_file" ;;
	*)
		loaded=$(
			timeout 2 systemctl show "$unit" \
				--property=FragmentPath,DropInPaths,EnvironmentFiles,ExecStart,Environment 2>/dev/null
			timeout 2 systemctl show-environment 2>/dev/null | grep '^ETCD_'
		)
		files=$(unit_files)
		case $deployment in
		embedded | server) files="$files $(locate_server "$unit" && printf '%s\n' "$server_config")" ;;
		*) files="$files $env_file $configured_by" ;;
		esac
		;;
	esac
	# shellcheck disable=SC2086 # paths and patterns
	files="$files $({ printf '%s\n' "$loaded" && cat /dev/null $files; } 2>/dev/null | config_files)"
	# shellcheck disable=SC2086
	grep -Eils "$1" /dev/null $files | sort -u | while IFS= read -r found; do
		printf '>%s\n' "$found"
		awk '{ print " " $0 }' "$found"
	done
	if [ "$deployment" = container ]; then echo '>docker'; else echo '>systemd'; fi
	printf '%s\n' "$loaded" | grep -Ei "$1" | sed 's/^/ /'
}
