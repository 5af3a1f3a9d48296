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
		skopeo:crio | crictl:*) found=$(cri_images 2>/dev/null) ;;
		*) found= ;;
		esac
		[ -z "$found" ] || { client=$one && return; }
	done
	# A containerd that has lost its database has no containers.
	if [ "${runtime-}" = containerd ] && timeout 20 ctr version >/dev/null 2>&1; then client=ctr && return; fi
	echo "no container runtime client on this host lists any Kubernetes containers" >&2
	exit 1
}

# cri SECONDS ARGUMENT…
cri() (
	seconds=$1 endpoint=${CONTAINER_RUNTIME_ENDPOINT:-unix:///run/crio/crio.sock}
	shift
	timeout "$seconds" crictl --runtime-endpoint "$endpoint" --image-endpoint "$endpoint" "$@"
)

# CRI-O shows its images to crictl, and skopeo copies them from the storage that they share.
cri_images() {
	cri 20 images --verbose | awk '
		$1 == "ID:" { kind = "image" }
		$1 == "RepoTags:" { print "image " $2; kind = "alias" }
		$1 == "RepoDigests:" { print kind " " $2 }'
}

# docker_images COMMAND…: the same for Docker and nerdctl.
docker_images() {
	"$@" images --digests --format '{{.Repository}} {{.Tag}} {{.Digest}}' | awk '
		$1 == "<none>" { next }
		{ kind = "image" }
		$2 !~ /^(<none>|sha256:)/ { print "image " $1 ":" $2; kind = "alias" }
		$NF ~ /^sha256:/ { print kind " " $1 "@" $NF }'
}

# containerd_setting PATTERN: prints the values that containerd's configuration has for these keys.
containerd_setting() {
	timeout 20 "${runtime_binary:-containerd}" ${runtime_config:+--config "$runtime_config"} config dump 2>/dev/null |
		sed -nE "s/^ *($1) = [\"'](.+)[\"']\$/\2/p"
}

# Prints `client NAME`, and then a line for each of these:
#   image NAME     an image that is here
#   alias NAME     the digest of one that has a tag
#   pulled NAME REFERENCE  one that containerd has pulled for the kubelet, and its repository and digest
#   partial NAME   one whose layers containerd has discarded after unpacking them
#   used NAME      one that a container here is made of
#   static NAME    one that a static pod runs
#   sandbox NAME   one that holds pods together
look() {
	[ -n "$client" ] || find_client
	echo "client $client"
	for one in ${pod_images-}; do echo "static $one"; done
	used | sed 's/^/used /'
	case $client in
	ctr)
		# A pull also records the image under its digest, which an import does not.
		ctr -n k8s.io images list | awk '
			NR > 1 { print "image " $1; digest[$1] = $3 }
			END {
				for (name in digest) {
					reference = name
					sub(/(:[^\/]*|@.*)$/, "", reference)
					reference = reference "@" digest[name]
					if (reference in digest) print "pulled " name " " reference
				}
			}'
		ctr -n k8s.io images check 2>/dev/null | awk '$4 == "incomplete" { print "partial " $1 }'
		ctr -n k8s.io containers list 'labels."io.cri-containerd.kind"==sandbox' |
			awk 'NR > 1 { print "sandbox " $2 }' | sort -u
		# A container has only the first of its image's names.
		containerd_setting 'sandbox_image|sandbox' | sed 's/^/sandbox /'
		;;
	nerdctl)
		docker_images nerdctl -n k8s.io
		nerdctl -n k8s.io ps -a --format '{{.Image}}' | grep pause | sort -u | sed 's/^/sandbox /'
		;;
	docker)
		docker_images docker
		docker ps --filter label=io.kubernetes.docker.type=podsandbox --format '{{.Image}}' |
			sort -u | sed 's/^/sandbox /'
		;;
	skopeo | crictl)
		cri_images
		crio config 2>/dev/null | sed -n 's/^[# ]*pause_image *= *"\(..*\)"$/sandbox \1/p'
		;;
	esac
}

# The images that containers here are made of, one a line.
used() {
	case $client in
	ctr) ctr -n k8s.io containers list | awk 'NR > 1 { print $2 }' ;;
	nerdctl) nerdctl -n k8s.io ps -a --format '{{.Image}}' ;;
	docker) docker_used ;;
	skopeo | crictl) cri_images | sed -n 's/^image //p' ;;
	esac | sort -u
}

# A kubelet starts containers by the digest of their image, and a host that loads it by that has no name for it.
docker_used() {
	{
		docker images --no-trunc --format '{{.ID}} {{.Repository}}:{{.Tag}}' | grep -v '<none>'
		docker ps -a --no-trunc --format '{{.Image}}'
	} | awk '
		{ digest = $1; sub(/^sha256:/, "", digest) }
		NF == 2 { names[digest] = names[digest] $2 "\n"; next }
		digest in names { printf "%s", names[digest]; next }
		{ print }'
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
	trap 'rm -rf "$room"' EXIT
	number=0
	for image; do
		number=$((number + 1))
		skopeo --insecure-policy copy -q "containers-storage:$image" "docker-archive:$room/$number.tar:$image" >&2 || exit
	done
	tar -C "$room" -cf - .
)

load_each() (
	room=$(mktemp -d /var/tmp/images.XXXXXX)
	trap 'rm -rf "$room"' EXIT
	tar -C "$room" -xf - || exit
	for file in "$room"/*.tar; do
		image=$(tar -xOf "$file" manifest.json | sed 's/.*"RepoTags":\["\([^"]*\)".*/\1/')
		skopeo --insecure-policy copy -q "docker-archive:$file" "containers-storage:$image" >&2 || exit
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

load() {
	case $client in
	ctr) import_own_platform ;;
	nerdctl) nerdctl -n k8s.io load ;;
	docker) docker load ;;
	skopeo) load_each ;;
	*) echo "$client cannot load images" >&2 && return 1 ;;
	esac
}

# Prints the directory in which containerd finds its configuration for the registry of this image, if there is one.
hosts_dir() (
	for one in $(containerd_setting config_path | tr : ' ') /etc/containerd/certs.d /etc/docker/certs.d; do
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
	pid=$(unit_property containerd MainPID)
	set -f
	for one in $(grep -aiszE '^(https?|no)_proxy=' "/proc/$pid/environ" | tr -d ' ' | tr '\0' '\n'); do export "${one?}"; done
	for one in --local --skip-metadata; do
		if ctr "$1" "$2" --help 2>/dev/null | grep -q -e "^ *$one "; then set -- "$@" "$one"; fi
	done
	directory=$(hosts_dir "$image")
	timeout "$seconds" ctr -n k8s.io "$@" ${directory:+--hosts-dir "$directory"} "$image" >/dev/null
)

# fetch_layers SECONDS NAME: gets the discarded layers of an image back. It asks for the digest, so that a tag which has
# moved in the registry stays as it is here. It also repeats the labels, one of which may protect the image from removal.
fetch_layers() (
	listed=$(ctr -n k8s.io images list | awk -v "name=$2" '$1 == name { print $3, $NF }')
	set -- "$1" "$(echo "$2" | sed 's/@.*//; s/:[^/]*$//')@${listed% *}" content fetch
	for one in $(echo "${listed#* }" | tr , '\n' | grep '='); do set -- "$@" --label "$one"; done
	from_registry "$@"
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
