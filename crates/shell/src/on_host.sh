# shellcheck shell=sh
# Follows etcd's process, manifest and binaries while a step changes them, and writes nothing. `for_etcd` documents the
# inputs, which the probe has resolved.
: inputs "${bin_dir-} ${deployment-} ${etcd_bin_dir-} ${etcd_image-} ${etcd_settings-} ${image-} ${image_bin_dir-}"
: inputs "${image_version-} ${kept_programs-} ${manifest-} ${pod-} ${pod_logs-} ${stopped_manifest-} ${unit-}"
: outputs "${client_ca-} ${client_certificate-} ${client_key-}"

prepend_path "${etcd_bin_dir:+$etcd_bin_dir:}$bin_dir"
# Last in PATH: binaries that a run copied here because the host had none.
append_path "$kept_programs"
export ETCDCTL_API=3

# Prints the manifest's path: its normal place, or where rrecover or an operator moved it.
find_manifest() {
	for found in "$manifest" "$stopped_manifest" "${manifest%/*/*}"/etcd.yaml*; do
		[ ! -f "$found" ] || { printf '%s\n' "$found" && return; }
	done
	return 1
}

# setting NAME: prints the value of an etcd setting, or nothing if it is not set.
setting() {
	case $etcd_settings in *"	$1="*) found=${etcd_settings#*"	$1="} && printf '%s\n' "${found%%	*}" ;; esac
}

usable() {
	client_ca=$1 client_certificate=$2 client_key=$3
	[ -s "$1" ] && [ -s "$2" ] && [ -s "$3" ]
}

# Prints the PIDs of processes named etcd, except proxies and gateways.
etcd_processes() {
	for found in /proc/[0-9]*; do
		{ read -r name <"$found/comm"; } 2>/dev/null || continue
		[ "$name" = etcd ] || continue
		tr '\0' '\n' <"$found/cmdline" 2>/dev/null | grep -qx -e grpc-proxy -e gateway || echo "${found#/proc/}"
	done
}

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

# etcd_log SECONDS: prints the last lines of etcd's log, with a timeout of SECONDS. That of a container which has yet to
# start is empty, and would hide why the last one exited.
etcd_log() {
	if [ -n "$pod_logs" ]; then
		# shellcheck disable=SC2012,SC2086 # patterns; the kubelet's names contain no spaces or newlines
		ls -t $pod_logs 2>/dev/null | while read -r attempt; do
			[ ! -s "$attempt" ] || { tail -n 200 "$attempt" 2>/dev/null && break; }
		done
	elif [ "$deployment" = container ]; then
		timeout "$1" docker logs --tail 200 etcd 2>&1
	elif command -v journalctl >/dev/null 2>&1; then
		timeout "$1" journalctl -u "$unit" -n 200 --no-pager -o cat 2>/dev/null
	fi
}

# Prints the version of an etcd binary.
etcd_version() { timeout 2 "$1" --version 2>/dev/null | sed -n 's/^etcd Version: *//p'; }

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
	said=$(etcd_version "$kept_programs/etcd")
	[ -z "$said" ] || [ "$said" != "${image_version:-$said}" ] || echo "$kept_programs"
}

# The container's binaries come first in PATH: those on the host may be of another version.
programs=''
if [ -n "$pod$etcd_image" ]; then
	programs=$(pod_programs)
	prepend_path "${programs:+$programs:$kept_programs}"
fi

# Appended to PATH, because the container has many other binaries that must not shadow the host's.
if [ "$deployment" = process ]; then
	process=$(pod_process)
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
	said=$(etcd_version etcd)
	[ -n "$said" ] && [ "${said%.*}" = "${image_version%.*}" ]
}
