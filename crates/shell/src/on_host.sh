# shellcheck shell=sh
# Locates etcd on this host, however it is deployed, and writes nothing. Inputs:
#   deployment    `host`, a systemd unit, which may start a Docker container: then `etcd` in bin_dir is the script that
#                 does it. `kubeadm`, a static pod, whose settings are the arguments in its manifest and whose binaries
#                 are only in its image. `container`, whose settings Docker has. `embedded`, in a server that writes
#                 etcd's configuration file. `server`, started by a server that passes it its settings. Empty: as found.
#   unit env_file cert_dir host    for a systemd unit; `host` is the name that certificates are named after
#   manifest pod_cert_dir pod_image pod_settings    for a static pod; the paths in its settings are those of the host
#   image_bin_dir                  the directory of the binaries in images
#   distributions                  a line `NAME MARK ENVIRONMENT-FILE UNIT DEPLOYMENT` for each distribution; the last
#                                  two fields are set only if its server runs etcd itself
#   configured configured_by       of a member that systemd runs: its settings as an environment file, and their files
#   configured_data wal_dir etcd_bin_dir    its directories for data, for a separate write-ahead log, and for its binaries
#   client_cert_dir                the inventory's cert_dir, which is searched first for a client certificate
#   instance                       the unit as the inventory has it, which marks are named after
# and the function adapt_etcd, which runs the `etcd.sh` of each distribution.
: inputs "${bin_dir-} ${cert_dir-} ${client_cert_dir-} ${configured-} ${deployment-} ${distributions-} ${etcd_bin_dir-}"
: inputs "${host-} ${image_bin_dir-} ${manifest-} ${pod_cert_dir-} ${pod_image-} ${pod_log_dir-} ${pod_settings-}"
: outputs "${ca_key-} ${client_ca-} ${client_certificate-} ${client_key-} ${has_operator-} ${instance-}"
: outputs "${etcd_image-} ${server_etcd_unit-}"

prepend_path "${etcd_bin_dir:+$etcd_bin_dir:}$bin_dir"
export ETCDCTL_API=3

# Moving the manifest here stops the pod: the kubelet runs every manifest in its own directory.
stopped_manifest=/var/lib/rrecover/stopped/etcd.yaml
# Binaries copied from the image, for use while the container is not running. The file `image` there names that image.
kept_programs=/var/lib/rrecover/etcd

# Last in PATH: binaries that a run copied here because the host had none.
append_path "$kept_programs"

# Sets `found` to the manifest's path: its normal place, or where rrecover or an operator moved it.
has_manifest() {
	for found in "$manifest" "$stopped_manifest" "${manifest%/*/*}"/etcd.yaml*; do
		[ ! -f "$found" ] || return 0
	done
	return 1
}
find_manifest() { has_manifest && printf '%s\n' "$found"; }

# Whether the host has kubeadm's etcd CA. $pod_cert_dir follows the API server's certificates, which another
# distribution may keep below its mark.
has_kubeadm_ca() {
	while read -r _ mark _; do
		case $pod_cert_dir in "${mark:-none}"/*) return 1 ;; esac
	done <<-END
		$distributions
	END
	[ -s "$pod_cert_dir/ca.crt" ]
}

[ -d "$pod_cert_dir" ] || pod_cert_dir=${manifest%/*/*}/pki/etcd
if [ -z "$deployment" ]; then
	if [ -f "$manifest" ]; then
		deployment=kubeadm
	elif [ -e "$env_file" ]; then
		deployment=host
	elif [ -z "$configured" ] && { has_kubeadm_ca || has_manifest; }; then
		deployment=kubeadm
	fi
fi

# Detects the distribution by its mark. If no systemd unit runs its etcd, only the process is known: `process`.
profile=
if [ -z "$deployment" ]; then
	while read -r name mark file server how; do
		if [ -z "$profile" ] && [ -e "$mark" ] && { [ -z "$configured" ] || [ -e "$file" ]; }; then
			profile=$name
			env_file=${file:-$env_file}
			deployment=${file:+host}
			deployment=${deployment:-process}
			[ -z "$server" ] || deployment=$how unit=$server instance=$server
		fi
	done <<-END
		$distributions
	END
	deployment=${deployment:-${configured:+host}}
fi

# Non-empty if the kubelet runs etcd.
pod=
[ "$deployment" != kubeadm ] || pod=pod

# The CA certificate and key, under the file names that Kubespray or openshift-ansible uses.
ca_certificate=$cert_dir/ca.pem ca_key=$cert_dir/ca-key.pem
if [ "$deployment" = kubeadm ]; then
	ca_certificate=$pod_cert_dir/ca.crt ca_key=$pod_cert_dir/ca.key
elif [ ! -e "$ca_certificate" ] && [ -e "$cert_dir/ca.crt" ]; then
	ca_certificate=$cert_dir/ca.crt ca_key=$cert_dir/ca/ca.key
fi

# Defaults that a distribution may override, like the variables above.
kubelet_unit=kubelet pod_logs="$pod_log_dir/kube-system_etcd-*/etcd/*.log"
# For a server that runs etcd: etcd's own unit, if it has one.
server_etcd_unit=''
has_operator=''
# Non-empty if etcd's log is that of a pod, although a unit controls etcd.
logs_as_pod=''
server_settings() { :; }
server_etcd_version() { :; }
other_client_certificate() { return 1; }
adapt_etcd

# Prints etcd's configuration as an environment file: `--data-dir` becomes ETCD_DATA_DIR.
settings() {
	case $deployment in
	# If the manifest could not be parsed, its intact flags count.
	kubeadm) has_manifest && if [ -n "$pod_settings" ]; then printf %s "$pod_settings"; else arguments <"$found"; fi ;;
	container) printf '%s\n' "$container_settings" ;;
	embedded) configuration <"$env_file" ;;
	server) server_settings ;;
	process)
		found=/proc/$(etcd_process)
		tr '\0' '\n' <"$found/environ" | grep '^ETCD_'
		tr '\0' '\n' <"$found/cmdline" | arguments
		;;
	*) if [ -n "$configured" ]; then printf %s "$configured"; else cat -- "$env_file"; fi ;;
	esac
}

# Converts flags, from a manifest or one per line, to ETCD_* variables.
arguments() {
	awk '/^[ \t]*(-[ \t]+)?["\047]?--[a-z]/ {
		sub(/^[ \t]*(-[ \t]+)?["\047]?--/, "")
		sub(/["\047]?[ \t\r]*$/, "")
		at = index($0, "=")
		if (at == 0) next
		name = toupper(substr($0, 1, at - 1))
		gsub(/-/, "_", name)
		print "ETCD_" name substr($0, at)
	}'
}

# Converts etcd's YAML configuration to ETCD_* variables. Keys under `peer-transport-security` get ETCD_PEER_*.
configuration() {
	awk '/^[a-z]/ { of = /^peer-transport-security:/ ? "PEER_" : "" }
		match($0, /^ *[a-z][a-z-]*: */) {
			name = toupper(substr($0, 1, RLENGTH))
			gsub(/[ :]/, "", name)
			gsub(/-/, "_", name)
			print "ETCD_" of name "=" substr($0, RLENGTH + 1)
		}'
}

# Prints a Docker container's configuration, with the data directory translated to its path on the host.
container_settings() {
	docker inspect --format '{{range .Config.Env}}{{println .}}{{end}}' etcd 2>/dev/null | grep '^ETCD_'
	docker inspect --format '{{range .Args}}{{println .}}{{end}}' etcd 2>/dev/null | arguments |
		while IFS= read -r found; do
			place=${found#ETCD_DATA_DIR=}
			[ "$place" = "$found" ] || found=ETCD_DATA_DIR=$(
				docker inspect --format '{{range .Mounts}}{{println .Destination .Source}}{{end}}' etcd |
					awk -v "place=${place%/}" '{ sub(/\/$/, "", $1) } $1 == place { print $2 }'
			)
			printf '%s\n' "$found"
		done
}

if [ "$deployment" = container ]; then container_settings=$(container_settings); fi

# setting NAME: prints the value of an etcd setting, or nothing if it is not set.
setting() {
	settings 2>/dev/null | awk -v "name=$1" '
		sub("^[ \t]*" name "[ \t]*=", "") { gsub(/["\047\r ]/, ""); last = $0 "\n" } END { printf "%s", last }'
}

usable() {
	client_ca=$1 client_certificate=$2 client_key=$3
	[ -s "$1" ] && [ -s "$2" ] && [ -s "$3" ]
}

# Sets client_ca, client_certificate and client_key. Prefers this host's own certificate, but accepts any other, because
# the host may have been renamed since the certificates were issued.
find_client_certificate() {
	if [ "$deployment" = kubeadm ]; then
		for kind in healthcheck-client server peer; do
			usable "$pod_cert_dir/ca.crt" "$pod_cert_dir/$kind.crt" "$pod_cert_dir/$kind.key" && return
		done
		return 1
	fi
	for client_place in "$client_cert_dir" "$cert_dir"; do
		for found in "$client_place/admin-$host.pem" "$client_place/member-$host.pem" "$client_place/node-$host.pem" \
			"$client_place"/admin-*.pem "$client_place"/member-*.pem "$client_place"/node-*.pem; do
			usable "$client_place/ca.pem" "$found" "${found%.pem}-key.pem" && return
		done
	done
	# A server certificate may not allow client authentication; a peer certificate always does.
	if [ -n "$configured" ] &&
		openssl x509 -in "$(setting ETCD_CERT_FILE)" -noout -purpose 2>/dev/null | grep -q '^SSL client : No'; then
		usable "$(setting ETCD_TRUSTED_CA_FILE)" "$(setting ETCD_PEER_CERT_FILE)" "$(setting ETCD_PEER_KEY_FILE)" && return
	fi
	# A container's paths are relative to its own root.
	root=
	if [ "$deployment" = process ]; then root=/proc/$(etcd_process)/root; fi
	usable "$root$(setting ETCD_TRUSTED_CA_FILE)" "$root$(setting ETCD_CERT_FILE)" "$root$(setting ETCD_KEY_FILE)" && return
	other_client_certificate
}

# Prints the PIDs of processes named etcd, except proxies and gateways.
etcd_processes() {
	for found in /proc/[0-9]*; do
		{ read -r name <"$found/comm"; } 2>/dev/null || continue
		[ "$name" = etcd ] || continue
		tr '\0' '\n' <"$found/cmdline" 2>/dev/null | grep -qx -e grpc-proxy -e gateway || echo "${found#/proc/}"
	done
}

etcd_process() { etcd_processes | head -n 1; }

# Prints the PID of the container's etcd: PID 1 of its namespace, with the configured client URLs. The URLs matter
# because an application's etcd may run on the same host.
pod_process() {
	if [ "$deployment" = process ]; then
		etcd_processes | head -n 1
		return
	fi
	for one in $(etcd_processes); do
		grep -qs '^NSpid:[[:space:]]*[0-9]*[[:space:]]1$' "/proc/$one/status" || continue
		serves=$(setting ETCD_ADVERTISE_CLIENT_URLS)
		if cat "/proc/$one/cmdline" "/proc/$one/environ" 2>/dev/null | tr '\0' '\n' |
			grep -qxF -e "${serves:-?}" -e "--advertise-client-urls=$serves" -e "ETCD_ADVERTISE_CLIENT_URLS=$serves"; then
			echo "$one"
			return
		fi
	done
}

# Prints etcd's state in the format of `systemctl show`, for every kind of deployment.
service_state() {
	loaded=loaded active=inactive enabled=disabled
	case ${pod:-$deployment} in
	pod) process=$(pod_process) ;;
	container)
		docker inspect --format 'LoadState=loaded
ActiveState={{if .State.Restarting}}activating{{else if .State.Running}}active{{else}}inactive{{end}}
UnitFileState={{if eq .HostConfig.RestartPolicy.Name "no"}}disabled{{else}}enabled{{end}}
MainPID={{.State.Pid}}' etcd 2>/dev/null || echo LoadState=not-found
		return
		;;
	process)
		process=$(etcd_process)
		printf '%s\n' LoadState=loaded "ActiveState=$([ -z "$process" ] || echo active)" \
			UnitFileState=enabled "MainPID=${process:-0}"
		return
		;;
	*)
		found=$(timeout 2 systemctl show "$unit" --property=LoadState,ActiveState,UnitFileState,MainPID,Job 2>/dev/null) || return
		# Between two automatic restarts, a unit is inactive for as long as its start job waits for other units.
		case $found in *Job=[1-9]*) found=$(printf '%s\n' "$found" | sed 's/=inactive$/=activating/') ;; esac
		printf '%s\n' "$found"
		return
		;;
	esac
	if [ -f "$manifest" ]; then enabled=enabled; fi
	if [ -n "$process" ]; then
		active=active
	elif [ $enabled = enabled ] && systemctl is-active --quiet "$kubelet_unit" 2>/dev/null; then
		# The kubelet keeps trying to start the pod.
		active=activating
	elif ! has_manifest; then
		loaded=not-found
	fi
	printf '%s\n' "LoadState=$loaded" "ActiveState=$active" "UnitFileState=$enabled" \
		"MainPID=${process:-0}"
}

# Prints the image if `etcd` is a wrapper script for `docker run`; nothing if it is the real binary.
docker_image() {
	script=$bin_dir/$unit
	if [ "$(head -c 2 "$script" 2>/dev/null)" = '#!' ] && grep -q 'docker run' "$script"; then
		tr -s '[:space:]' '\n' <"$script" | sed -n '/^[a-z0-9][^=]*:[^:]*$/p' | head -n 1
	fi
}

# Prints the path of the container's latest log. That of a container which has yet to start is empty, and would hide why
# the last one exited. The kubelet's names contain no spaces or newlines.
pod_log() {
	# shellcheck disable=SC2012,SC2086 # patterns
	ls -t $pod_logs 2>/dev/null | while read -r attempt; do
		[ ! -s "$attempt" ] || { printf '%s\n' "$attempt" && break; }
	done
}

# etcd_log SECONDS: prints the last lines of etcd's log, with a timeout of SECONDS.
etcd_log() {
	if [ -n "$pod$logs_as_pod" ]; then
		last=$(pod_log)
		[ -z "$last" ] || tail -n 200 "$last" 2>/dev/null
	elif [ "$deployment" = container ]; then
		timeout "$1" docker logs --tail 200 etcd 2>&1
	elif command -v journalctl >/dev/null 2>&1; then
		timeout "$1" journalctl -u "$unit" -n 200 --no-pager -o cat 2>/dev/null
	fi
}

# Print the version of an etcd binary, and the version in the tag of etcd's image.
etcd_version() { timeout 2 "$1" --version 2>/dev/null | sed -n 's/^etcd Version: *//p'; }
image_version() { printf '%s\n' "$etcd_image" | sed -n 's/.*:v\{0,1\}\([0-9]*\.[0-9]*\.[0-9]*\).*/\1/p'; }

# Prints the directory of the container's binaries: inside the running container, or else the saved copy. Without
# either, etcd_binaries.sh takes them out of the image.
pod_programs() {
	process=$(pod_process)
	for found in "$image_bin_dir" /usr/bin; do
		if [ -n "$process" ] && [ -x "/proc/$process/root$found/etcd" ]; then
			echo "/proc/$process/root$found"
			return
		fi
	done
	[ -n "$etcd_image" ] && [ -x "$kept_programs/etcd" ] || return 0
	if { read -r found <"$kept_programs/image"; } 2>/dev/null && [ "$found" = "$etcd_image" ]; then
		echo "$kept_programs"
		return
	fi
	version=$(image_version) said=$(etcd_version "$kept_programs/etcd")
	[ -z "$said" ] || [ "$said" != "${version:-$said}" ] || echo "$kept_programs"
}

# The container's binaries come first in PATH: those on the host may be of another version.
if [ -n "$pod" ]; then
	image=$pod_image
	[ -n "$image" ] || ! has_manifest || image=$(grep -shom 1 'image: .*' "$found" | cut -d ' ' -f 2)
elif [ "$deployment" = container ]; then
	image=$(docker inspect --format '{{.Config.Image}}' etcd 2>/dev/null)
else
	image=$(docker_image)
fi
etcd_image=$image programs=''
if [ -n "$pod$image" ]; then
	programs=$(pod_programs)
	prepend_path "${programs:+$programs:$kept_programs}"
	# The kubelet manages a pod's image, so `image` is cleared for pods that are not kubeadm's.
	[ -z "$pod" ] || [ "$deployment" = kubeadm ] || image=
fi

# Appended to PATH, because the container has many other binaries that must not shadow the host's.
if [ "$deployment" = process ]; then
	process=$(etcd_process)
	found=$(readlink "/proc/$process/exe" 2>/dev/null) && append_path "/proc/$process/root${found%/*}"
fi

# Whether etcd serves the v2 API, as it did by default before 3.4.
has_v2() {
	case $(setting ETCD_ENABLE_V2) in
	true) ;;
	'') timeout 2 etcd --version 2>/dev/null | grep -q '^etcd Version: *\(2\|3\.[0-3]\)\.' ;;
	*) return 1 ;;
	esac
}

# Whether `etcd` is the real binary, and not a wrapper script that would start a container. The host's own stands in
# for that of an image if it has the same minor version.
has_etcd() {
	[ -z "$programs" ] || return 0
	command -v etcd >/dev/null 2>&1 || return
	[ -n "$image" ] || return 0
	[ -n "$pod" ] || [ "$deployment" = container ] || return
	version=$(image_version) said=$(etcd_version etcd)
	[ -n "$said" ] && [ "${said%.*}" = "${version%.*}" ]
}
