# Writes numbered keys in an endless loop, and records each one that etcd acknowledged. Runs in its own container,
# with PREFIX and etcdctl's configuration in the environment. A put that failed may still have been applied, so
# its key is skipped, never retried.
# After each put, it reads the highest number from whichever member answers.
number=0
while :; do
    number=$((number + 1))
    key=$(printf '%s%08d' "$PREFIX" "$number")
    if said=$(etcdctl put "$key" "$number" -w json 2>/writer/last-refusal); then
        said=${said#*\"revision\":}
        printf 'wrote %s %s\n' "$number" "${said%%[!0-9]*}" >>/writer/history
    fi
    if said=$(etcdctl get --prefix "$PREFIX" --sort-by KEY --order DESCEND --limit 1 --print-value-only 2>/dev/null); then
        printf 'read %s\n' "${said:-0}" >>/writer/history
    fi
    # The hosts need this machine's processor, too.
    sleep 0.1
done
