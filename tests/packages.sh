#!/bin/sh
# Runs each package in dist/ against an etcd lab, from a container without Rust or Python. `make test-dist` calls it.
# It needs an x86-64 machine. The arm64 packages are tested under qemu-user, unless the argument is `x86_64`.
set -eu
cd "$(dirname "$0")/../dist"
sha256sum --check --quiet SHA256SUMS

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' ../Cargo.toml)
binary=$PWD/rrecover-$version-linux-x86_64
built=$("$binary" --version)
name=packages-$$
work=$(mktemp -d)
inventory=$work/lab/inventory

lab() {
    action=$1
    shift
    "$binary" lab "$action" --name "$name" "$@"
}
clean_up() {
    lab down >/dev/null || true
    docker rmi "$name" >/dev/null 2>&1 || true
    rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' HUP INT TERM

# container [OPTION…] IMAGE [ARGUMENT…]: runs on the lab's network, and sees the packages and the lab's files.
container() {
    timeout 900 docker run --rm --network "$network" -v "$PWD:/dist:ro" -v "$work:$work:ro" "$@"
}

# healthy TITLE COMMAND…: the command is this build of rrecover, and finds the lab healthy.
healthy() {
    title=$1
    shift
    [ "$("$@" --version)" = "$built" ]
    "$@" diagnose -i "$inventory" --output json | tee "$work/diagnosis" | grep -Eq '"verdict": ?"ok"' || {
        cat "$work/diagnosis"
        exit 1
    }
    echo "ok: $title"
}

# has_documents ROOT: manual pages and completions are installed below this directory.
has_documents() {
    for file in man/man1/rrecover.1.gz man/man1/rrecover-play.1.gz bash-completion/completions/rrecover \
        fish/vendor_completions.d/rrecover.fish 'zsh/*/_rrecover'; do
        # shellcheck disable=SC2086 # a pattern
        ls "$1"/usr/share/$file >/dev/null
    done
}

with_deb() {
    container "$debian" sh -c 'dpkg -i /dist/*_amd64.deb >/dev/null && exec rrecover "$@"' sh "$@"
}

lab up --dir "$work/lab" --etcd 3 >/dev/null
host=$(docker ps --quiet --filter "name=$name" | head -n 1)
debian=$(docker inspect --format '{{.Config.Image}}' "$host")
network=$(docker inspect --format '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}' "$host")

python3 -m venv "$work/venv"
"$work/venv/bin/pip" install --quiet --no-index --disable-pip-version-check --find-links . rrecover
healthy 'the wheel' container "$debian" "$work/venv/bin/rrecover"

dpkg-deb --extract ./*_amd64.deb "$work/deb"
has_documents "$work/deb"
healthy 'the .deb' with_deb

mkdir "$work/rpm"
bsdtar -xf ./*.x86_64.rpm -C "$work/rpm"
has_documents "$work/rpm"
healthy "the .rpm's contents" container "$debian" "$work/rpm/usr/bin/rrecover"

skopeo copy --quiet "docker-archive:rrecover-$version-image-x86_64.tar" "docker-archive:$work/image.tar:$name"
docker load --quiet --input "$work/image.tar" >/dev/null
healthy 'the image' container "$name"

lab exec node1 -- 'set -a; . /etc/etcd.env; etcdctl put /written before' >/dev/null
for lost in node2 node3; do
    lab break "$lost" --how replace >/dev/null
    "$binary" inventory mark-broken "$lost" -i "$inventory" >/dev/null
done
container "$name" play recover-control-plane -i "$inventory" --yes
[ "$(lab exec node3 -- 'set -a; . /etc/etcd.env; etcdctl get /written --print-value-only')" = before ]
healthy 'the image recovers a lost quorum' "$binary"

[ "$*" != x86_64 ] || exit 0
# The image has the C library that the binary needs.
skopeo copy --quiet "docker-archive:rrecover-$version-image-aarch64.tar" "oci:$work/layout:image"
umoci unpack --rootless --image "$work/layout:image" "$work/arm64"
root=$work/arm64/rootfs
cmp "$root/rrecover" "rrecover-$version-linux-aarch64"
healthy 'arm64 under qemu-user' qemu-aarch64-static -L "$root" "$root/rrecover"
