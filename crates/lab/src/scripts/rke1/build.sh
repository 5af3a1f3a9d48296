# Builds RKE 1 from its Go module, and gets kube-proxy from conda-forge. Works in the working directory. Arguments: the
# releases of RKE and of Kubernetes, and the directory for the binaries.
set -eu
release=$1 kubernetes=$2 out=$3
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
micromamba create --quiet --yes --no-deps --prefix "$PWD/conda" --override-channels --channel conda-forge \
	"kubernetes-node=$kubernetes" </dev/null
install conda/bin/kube-proxy "$out/"

# If the installed Go is too old for a module, fail instead of downloading another toolchain.
export CGO_ENABLED=0 GOTOOLCHAIN=local GOFLAGS=-gcflags=all=-dwarf=false GOGC=400
# A writable copy: a module that replaces others cannot be installed by its name.
cp -r "$(go mod download -json "github.com/rancher/rke@v$release" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')" source
chmod -R u+w source
cd source
go build -mod=mod -trimpath -buildvcs=false -ldflags "-s -w -X main.VERSION=v$release" -o "$out/rke" .
