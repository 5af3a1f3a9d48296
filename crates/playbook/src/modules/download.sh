# Replaces $dest with $body if their content differs. An existing file keeps its owner and mode. Inputs: body, dest,
# dir (that of $dest), d (a directory to remove, or empty), mask (a umask, or empty), backup (empty for no), and the
# functions of `survey.sh`.
# shellcheck disable=SC2154

tmp=$dir/.rrecover-$$.${dest##*/}
if [ -d "$dir/" ] && ! { [ -f "$dest" ] && cmp -s "$body" "$dest"; }; then
    trap 'rm -rf -- "$tmp" ${d:+"$d"}' EXIT
    (umask "${mask:-$(umask)}" && : >"$tmp") || exit
    if [ -f "$dest" ]; then
        chown "$(stat -L -c %u:%g "$dest")" "$tmp" 2>/dev/null
        chmod "$(stat -L -c %a "$dest")" "$tmp" || exit
        if [ -n "$backup" ]; then
            kept=$dest.$$.$(date +%Y-%m-%d@%H:%M:%S)~
            cp -p -- "$dest" "$kept" || exit
            run backup printf %s "$kept"
        fi
    fi
    cat "$body" >"$tmp" || exit
    sync "$tmp" 2>/dev/null || sync
    mv -f -- "$tmp" "$dest" || exit
    restorecon "$dest" 2>/dev/null
    record changed
fi
