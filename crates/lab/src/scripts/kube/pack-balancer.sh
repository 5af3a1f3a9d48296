# Packs haproxy and the libraries that a base system lacks. Arguments: the unpacked Debian packages, the
# archive.
set -eu
packages=$1 archive=$2
# /lib is a link on a host; what would make it a directory stays behind.
tar -C "$packages" --owner 0 --group 0 --numeric-owner --exclude usr/share -cf "$archive" usr
