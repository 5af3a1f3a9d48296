#compdef rrecover
# zsh completion for rrecover: source <(rrecover completions zsh)
_rrecover() {
    local line="${words[1,CURRENT-1]} $IPREFIX$PREFIX" candidate about
    local -a whole assignments
    RRECOVER_COMPLETE=$line ${~words[1]} 2>/dev/null | while IFS=$'\t' read -r candidate about; do
        if [[ $candidate == *= ]]; then
            assignments+=("${candidate//:/\\:}${about:+:$about}")
        else
            whole+=("${candidate//:/\\:}${about:+:$about}")
        fi
    done
    if (($#whole + $#assignments)); then
        _describe -V rrecover whole -- assignments -S ''
    else
        compset -P '*[=@]'
        _files
    fi
}

# From a file in $fpath, this script is itself the function.
if [[ $funcstack[1] == _rrecover ]]; then
    _rrecover "$@"
else
    compdef _rrecover rrecover
fi
