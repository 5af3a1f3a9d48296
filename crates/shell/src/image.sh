# shellcheck shell=sh
# Asks the container runtime for an image, and copies binaries out of it. Only the runtime knows where it keeps an
# image's layers and which of them has a file. The image is never run, so it needs no shell.
: inputs "${image_bin_dir-} ${runtime-}"

# find_image IMAGE [RUNTIME]: succeeds if the runtime, by default the kubelet's, has the image. Sets image_runtime, and
# image_name to the runtime's name for the image. It writes nothing and pulls nothing.
find_image() {
	[ -n "$1" ] || return
	for image_runtime in ${2:-${runtime:-containerd docker}}; do
		image_name=$1
		case $image_runtime in
		containerd)
			[ -S "${CONTAINERD_ADDRESS:-/run/containerd/containerd.sock}" ] || continue
			# containerd lists an image under its fully qualified name, and drops a tag that a digest follows.
			image_name=$(timeout 20 ctr --connect-timeout 3s --timeout 3s -n k8s.io images list -q "name==\"$1\"" \
				"name==\"docker.io/$1\"" "name==\"docker.io/library/$1\"" "target.digest==\"${1#*@}\"" | head -n 1)
			[ -n "$image_name" ]
			;;
		docker) timeout 20 docker image inspect "$1" ;;
		crio) timeout 20 skopeo --insecure-policy inspect --raw "containers-storage:$1" ;;
		*) false ;;
		esac >/dev/null 2>&1 </dev/null && return
	done
	return 1
}

# copy_from_image DIRECTORY NAME...: copies these binaries out of the image that find_image has found, as far as it has
# them. Fails if it lacks the first.
copy_from_image() { (copy_and_release "$@"); }
copy_and_release() {
	into=$1
	shift
	snapshotter='' container=''
	root=$(mktemp -d "$into/.image.XXXXXX") || exit
	trap 'release_image; rm -rf "$root"' EXIT
	trap 'exit 1' HUP INT PIPE TERM
	places="$image_bin_dir /usr/bin"
	case $image_runtime in
	containerd) copy_with_ctr "$@" ;;
	docker) copy_with_docker "$@" ;;
	crio) copy_with_skopeo "$@" ;;
	esac >&2 </dev/null && [ -x "$into/$1" ]
}

# Removes what the runtime has created for a copy.
release_image() {
	[ -z "$snapshotter" ] || timeout 20 ctr -n k8s.io images unmount --snapshotter "$snapshotter" --rm "$root" || :
	[ -z "$container" ] || timeout 60 docker rm -v "$container" || :
} >/dev/null 2>&1 </dev/null

# Copies the binaries in its arguments from the file system at $root. A link leads to a file of that file system.
# shellcheck disable=SC2016 # Another shell runs it.
copy_from_root='for name; do
	for place in $places; do
		path=$root$place/$name
		link=$(readlink "$path") && case $link in /*) path=$root$link ;; esac
		[ -f "$path" ] || continue
		cp -L "$path" "$into/$name" || exit
		break
	done
done'

# The mount has a namespace of its own, and containerd's lease expires, so even a script that is killed leaves neither.
# Since 2.2, the daemon mounts the image itself, outside that namespace. `snapshots mounts` prints the command that does it here.
copy_with_ctr() {
	export root places into image_name snapshotter
	# `native` works on every file system.
	for snapshotter in overlayfs native; do
		# shellcheck disable=SC2016 # Another shell runs it.
		timeout 300 unshare -m sh -c 'mount --make-rprivate / &&
			ctr -n k8s.io images mount --snapshotter "$snapshotter" "$image_name" "$root" >/dev/null || exit
			[ -n "$(ls -A "$root")" ] || ctr -n k8s.io snapshots --snapshotter "$snapshotter" mounts "$root" "$root" | sh -e || exit
			'"$copy_from_root" sh "$@" && return
		release_image
	done
	return 1
}

# The container is never started.
copy_with_docker() {
	container=$(timeout 60 docker create --network none "$image_name" none) || return
	for name; do
		for place in $places; do
			! timeout 300 docker cp -L "$container:$place/$name" "$root/$name" 2>/dev/null || { mv "$root/$name" "$into/" && break; }
		done
	done
	return 0
}

# CRI-O has no client that reads an image's files, but skopeo shares its storage.
copy_with_skopeo() {
	timeout 300 skopeo --insecure-policy copy -q "containers-storage:$image_name" "dir:$root/layers" || return
	for layer in $(timeout 20 skopeo inspect --format '{{range .Layers}}{{println .}}{{end}}' "dir:$root/layers"); do
		# tar fails if a layer has no such file.
		tar -C "$root" -xf "$root/layers/${layer#*:}" --wildcards "*bin/$1*" 2>/dev/null || :
	done
	eval "$copy_from_root"
}
