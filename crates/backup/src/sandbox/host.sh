# shellcheck shell=sh
# Notes the binaries that the sandbox has to take out of images, for start.sh. Follows on_host.sh, which finds etcd's.
#   program      the path of the API server's binary; empty if it is only in `server_image`
#   etcd_bytes   the size of the `tar` of etcd's binaries that another host or a backup lends; 0 without one
: inputs "${etcd_bytes-} ${image_name-} ${image_runtime-} ${server_image-}"

# For each binary that the sandbox takes out of an image, a line `RUNTIME IMAGE NAME...`.
in_images=

set -eu

# take_from_image KIB NAME...: notes binaries of about that size in the image that was found last.
take_from_image() {
	more_room=$((more_room + $1))
	shift
	in_images=$(printf '%s\n' "$in_images" "$image_runtime $image_name $*")
}

command -v kubectl >/dev/null 2>&1 || fail "there is no kubectl on this host"
if [ "$etcd_bytes" = 0 ] && ! has_etcd_and_client; then
	find_etcd_image || fail "there is no etcd or no etcdctl on this host"
	take_from_image 131072 etcd etcdctl etcdutl
fi
if [ -z "$program" ]; then
	find_image "$server_image" || fail "there is no kube-apiserver on this host, and no image of it"
	take_from_image 196608 kube-apiserver
	program=kube-apiserver
fi
