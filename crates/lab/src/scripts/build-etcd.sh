# Builds etcd's binaries from its Go modules, in the working directory. Arguments: the release, the output directory.
# `go install` refuses etcd's modules because of their `replace` directives, so a temporary module requires them.
set -eu
release=$1 out=$2
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# If the installed Go is too old for a module, fail instead of downloading another toolchain.
export CGO_ENABLED=0 GOTOOLCHAIN=local
# The binaries are stripped, so the compiler need not write debug information. It is faster with more memory.
export GOFLAGS=-gcflags=all=-dwarf=false GOGC=400 GOMEMLIMIT=3GiB
mkdir module
cd module
go mod init rrecover-lab/etcd
go get "go.etcd.io/etcd/server/v3@v$release" "go.etcd.io/etcd/etcdctl/v3@v$release" \
    "go.etcd.io/etcd/etcdutl/v3@v$release"
mkdir "$out"
go build -trimpath -ldflags '-s -w' -o "$out/etcd" go.etcd.io/etcd/server/v3
for program in etcdctl etcdutl; do
    go build -trimpath -ldflags '-s -w' -o "$out/$program" "go.etcd.io/etcd/$program/v3"
done
