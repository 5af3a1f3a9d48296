# shellcheck shell=sh
# Lists, saves, loads and pulls a host's images with the client of its kubelet's container runtime. Variables: the
# layout's, and client (empty: detect it). Call `look`, or, if the client is known, any function after it.
: inputs "${pod_images-} ${runtime-} ${runtime_binary-} ${runtime_config-}"

# Under docker there is a containerd too, which knows nothing of Kubernetes. crictl lists and pulls, but cannot copy.
find_client() {
	for one in ctr nerdctl docker skopeo crictl; do
		command -v "$one" >/dev/null 2>&1 || continue
		case $one:${runtime:-crio} in
		ctr:*) found=$(timeout 20 ctr -n k8s.io containers list -q 2>/dev/null) ;;
		nerdctl:*) found=$(timeout 20 nerdctl -n k8s.io ps -aq 2>/dev/null) ;;
		docker:*) found=$(timeout 20 docker ps -aq --filter label=io.kubernetes.pod.uid 2>/dev/null) ;;
		skopeo:crio | crictl:*) found=$(cri 20 images --quiet 2>/dev/null) ;;
		*) found= ;;
		esac
		[ -z "$found" ] || { client=$one && return; }
	done
	# A containerd that has lost its database has no containers.
	if [ "${runtime-}" = containerd ] && timeout 20 ctr version >/dev/null 2>&1; then client=ctr && return; fi
	fail "no container runtime client on this host lists any Kubernetes containers"
}

# cri SECONDS ARGUMENT…
cri() (
	seconds=$1 endpoint=${CONTAINER_RUNTIME_ENDPOINT:-unix:///run/crio/crio.sock}
	shift
	timeout "$seconds" crictl --runtime-endpoint "$endpoint" --image-endpoint "$endpoint" "$@"
)

# containerd_settings PATTERN: prints these keys of containerd's configuration. Others may hold a registry's password.
containerd_settings() {
	timeout 20 "${runtime_binary:-containerd}" ${runtime_config:+--config "$runtime_config"} config dump 2>/dev/null |
		grep -E "^ *($1) = "
}

# show SECTION COMMAND…
show() { printf '\n== %s\n' "$1" && shift && { "$@" || :; }; }

# Prints what the client says about its images and containers. CRI-O shows its images to crictl.
look() {
	[ -n "$client" ] || find_client
	show client echo "$client"
	show static echo "${pod_images-}"
	case $client in
	ctr)
		show images ctr -n k8s.io images list
		show check ctr -n k8s.io images check 2>/dev/null
		show containers ctr -n k8s.io containers list
		show sandboxes ctr -n k8s.io containers list 'labels."io.cri-containerd.kind"==sandbox'
		show settings containerd_settings 'sandbox_image|sandbox'
		;;
	nerdctl | docker)
		if [ "$client" = docker ]; then set -- docker; else set -- nerdctl -n k8s.io; fi
		show images "$@" images --no-trunc --digests --format '{{.ID}} {{.Repository}} {{.Tag}} {{.Digest}}'
		show containers "$@" ps -a --no-trunc --format '{{.Image}}'
		show sandboxes "$@" ps --filter label=io.kubernetes.docker.type=podsandbox --format '{{.Image}}'
		;;
	skopeo | crictl)
		show images cri 20 images --verbose
		crio config 2>/dev/null | show settings grep pause_image
		;;
	esac
}

# From containerd 2 on, `ctr` goes through a service, and may end before the last of an archive has come from it.
ctr_images() {
	what=$1
	shift
	if ctr images "$what" --help 2>/dev/null | grep -q -e '--local '; then set -- --local "$@"; fi
	ctr -n k8s.io images "$what" "$@"
}

save() {
	case $client in
	ctr) ctr_images export - "$@" ;;
	nerdctl) nerdctl -n k8s.io save "$@" ;;
	docker) docker save "$@" ;;
	skopeo) save_each "$@" ;;
	*) echo "$client cannot save images" >&2 && return 1 ;;
	esac
}

# skopeo writes one image a file, and no stream: they go as an archive of such files.
save_each() (
	room=$(mktemp -d /var/tmp/images.XXXXXX)
	remove_at_exit "$room"
	number=0
	for image; do
		number=$((number + 1))
		skopeo --insecure-policy copy -q "containers-storage:$image" "docker-archive:$room/$number.tar:$image" >&2 || exit
	done
	tar -C "$room" -cf - .
)

load_each() (
	room=$(mktemp -d /var/tmp/images.XXXXXX)
	remove_at_exit "$room"
	tar -C "$room" -xf - || exit
	number=0
	for image; do
		skopeo --insecure-policy copy -q "docker-archive:$room/$((number += 1)).tar" "containers-storage:$image" >&2 || exit
	done
)

# An export has an image's whole index, but the content of one platform. Unless it is told that platform, an import also
# needs the content of the compatible ones, such as 386 on amd64.
import_own_platform() {
	platform=$(uname -m)
	case $platform in armv[5-8]l) platform=${platform#arm} && platform=arm/${platform%l} ;; esac
	if ctr images import --help 2>/dev/null | grep -q -e '^ *--platform '; then set -- --platform "linux/$platform"; fi
	ctr_images import "$@" -
}

# load NAME…: imports the archive on standard input, which has these images in this order.
load() {
	case $client in
	ctr) import_own_platform ;;
	nerdctl) nerdctl -n k8s.io load ;;
	docker) docker load ;;
	skopeo) load_each "$@" ;;
	*) echo "$client cannot load images" >&2 && return 1 ;;
	esac
}

# Prints the directory in which containerd finds its configuration for the registry of this image, if there is one.
hosts_dir() (
	for one in $(containerd_settings config_path | cut -d = -f 2 | tr ":\"'" '   ') /etc/containerd/certs.d /etc/docker/certs.d; do
		for name in "${1%%/*}" "$(echo "${1%%/*}" | sed 's/:\([0-9]*\)$/_\1_/')" _default; do
			[ ! -d "$one/$name" ] || { echo "$one" && return; }
		done
	done
)

# from_registry SECONDS NAME NOUN VERB [OPTION…]: ctr itself talks to the registry, so it gets containerd's
# configuration for that, and its proxy. The password of a proxy stays in the environment.
from_registry() (
	seconds=$1 image=$2
	shift 2
	pid=$(systemctl show containerd --property=MainPID 2>/dev/null | cut -d = -f 2)
	set -f
	for one in $(grep -aiszE '^(https?|no)_proxy=' "/proc/$pid/environ" | tr -d ' ' | tr '\0' '\n'); do export "${one?}"; done
	for one in --local --skip-metadata; do
		if ctr "$1" "$2" --help 2>/dev/null | grep -q -e "^ *$one "; then set -- "$@" "$one"; fi
	done
	directory=$(hosts_dir "$image")
	timeout "$seconds" ctr -n k8s.io "$@" ${directory:+--hosts-dir "$directory"} "$image" >/dev/null
)

# pull SECONDS NAME: through the runtime itself if possible, which has its own mirrors and credentials.
pull() {
	if [ "$client" = docker ]; then
		timeout "$1" docker pull "$2"
	elif [ -n "${CONTAINER_RUNTIME_ENDPOINT-}" ] && command -v crictl; then
		cri "$1" pull "$2"
	else
		case $client in
		ctr) from_registry "$1" "$2" images pull ;;
		nerdctl) timeout "$1" nerdctl -n k8s.io pull --quiet "$2" ;;
		*) cri "$1" pull "$2" ;;
		esac
	fi >/dev/null
}

# pull_as SECONDS REFERENCE NAME: pulls by digest into containerd, and gives the image that name too.
pull_as() {
	pull "$1" "$2" && { [ "$2" = "$3" ] || ctr_images tag "$2" "$3" >/dev/null; }
}
