# Builds CRI-O's programs from their Go modules, in the working directory. Arguments: the releases of CRI-O and
# skopeo, Debian's packages of the parts in C, and the archive, rooted at /, with everything where Kubespray has it.
set -eu
crio=$1 skopeo=$2 packages=$3 archive=$4
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# Modules say which Go they need: an older one says so and fetches no other.
export GOTOOLCHAIN=local
unset GOFLAGS
root=$PWD/root
bundle=$root/usr/libexec/crio
mkdir -p "$root/usr/local/bin" "$bundle"

# A copy that can be written to: a module that replaces parts of others cannot be installed by its name.
source_of() {
    cp -r "$(go mod download -json "$1" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')" "$2"
    chmod -R u+w "$2"
    rm -rf "$2/vendor"
}
build() {
    (cd "$1" && go build -mod=mod -trimpath -ldflags '-s -w' -o "$root/usr/local/bin/$1" \
        -tags "containers_image_openpgp exclude_graphdriver_btrfs $2" "./cmd/$1")
}
source_of "github.com/cri-o/cri-o@v$crio" crio
source_of "github.com/containers/skopeo@v$skopeo" skopeo
build crio seccomp
CGO_ENABLED=0 build skopeo ''
make -C crio/pinns
cp crio/bin/pinns "$root/usr/local/bin/"

# The library that a base system lacks lies beside it.
cp "$packages"/usr/bin/conmon "$packages"/usr/lib/*/libglib-2.0.so.0 "$bundle/"
# shellcheck disable=SC2016 # for the linker
"$packages/usr/bin/patchelf" --set-rpath '$ORIGIN' "$bundle/conmon"
tar -C "$root" --owner 0 --group 0 --numeric-owner -cf "$archive" usr
