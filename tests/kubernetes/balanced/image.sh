# shellcheck shell=sh
# Prints the archive of the image lab.invalid/balancer:1, which has Debian's keepalived and HAProxy.
set -eu
bin=$(sh tests/tools/debian.sh balancer bookworm genhash keepalived haproxy liblua5.3-0 libnftnl11 libmnl0 libnl-3-200 \
	libnl-genl-3-200 libopentracing-c-wrapper0 libopentracing1 libpci3 libperl5.36 libsensors5 libsnmp40 libwrap0 libnsl2)
packages=${bin%/usr/bin} root=$(mktemp -d)
trap 'rm -rf "$root"; docker rmi lab.invalid/balancer:1 >/dev/null' EXIT
export LD_LIBRARY_PATH="$packages/usr/lib/x86_64-linux-gnu:$packages/lib/x86_64-linux-gnu"
mkdir "$root/lib" "$root/lib64" "$root/run" "$root/tmp"
cp "$packages/usr/sbin/keepalived" "$packages/usr/sbin/haproxy" "$root"
ldd "$root/keepalived" "$root/haproxy" | sed -n 's,.* => \(/[^ ]*\) .*,\1,p' | sort -u | xargs cp -t "$root/lib"
cp /lib64/ld-linux-x86-64.so.2 "$root/lib64"
tar -C "$root" -cf - . | docker import - lab.invalid/balancer:1 >/dev/null
docker save lab.invalid/balancer:1
