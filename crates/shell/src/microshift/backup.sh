# shellcheck shell=sh
files="$files /etc/microshift /var/lib/microshift/.nodename /var/lib/microshift/version /var/lib/microshift/resources"
