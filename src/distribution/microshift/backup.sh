# shellcheck shell=sh disable=SC2034,SC2154
files="$files /etc/microshift /var/lib/microshift/.nodename /var/lib/microshift/version /var/lib/microshift/resources"
