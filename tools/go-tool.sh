#!/bin/sh
# Prints the path of a tool that is written in Go: go-tool.sh PACKAGE VERSION
# Builds it first if it is not there: outside the tree, once for each machine.
set -eu

name=${1##*/}
root=${RRECOVER_CACHE:-$HOME/.cache/rrecover}/$name-$2
[ -x "$root/$name" ] || GOBIN=$root go install "$1@$2" >&2
echo "$root/$name"
