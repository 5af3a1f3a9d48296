# Makes the account changes that the host's own tools do not cover. Reads the password hash, already locked if
# requested, from standard input. Inputs: name, skeleton.
# shellcheck disable=SC2154

IFS= read -r hash || :

set_password() {
    printf '%s:%s\n' "$name" "$hash" | chpasswd -e
}

# Usage: make_home PATH UID:GID MODE. Leaves a directory alone that `usermod` has just moved there.
make_home() {
    if [ -e "$1" ]; then return; fi
    mkdir -p "$1" || return
    if [ -d "$skeleton" ]; then cp -a "$skeleton/." "$1/" || return; fi
    chown -hR "$2" "$1" && chmod "$3" "$1"
}

# Usage: make_key PATH UID:GID OPTION...
make_key() {
    file=$1 owner=$2
    shift 2
    if [ ! -d "${file%/*}" ]; then
        mkdir -m 0700 "${file%/*}" && chown "$owner" "${file%/*}" || return
    fi
    rm -f "$file" "$file.pub"
    ssh-keygen -q -N '' -f "$file" "$@" </dev/null && chown "$owner" "$file" "$file.pub"
}
