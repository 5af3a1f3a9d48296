# Reads users and groups from the host's own files, or from a directory service through getent.

PATH=$PATH:/sbin:/usr/sbin:/usr/local/sbin
export PATH

record() {
    printf '\036%s\n' "$1"
}

# The lines of a table, passwd or group, that have a name or a number.
entry() {
    if command -v getent >/dev/null 2>&1; then
        getent "$1" "$2"
        return
    fi
    while IFS= read -r line; do
        case $line in "$2":* | *:*:"$2":*) printf '%s\n' "$line" ;; esac
    done <"/etc/$1"
}

# A whole table.
table() {
    if command -v getent >/dev/null 2>&1; then getent "$1"; else cat "/etc/$1"; fi
}

# Which of these programs there are.
programs() {
    for program; do
        if command -v "$program" >/dev/null 2>&1; then record "program $program"; fi
    done
}
