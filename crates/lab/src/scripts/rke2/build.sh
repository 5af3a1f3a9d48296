# Builds the supervisor of the stand-in for RKE2 from the Go files in ./rke2, inside a copy of k3s's module. Arguments:
# the module's version, the tags of the images of Kubernetes, etcd and pause, and the directory for the binary.
set -eu
version=$1 kubernetes=$2 etcd=$3 pause=$4 out=$5
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# With the options and tags of build-k3s.sh, Go compiles their packages only once.
export GOTOOLCHAIN=local CGO_ENABLED=1 GOFLAGS=-gcflags=all=-dwarf=false GOGC=400 GOMEMLIMIT=3GiB
go mod download "github.com/k3s-io/k3s@$version"
cp -r --no-preserve=mode "$(go env GOMODCACHE)/github.com/k3s-io/k3s@$version" k3s
mv rke2 k3s/cmd/
names=github.com/k3s-io/k3s/pkg/version
go build -C k3s -mod=mod -trimpath -buildvcs=false -o "$out/rke2" \
	-tags 'ctrd netcgo osusergo providerless urfave_cli_no_docs sqlite_omit_load_extension static_build' \
	-ldflags "-s -w -X $names.Program=rke2 -X $names.Version=v$kubernetes+stand-in -X $names.UpstreamGolang=$(go env GOVERSION)
		-X main.kubernetesTag=$kubernetes -X main.etcdTag=$etcd -X main.pauseTag=$pause
		-extldflags '-static -lm -ldl -lpthread'" ./cmd/rke2
