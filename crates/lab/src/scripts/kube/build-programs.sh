# Builds Kubernetes from Debian's source package. Arguments: the unpacked source, the root of a Go
# tool chain, the vendored package that is too old for that Go, its newer source, and where the
# programs go. The Go tool chain may be newer than that Kubernetes by years: vendored reflect2
# reads Go's own data structures and panics on those of Go 1.18 and later.
set -eu
source=$1 go=$2 newer=$3 out=$4
programs='kubeadm kubelet kube-apiserver kube-controller-manager kube-scheduler'

cd "$source"
old=vendor/github.com/modern-go/reflect2
rm -f "$old"/*.go "$old"/*.s
cp "$newer"/*.go "$newer"/*.s "$old"/

mkdir -p .go/src/k8s.io
ln -sfn ../../.. .go/src/k8s.io/kubernetes
export GOROOT="$go" GOPATH="$PWD/.go" GOCACHE="$PWD/.go/cache" CGO_ENABLED=0 GO111MODULE=off
export PATH="$go/bin:$PATH"
unset GOFLAGS
what=''
for program in $programs; do
    what="$what cmd/$program"
done
make WHAT="$what"

mkdir "$out"
for program in $programs; do
    cp "_output/bin/$program" "$out/"
done
gcc -O2 -s -static -DVERSION=3.2 -o "$out/pause" build/pause/linux/pause.c
