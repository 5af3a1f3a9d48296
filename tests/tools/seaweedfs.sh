#!/bin/sh
# Prints the path of SeaweedFS, a real S3 server: the one in PATH, or else conda-forge's, which is fetched once.
set -eu

! command -v weed || exit 0
version=4.18
target=${RRECOVER_CACHE:-$HOME/.cache/rrecover}/seaweedfs-$version
mkdir -p "${target%/*}"
exec 9>"$target.lock"
flock 9
if [ ! -x "$target/bin/weed" ]; then
	command -v micromamba >/dev/null || { echo 'seaweedfs.sh: needs weed or micromamba in PATH' >&2 && exit 1; }
	micromamba create --yes --quiet --prefix "$target" --channel conda-forge "seaweedfs=$version" >&2
fi
printf '%s\n' "$target/bin/weed"
