# The requests of a `Survey`. Each prints records: a line with a record separator (octal 036) and a name, followed by
# raw content. The Rust code interprets the records.

record() {
    printf '\036%s\n' "$1"
}

program() {
    command -v "$1" >/dev/null 2>&1
}

programs() {
    for item; do
        if program "$item"; then record "program $item"; fi
    done
}

exists() {
    for item; do
        if [ -e "$item" ]; then record "exists $item"; fi
    done
}

targets() {
    for item; do
        if [ -e "$item" ]; then
            record "target $item"
            readlink -f "$item"
        fi
    done
}

files() {
    for item; do
        if [ -f "$item" ] && [ -r "$item" ]; then
            record "$item"
            cat "$item" 2>/dev/null
        fi
    done
}

first_lines() {
    for item; do
        if [ -f "$item" ] && [ -r "$item" ]; then
            record "$item"
            line=
            { IFS= read -r line <"$item"; } 2>/dev/null
            printf '%s\n' "$line"
        fi
    done
}

file_or_exit() {
    if [ -e "$1" ]; then
        record "$1"
        cat "$1" || exit
    fi
}

# Usage: run NAME COMMAND... Leaves the exit code in `code`.
run() {
    item=$1 code=127
    shift
    program "$1" || return 0
    record "$item"
    "$@"
    code=$?
    record "exit $item"
    echo "$code"
}
