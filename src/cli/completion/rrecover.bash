# bash completion for rrecover: source <(rrecover completions bash)
_rrecover() {
    local line=${COMP_LINE:0:COMP_POINT} candidate
    local word=${line##* }
    # bash replaces only what follows the last `=` or `:` of a word, which is $2.
    local kept=${word%"$2"}
    COMPREPLY=()
    while IFS=$'\t' read -r candidate _; do
        COMPREPLY+=("${candidate#"$kept"}")
    done < <(RRECOVER_COMPLETE=$line "${1/#\~/$HOME}" 2>/dev/null)
    [[ ${COMPREPLY[0]-} != *= ]] || compopt -o nospace
}
complete -F _rrecover -o bashdefault -o default rrecover
