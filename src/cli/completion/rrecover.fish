# fish completion for rrecover: rrecover completions fish | source
function __rrecover_complete
    set -l words (commandline -opc)
    set -l word (commandline -ct)
    set -lx RRECOVER_COMPLETE (string join ' ' -- (string escape -- $words) "$word")
    set -l program (string replace -r '^~' $HOME -- $words[1])
    set -l candidates ($program 2>/dev/null)
    if set -q candidates[1]
        printf '%s\n' $candidates
    else
        set -l kept (string match -r -- '.*[=@]' "$word")
        for path in (__fish_complete_path (string replace -r -- '.*[=@]' '' "$word"))
            printf '%s\n' "$kept$path"
        end
    end
end
complete -c rrecover -f -k -a '(__rrecover_complete)'
