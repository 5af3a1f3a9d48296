#!/bin/sh
# Runs a pinned version of a linter: run-tool.sh NAME ARGUMENT...
# Installs it first, outside the tree and once for each machine: conda-forge's binary if micromamba is there, which takes
# seconds, and otherwise from its source, which takes minutes.
set -eu

name=$1
shift
case $name in
    actionlint) version=1.7.12 ;;
    cargo-deny) version=0.19.0 ;;
    *) echo "run-tool.sh: no version of $name is pinned" >&2 && exit 1 ;;
esac
root=${RRECOVER_CACHE:-$HOME/.cache/rrecover}/$name-$version

fetch() {
    command -v micromamba >/dev/null &&
        timeout 600 micromamba create --yes --quiet --prefix "$root" --channel conda-forge "$name=$version"
}

build() {
    # The settings for our own build do not apply to it.
    unset RUSTC_WORKSPACE_WRAPPER CARGO_TARGET_DIR
    case $name in
        actionlint) GOBIN=$root/bin go install "github.com/rhysd/actionlint/cmd/actionlint@v$version" ;;
        *) cargo install --quiet --locked --debug --root "$root" "$name@$version" ;;
    esac
}

[ -x "$root/bin/$name" ] || fetch >&2 || (build >&2)
exec "$root/bin/$name" "$@"
