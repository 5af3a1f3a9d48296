# shellcheck shell=sh
# Prints a snapshot of data that was moved aside, if its revision is above $known. Requires scratch.sh; the function
# `take` consists of take.sh and save.sh.
: inputs "${known-}"
: outputs "${check-} ${directory-} ${wanted-}"

work=$(mktemp -d /var/tmp/rrecover-aside.XXXXXX)
remove_at_exit "$work"
directory=$work/snapshot file=$work/snapshot/etcd.db wanted=stopped check=no

# take.sh calls `client` if a process has the data open. This one needs no certificate.
client() { timeout 15 etcdctl --dial-timeout=3s --command-timeout=5s "$@"; }

take >"$work/said"
if grep -qx how=started "$work/said" && ! grep -q '^doubt=' "$work/said"; then printf '\ncomplete\n' >&2; fi

tool=etcdutl
command -v etcdutl >/dev/null 2>&1 || tool=etcdctl
# The fields are the hash, the revision, and the counts of keys and bytes.
revision=$("$tool" snapshot status "$file" 2>/dev/null | sed -n 's/^[0-9a-f]*, \([0-9]*\),.*/\1/p')
if [ -z "$revision" ] || [ "$revision" -gt "$known" ]; then cat "$file"; fi
