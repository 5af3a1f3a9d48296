# The requests of `setup` that depend on each other's results, and would otherwise need a second round trip.
# Inputs: patience (timeout in seconds for commands that may hang), and the functions of `survey.sh`.
# shellcheck disable=SC2154

# Resolves the host's name, and then its first address.
host_names() {
    record 'names of this host'
    address=$(timeout "$patience" getent ahosts "$(uname -n)" 2>/dev/null)
    if [ -n "$address" ]; then timeout "$patience" getent hosts "${address%%[[:space:]]*}"; fi
}

# Prints the login name, and the accounts with that name or the effective user ID.
accounts() {
    login=${LOGNAME:-${USER:-${LNAME:-${USERNAME:-$(id -un)}}}}
    run login printf %s "$login"
    if program getent; then
        run accounts timeout "$patience" getent passwd "$login" "$(id -u)"
    else
        run accounts cat /etc/passwd
    fi
}

# Prints the files of local facts in a directory. For an executable, prints its output, then its errors and exit code.
local_facts() {
    for file in "$1"/*.fact; do
        [ -e "$file" ] || [ -L "$file" ] || continue
        record "local $file"
        case $(stat -L -c %A "$file" 2>/dev/null) in
        '') record "local status $file" ;;
        ???[xs]*)
            { status=$("$file" 2>&1 >&3 3>&-; printf '\n%s' "$?"); } 3>&1
            record "local status $file"
            printf '%s' "$status"
            ;;
        *) cat "$file" 2>/dev/null ;;
        esac
    done
}

sizes() {
    timeout "$patience" stat -f -c '%S %s %b %a %c %d %n' "$@" 2>/dev/null
}

# Prints the mount table, and the sizes of the file systems of devices and servers. `stat` on any other one could
# trigger an automount. Each server is queried in parallel, so that one that hangs does not delay the others.
mounts() {
    table=/etc/mtab
    [ -e "$table" ] || table=/proc/mounts
    record mounts
    cat "$table"
    record 'sizes of file systems'
    while read -r device place kind _; do
        case $device in /* | \\* | *:/*) ;; *) continue ;; esac
        [ "$kind" != none ] || continue
        case $place in
        *\\*) place=$(printf '%b' "$(printf '%s' "$place" | sed 's/\\/\\0/g')") ;;
        esac
        case $device in
        *:/* | //*) { sizes "$place" || [ "$?" -ne 124 ] || printf 'timeout %s\n' "$place"; } </dev/null & ;;
        *) set -- "$@" "$place" ;;
        esac
    done <"$table"
    if [ "$#" -gt 0 ]; then sizes "$@"; fi
    wait
}
