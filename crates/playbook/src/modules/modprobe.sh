# Reports whether a kernel module is present and how it is configured for the next boot. Input: name.
# shellcheck disable=SC2154

record() {
    printf '\036%s\n' "$1"
}

short=$(printf '%s' "$name" | tr - _)
while read -r module rest; do
    if [ "$module" = "$short" ]; then record loaded; fi
done </proc/modules
built_in=/lib/modules/$(uname -r)/modules.builtin
if [ -r "$built_in" ]; then
    while IFS= read -r module; do
        case $module in */"$name.ko") record loaded ;; esac
    done <"$built_in"
fi
for file in /etc/modules-load.d/* /etc/modprobe.d/*; do
    if [ -f "$file" ]; then
        record "file $file"
        cat "$file" || exit
    fi
done
exit 0
