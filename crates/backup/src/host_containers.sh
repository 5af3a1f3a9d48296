# shellcheck shell=sh
# Prints the output of `docker inspect` for the containers that no kubelet manages.
command -v docker >/dev/null 2>&1 || exit 0
containers=$(docker ps -a --no-trunc --format '{{.ID}} {{.Label "io.kubernetes.pod.uid"}}' | awk 'NF == 1')
[ -n "$containers" ] || exit 0
# One that has gone since it was listed is an error to Docker, which describes the others all the same.
# shellcheck disable=SC2086 # one word each
{ errors=$(docker inspect $containers 2>&1 >&3) && exit; } 3>&1
printf '%s\n' "$errors" | grep -vi 'no such ' >&2 && exit 1
exit 0
