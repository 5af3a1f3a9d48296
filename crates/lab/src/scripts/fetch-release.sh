# Downloads a release archive and checks it against the published SHA256SUMS. Arguments: the release's URL, the
# archive's name without its platform, the directory for the binaries.
set -eu
page=$1 name=$2 out=$3
case $(uname -m) in
x86_64) platform=linux-amd64 ;;
aarch64) platform=linux-arm64 ;;
*) platform=linux-$(uname -m) ;;
esac
archive=$name-$platform.tar.gz
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
for file in SHA256SUMS "$archive"; do
    curl --silent --show-error --fail --location --connect-timeout 10 --output "$file" "$page/$file"
done
grep " $archive\$" SHA256SUMS | sha256sum --check --quiet
tar -xzf "$archive"
mkdir "$out"
for program in "$name-$platform"/*; do
    [ ! -f "$program" ] || [ ! -x "$program" ] || mv "$program" "$out/"
done
