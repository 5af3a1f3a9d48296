# Builds k3s from its Go module, in the working directory. Arguments: the module's version, the release that k3s calls
# itself, and the directory for the binary. The components that k3s bundles for nodes are left out.
set -eu
version=$1 release=$2 out=$3
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# Modules say which Go they need: an older one says so and fetches no other.
export GOTOOLCHAIN=local CGO_ENABLED=1
# The binary is stripped, so the compiler need not write debug information. It is faster with more memory.
export GOFLAGS=-gcflags=all=-dwarf=false GOGC=400 GOMEMLIMIT=3GiB
# A copy that can be written to: a module that replaces parts of others cannot be installed by its name.
cp -r "$(go mod download -json "github.com/k3s-io/k3s@$version" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')" k3s
chmod -R u+w k3s
cd k3s
cp -r manifests/* pkg/deploy/embed/
# It wants to be told which Go it was built with.
settings="-s -w -X github.com/k3s-io/k3s/pkg/version.UpstreamGolang=$(go env GOVERSION)"
for name in github.com/k3s-io/k3s/pkg/version.Version k8s.io/client-go/pkg/version.gitVersion \
	k8s.io/component-base/version.gitVersion; do
	settings="$settings -X $name=$release"
done
mkdir -p "$out"
go build -mod=mod -trimpath -buildvcs=false -o "$out/k3s" \
	-tags 'ctrd netcgo osusergo providerless urfave_cli_no_docs sqlite_omit_load_extension static_build' \
	-ldflags "$settings -extldflags '-static -lm -ldl -lpthread'" ./cmd/server
