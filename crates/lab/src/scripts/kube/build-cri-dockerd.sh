# Builds cri-dockerd from its Go module, in the working directory. Arguments: its release, and the archive, rooted at /.
set -eu
release=$1 archive=$2
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# If the installed Go is too old for a module, fail instead of downloading another toolchain.
export CGO_ENABLED=0 GOTOOLCHAIN=local
unset GOFLAGS
module=$(go mod download -json "github.com/Mirantis/cri-dockerd@v$release")
cp -r "$(printf '%s' "$module" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')" source
chmod -R u+w source
rm -rf source/vendor
mkdir -p root/usr/local/bin
(cd source && go build -mod=mod -trimpath -ldflags '-s -w' -o ../root/usr/local/bin/cri-dockerd .)
tar -C root --owner 0 --group 0 --numeric-owner -cf "$archive" usr
