# Builds the stand-in for kube-vip from the Go files in the working directory. Argument: the directory for the binary.
set -eu
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# The same flags as in build-crictl.sh, so that the two share Go's build cache.
export CGO_ENABLED=0 GOTOOLCHAIN=local GOFLAGS=-gcflags=all=-dwarf=false
go build -trimpath -ldflags '-s -w' -o "$1/kube-vip" ./*.go
