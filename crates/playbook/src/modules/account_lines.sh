# Usage: entries passwd|group [KEY]. Prints the table, or its entries with that name or number. Uses getent if it is
# installed, which also covers directory services.
entries() {
    if command -v getent >/dev/null 2>&1; then
        getent "$@"
    elif [ "$#" -eq 1 ]; then
        cat "/etc/$1"
    else
        while IFS= read -r line; do
            case $line in "$2":* | *:*:"$2":*) printf '%s\n' "$line" ;; esac
        done <"/etc/$1"
    fi
}
