# shellcheck shell=sh
# Lists, saves and loads a host's images with the client of its kubelet's container runtime. Variables: the layout's,
# and client (empty: detect it). Call `look`, or, if the client is known, `used`, `save NAME…` and `load`.
: inputs "${pod_images-}"

# Under docker there is a containerd too, which knows nothing of Kubernetes.
find_client() {
	for one in ctr nerdctl docker skopeo; do
		command -v "$one" >/dev/null 2>&1 || continue
		case $one in
		ctr) found=$(timeout 20 ctr -n k8s.io containers list -q 2>/dev/null) ;;
		nerdctl) found=$(timeout 20 nerdctl -n k8s.io ps -aq 2>/dev/null) ;;
		docker) found=$(timeout 20 docker ps -aq --filter label=io.kubernetes.pod.uid 2>/dev/null) ;;
		skopeo) found=$(crio_images 2>/dev/null) ;;
		esac
		[ -z "$found" ] || { client=$one && return; }
	done
	echo "no container runtime client on this host lists any Kubernetes containers" >&2
	exit 1
}

# CRI-O shows its images to crictl, and skopeo copies them from the storage that they share.
crio_images() {
	timeout 20 crictl --runtime-endpoint "${CONTAINER_RUNTIME_ENDPOINT:-unix:///run/crio/crio.sock}" images |
		awk 'NR > 1 && $1 != "<none>" && $2 != "<none>" { print $1 ":" $2 }'
}

# `client NAME`, then `image NAME` of each that is there, and `needs NAME` of those that pods are held
# together with and that static pods run.
look() {
	[ -n "$client" ] || find_client
	echo "client $client"
	for one in ${pod_images-}; do echo "needs $one"; done
	case $client in
	ctr)
		ctr -n k8s.io images list -q | sed 's/^/image /'
		ctr -n k8s.io containers list 'labels."io.cri-containerd.kind"==sandbox' |
			awk 'NR > 1 { print "needs " $2 }' | sort -u
		;;
	nerdctl)
		nerdctl -n k8s.io images --format '{{.Repository}}:{{.Tag}}' | sed 's/^/image /'
		nerdctl -n k8s.io ps -a --format '{{.Image}}' | grep pause | sort -u | sed 's/^/needs /'
		;;
	docker)
		docker images --format '{{.Repository}}:{{.Tag}}' | sed 's/^/image /'
		docker ps --filter label=io.kubernetes.docker.type=podsandbox --format '{{.Image}}' |
			sort -u | sed 's/^/needs /'
		;;
	skopeo)
		crio_images | sed 's/^/image /'
		crio config 2>/dev/null | sed -n 's/^ *pause_image *= *"\(.*\)"$/needs \1/p'
		;;
	esac
}

# The images that containers here are made of, one a line.
used() {
	case $client in
	ctr) ctr -n k8s.io containers list | awk 'NR > 1 { print $2 }' ;;
	nerdctl) nerdctl -n k8s.io ps -a --format '{{.Image}}' ;;
	docker) docker_used ;;
	skopeo) crio_images ;;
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

load() {
	case $client in
	ctr) ctr_images import - ;;
	nerdctl) nerdctl -n k8s.io load ;;
	docker) docker load ;;
	skopeo) load_each ;;
	esac
}
