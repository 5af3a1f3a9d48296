# Builds Kubernetes, and the container runtime of its nodes, from their Go modules, in the working directory. Arguments:
# the releases of Kubernetes, containerd, runc, crictl and the CNI plugins, and the directory for the binaries.
set -eu
kubernetes=$1 containerd=$2 runc=$3 crictl=$4 plugins=$5 out=$6
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# Modules say which Go they need: an older one says so and fetches no other.
export CGO_ENABLED=0 GOTOOLCHAIN=local GOBIN="$out"
# The binaries are stripped, so the compiler need not write debug information. It is faster with more memory.
export GOFLAGS=-gcflags=all=-dwarf=false GOGC=400 GOMEMLIMIT=3GiB
mkdir -p "$out/cni" kubernetes
cd kubernetes

# Its parts are modules of their own, which it asks for under a version that nobody publishes.
source=$(go mod download -json "k8s.io/kubernetes@v$kubernetes" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
{
    printf 'module rrecover-lab/kubernetes\n\n'
    grep '^go ' "$source/go.mod"
    printf '\nrequire k8s.io/kubernetes v%s\n\n' "$kubernetes"
    sed -n 's/^\t\(k8s\.io\/[^ ]*\) => \.\/staging\/.*/\1/p' "$source/go.mod" | while read -r part; do
        printf 'replace %s => %s v0.%s\n' "$part" "$part" "${kubernetes#1.}"
    done
} >go.mod

# One program that is called by six names takes a quarter of the room of six.
cat >main.go <<'END'
// Every program of Kubernetes, by the name that it is called with.
package main

import (
	"context"
	"os"
	"path/filepath"
	_ "time/tzdata"

	"github.com/spf13/cobra"
	"k8s.io/component-base/cli"
	_ "k8s.io/component-base/logs/json/register"
	_ "k8s.io/component-base/metrics/prometheus/clientgo"
	_ "k8s.io/component-base/metrics/prometheus/version"
	"k8s.io/kubectl/pkg/cmd"
	apiserver "k8s.io/kubernetes/cmd/kube-apiserver/app"
	manager "k8s.io/kubernetes/cmd/kube-controller-manager/app"
	scheduler "k8s.io/kubernetes/cmd/kube-scheduler/app"
	kubeadm "k8s.io/kubernetes/cmd/kubeadm/app"
	failures "k8s.io/kubernetes/cmd/kubeadm/app/util/errors"
	kubelet "k8s.io/kubernetes/cmd/kubelet/app"
)

func main() {
	var command *cobra.Command
	switch filepath.Base(os.Args[0]) {
	case "kubeadm":
		failures.HandleError(kubeadm.Run())
		return
	case "kubelet":
		command = kubelet.NewKubeletCommand(context.Background())
	case "kube-apiserver":
		command = apiserver.NewAPIServerCommand()
	case "kube-controller-manager":
		command = manager.NewControllerManagerCommand()
	case "kube-scheduler":
		command = scheduler.NewSchedulerCommand()
	default:
		command = cmd.NewDefaultKubectlCommand()
	}
	os.Exit(cli.Run(command))
}
END
go mod tidy
minor=${kubernetes#1.}
flags='-s -w'
for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
    for value in "gitVersion=v$kubernetes" gitMajor=1 "gitMinor=${minor%%.*}" gitTreeState=clean; do
        flags="$flags -X $package.$value"
    done
done
go build -trimpath -ldflags "$flags" -o "$out/kubectl" .
# Whoever copies one of them gets a whole file.
for program in kubeadm kubelet kube-apiserver kube-controller-manager kube-scheduler; do
    ln "$out/kubectl" "$out/$program"
done
gcc -O2 -s -static -DVERSION="$kubernetes" -o "$out/pause" "$source/build/pause/linux/pause.c"

cd ..
for program in containerd ctr containerd-shim-runc-v2; do
    go install -trimpath -ldflags '-s -w' "github.com/containerd/containerd/v2/cmd/$program@v$containerd"
done
go install -trimpath -ldflags '-s -w' "sigs.k8s.io/cri-tools/cmd/crictl@v$crictl"
for plugin in main/bridge main/loopback ipam/host-local meta/portmap; do
    GOBIN="$out/cni" go install -trimpath -ldflags '-s -w' \
        "github.com/containernetworking/plugins/plugins/$plugin@v$plugins"
done
# Without seccomp no sandbox starts.
CGO_ENABLED=1 go install -trimpath -tags seccomp -ldflags "-s -w -X main.version=$runc" \
    "github.com/opencontainers/runc@v$runc"
