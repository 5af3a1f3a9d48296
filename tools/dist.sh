#!/bin/sh
# Builds the packages into dist/: dist.sh [x86_64] [aarch64]
# This machine's architecture is always built, because its binary writes the manual pages and completions.
# docs/install.md lists the files.
set -eu
cd "$(dirname "$0")/.."
umask 022

python_tools='maturin==1.17.3 ziglang==0.17.1'
nfpm=v2.49.1
# The release of Debian whose C library and CA certificates go into the image.
suite=bookworm

fail() {
    printf 'dist: %s\n' "$1" >&2
    exit 1
}

# Installs the pinned tools outside the tree, and puts them on the PATH.
install_tools() {
    # shellcheck disable=SC2086 # a list of packages
    venv=$(tests/tools/venv.sh dist "$python_tools" $python_tools)
    nfpm=$(tools/go-tool.sh github.com/goreleaser/nfpm/v2/cmd/nfpm "$nfpm")
    PATH=$venv:$PATH
}

# The only compilation. maturin links with zig against glibc 2.17, and checks that the binary needs nothing newer.
# The binary and the SBOM are taken from the wheel, so all packages have the same.
wheel() {
    rustup target add "$arch-unknown-linux-gnu"
    # Packages are built once and ahead of time, so all their code is optimized.
    RUSTFLAGS="${RUSTFLAGS-} -C opt-level=2" maturin build --release --locked --zig --bindings bin --compatibility manylinux2014 \
        --target "$arch-unknown-linux-gnu" --out "$out"
    python3 -m zipfile --extract "$out"/*_"$arch".whl "$work/wheel-$arch"
    install "$work/wheel-$arch"/*.data/scripts/rrecover "$work/rrecover"
    cp "$work/rrecover" "$out/rrecover-$version-linux-$arch"
    cp "$work/wheel-$arch"/*.dist-info/sboms/rrecover.cyclonedx.json "$out/rrecover-$version-linux-$arch.cdx.json"
}

documents() {
    cp LICENSE "$work"
    "$work/rrecover" man --install "$work/man" >/dev/null
    gzip -9n "$work"/man/*.1
    for shell in bash fish zsh; do
        "$work/rrecover" completions "$shell" >"$work/completions.$shell"
    done
}

system_packages() {
    for format in deb rpm; do
        env -C "$work" GOARCH="$goarch" VERSION="$version" \
            "$nfpm" package --config "$PWD/tools/nfpm.yaml" --packager "$format" --target "$out"
    done
}

# The binary, glibc and CA certificates, without a base image. Nothing is run in it, so any architecture will do.
image() {
    debian=$work/debian-$arch root=$work/root-$arch layout=$work/image-$arch
    mmdebstrap --quiet --variant=extract --architectures="$goarch" --include=libc6,ca-certificates \
        "$suite" "$debian.tar"
    mkdir -p "$debian" "$root/etc/ssl/certs" "$root/root"
    mkdir -m 1777 "$root/tmp"
    tar -xf "$debian.tar" -C "$root" --wildcards './lib*' ./usr/share/doc/libc6/copyright
    tar -xf "$debian.tar" -C "$debian" ./usr/share/ca-certificates
    cat "$debian"/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
    cp "$work/rrecover" LICENSE "$root"
    umoci init --layout "$layout"
    umoci new --image "$layout:image"
    umoci insert --rootless --image "$layout:image" "$root" /
    umoci config --image "$layout:image" --os linux --architecture "$goarch" \
        --config.entrypoint /rrecover --config.env HOME=/root
    skopeo copy --quiet "oci:$layout:image" "docker-archive:$out/rrecover-$version-image-$arch.tar:rrecover:$version"
}

[ $# -gt 0 ] || set -- x86_64 aarch64
architectures=$(uname -m)
for arch in "$architectures" "$@"; do
    case $arch in
    x86_64 | aarch64) [ "$arch" = "$(uname -m)" ] || architectures="$(uname -m) $arch" ;;
    *) fail "there are no packages for $arch, only for x86_64 and aarch64" ;;
    esac
done
for tool in micromamba go; do
    command -v "$tool" >/dev/null || fail "$tool is not installed; see docs/install.md"
done
install_tools

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
out=$work/dist
for arch in $architectures; do
    case $arch in x86_64) goarch=amd64 ;; aarch64) goarch=arm64 ;; esac
    wheel
    [ -d "$work/man" ] || documents
    system_packages
    image
done
(cd "$out" && sha256sum rrecover* >SHA256SUMS)
# Last, so that a failed build leaves the previous packages whole.
rm -rf dist
mv "$out" dist
ls dist
