# shellcheck shell=sh
# Prints a snapshot of data that was moved aside, if its revision is above $known. Requires scratch.sh; the function
# `take` consists of take.sh and save.sh.
: inputs "${known-}"
: outputs "${check-} ${directory-} ${wanted-}"

work=$(mktemp -d /var/tmp/rrecover-aside.XXXXXX)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT PIPE TERM
directory=$work/snapshot file=$work/snapshot/etcd.db wanted=stopped check=no

# take.sh calls `client` if a process has the data open. This one needs no certificate.
client() { timeout 15 etcdctl --dial-timeout=3s --command-timeout=5s "$@"; }
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY

take >"$work/said"
if grep -qx how=started "$work/said" && ! grep -q '^doubt=' "$work/said"; then printf '\ncomplete\n' >&2; fi

tool=etcdutl
command -v etcdutl >/dev/null 2>&1 || tool=etcdctl
revision=$("$tool" snapshot status "$file" -w json 2>/dev/null | sed -n 's/.*"revision":\([0-9]*\).*/\1/p')
if [ -z "$revision" ] || [ "$revision" -gt "$known" ]; then cat "$file"; fi
