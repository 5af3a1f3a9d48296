# Builds the add-ons from their Go modules, in the working directory. Arguments: the releases of Kubernetes, CoreDNS,
# Flannel, metrics-server and local-path-provisioner, and the directory that gets bin/ and manifests/.
set -eu
kubernetes=$1 coredns=github.com/coredns/coredns@v$2 flannel=github.com/flannel-io/flannel@v$3
metrics=sigs.k8s.io/metrics-server@v$4 storage=github.com/rancher/local-path-provisioner@v$5 out=$6
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
export CGO_ENABLED=0 GOTOOLCHAIN=local GOBIN="$out/bin"
# With the flags of build-modules.sh, whose compiled packages Go would not reuse otherwise.
export GOFLAGS='-trimpath -gcflags=all=-dwarf=false' GOGC=400 GOMEMLIMIT=3GiB
mkdir -p "$out/manifests" module/coredns module/flanneld

# Prints the directory of a module.
sources() { go mod download -json "$1" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p' | grep .; }

cp --no-preserve=mode -r "$(sources "$metrics")/manifests/base" "$out/manifests/metrics-server"
cp --no-preserve=mode "$(sources "$flannel")/Documentation/kube-flannel.yml" \
    "$(sources "$storage")/deploy/local-path-storage.yaml" "$out/manifests/"

# Without the plugins and backends that need the SDK of a cloud, or a C compiler.
{
    printf 'package main\nimport "github.com/coredns/coredns/coremain"\n'
    printf 'import _ "github.com/coredns/coredns/plugin/%s"\n' cache errors health kubernetes ready
    printf 'func main() { coremain.Run() }\n'
} >module/coredns/main.go
sed '\|_ ".*/pkg/backend/|{/vxlan/!d;}' "$(sources "$flannel")/main.go" >module/flanneld/main.go

# With Kubernetes' versions of all libraries, which are compiled already. CoreDNS needs a newer caddy.
sed -n -e '/coredns\/caddy/d; / v0\.0\.0$/d; s|^module .*|module rrecover-lab/addons|p; /^go /p' \
    -e 's|^\t\([^ ]*\) \(v[^ ]*\).*|replace \1 => \1 \2|p' \
    -e "s|^\t\([^ ]*\) => \./staging/.*|replace \1 => \1 v0.${kubernetes#1.}|p" \
    "$(sources "k8s.io/kubernetes@v$kubernetes")/go.mod" >module/go.mod
go -C module mod edit -require "k8s.io/kubernetes@v$kubernetes" -require "$coredns" -require "$flannel" -require "$storage"
go -C module install -mod=mod -ldflags '-s -w' ./coredns ./flanneld k8s.io/kubernetes/cmd/kube-proxy "${storage%@*}"

# Its generated OpenAPI definitions belong to its own versions.
go install -ldflags '-s -w' "${metrics%@*}/cmd/metrics-server@${metrics#*@}"
