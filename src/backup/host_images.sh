# shellcheck shell=sh
# Writes the images of all containers on this host to standard output. Follows images.sh.
find_client
images=$(used)
# shellcheck disable=SC2086 # one word each
[ -z "$images" ] || save $images
