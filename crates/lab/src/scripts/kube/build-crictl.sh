# Builds crictl from its Go module. Arguments: the release, and the directory for the binary.
set -eu
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# The same flags as in build-modules.sh, so that the two share Go's build cache.
export CGO_ENABLED=0 GOTOOLCHAIN=local GOBIN="$2"
export GOFLAGS=-gcflags=all=-dwarf=false GOGC=400 GOMEMLIMIT=3GiB
go install -trimpath -ldflags '-s -w' "sigs.k8s.io/cri-tools/cmd/crictl@v$1"
