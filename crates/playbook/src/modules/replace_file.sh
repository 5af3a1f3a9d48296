# Atomically replaces a file with standard input, keeping its mode and owner.
replace_file() {
    target=$(readlink -f "$1" 2>/dev/null) || target=$1
    temporary=$target.rrecover-$$
    if [ -e "$target" ]; then cp -p "$target" "$temporary" || return; fi
    if ! { cat >"$temporary" && mv -f "$temporary" "$target"; }; then
        rm -f "$temporary"
        return 1
    fi
    restorecon "$target" 2>/dev/null || :
}
