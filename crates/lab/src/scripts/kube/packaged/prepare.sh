# Makes the lab's repository the only apt source of a new host.
: inputs "${mount-}"
set -eu
umask 022
echo "deb [trusted=yes] file:$mount/packages ./" >/etc/apt/sources.list
# The hosts share one disk, which is discarded with the lab.
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/lab
apt-get -qq update </dev/null
