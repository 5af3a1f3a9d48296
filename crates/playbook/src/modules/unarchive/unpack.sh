# Unpacks $archive (standard input if that is empty) into $dest, unless all of it is already there. by_tar and by_unzip
# call those tools with the task's options. $owner, $group and $mode mean that those attributes are set afterwards, so
# they do not count as differences. The archive exists only during this script, so the comparison is made here. Needs
# the functions of `survey.sh`.
# shellcheck shell=sh disable=SC2154 disable=SC2016
[ -d "$dest" ] || exit 47
d=$(mktemp -d) || exit
trap 'rm -rf -- "$d"' EXIT
trap "exit 129" HUP; trap "exit 143" TERM
if [ -z "$archive" ]; then
    archive=$d/source
    cat > "$archive" || exit
fi
[ -f "$archive" ] || exit 48
[ -s "$archive" ] || exit 49
zip=
case $(od -An -N6 -tx1 "$archive") in
    ' 50 4b'*) handler=ZipArchive ;;
    ' 1f 8b'*) handler=TgzArchive zip=-z ;;
    ' 42 5a 68'*) handler=TarBzipArchive zip=-j ;;
    ' fd 37 7a 58 5a 00') handler=TarXzArchive zip=-J ;;
    ' 28 b5 2f fd'*) handler=TarZstdArchive zip=--zstd ;;
    *) handler=TarArchive ;;
esac
run handler echo $handler
run zip printf %s "$zip"

# Everything in $d/tree that $dest has not, or has otherwise.
compare() {
    cd "$d/tree" || exit
    find . -exec sh -c '
for path do
    to=$0/${path#./}
    if [ -L "$path" ]; then
        [ -L "$to" ] && [ "$(readlink "$path")" = "$(readlink "$to")" ] || echo "$path"
    elif [ -d "$path" ]; then
        [ -d "$to" ] || echo "$path"
    elif [ -f "$path" ]; then
        if [ -f "$to" ] && cmp -s "$path" "$to"; then
            [ -n "$mode" ] || [ "$(stat -c %a "$path")" = "$(stat -c %a "$to")" ] || echo "$path"
        elif [ -z "$newer" ] || [ ! "$to" -nt "$path" ]; then
            echo "$path"
        fi
    fi
done' "$dest" {} + > "$d/differences"
    cd / || exit
}
export mode newer

if [ $handler = ZipArchive ]; then
    record program
    command -v unzip || exit 50
    mkdir "$d/tree" && by_unzip -q -o -d "$d/tree" >&2 || exit 1
    record files
    (cd "$d/tree" && find . ! -path .)
    compare
else
    record program
    command -v tar || exit 51
    [ -z "$check" ] || exit 0
    gnu=
    case $(tar --version 2> /dev/null) in *GNU*) gnu=1 ;; esac
    more=
    if [ -n "$newer" ]; then
        [ -n "$gnu" ] || exit 52
        more=--keep-newer-files
    fi
    record files
    # shellcheck disable=SC2086
    by_tar -t $zip || exit 1
    if [ -n "$gnu" ]; then
        pattern=": (Mod time differs|Symlink differs|Contents differ|Size differs)$"
        pattern="$pattern|: Warning: Cannot stat: No such file or directory$|: Invalid (owner|group)"
        if [ "$(id -u)" = 0 ]; then
            [ -n "$owner" ] || pattern="$pattern|: Uid differs$"
            [ -n "$group" ] || pattern="$pattern|: Gid differs$"
        fi
        [ -n "$mode" ] || pattern="$pattern|: Mode differs$"
        # shellcheck disable=SC2086
        by_tar --diff -C "$dest" $zip $more > "$d/said" 2>&1
        grep -v ": : Warning: Cannot stat" "$d/said" | grep -E "$pattern" > "$d/differences"
    else
        # shellcheck disable=SC2086
        mkdir "$d/tree" && by_tar -x -C "$d/tree" $zip >&2 || exit 1
        compare
    fi
fi
run differences cat "$d/differences"
if [ -s "$d/differences" ] && [ -z "$check" ]; then
    if [ $handler = ZipArchive ]; then
        by_unzip -q ${newer:+-u} -o -d "$dest" >&2 || exit 1
    else
        # shellcheck disable=SC2086
        by_tar -x -C "$dest" $zip $more >&2 || exit 1
    fi
fi
