# Defines functions that write images to /images in the format of `docker save`: the lab has no registry, so images are
# copied to the hosts. Scripts that use them run in a container of the host image.
set -eu
architecture=$(dpkg --print-architecture)
cd "$(mktemp -d)"

# Copies programs and what they are linked with into ./root.
collect() {
    for program; do
        ldd "$program" 2>/dev/null | grep -o '/[^ ]*' || :
    done | sort -u | while read -r library; do
        mkdir -p "root${library%/*}"
        cp -L "$library" "root$library"
    done
}

put() {
    mkdir -p "root${2%/*}"
    cp -L "$1" "root$2"
}

# Makes a layer of ./root, and adds it to those of the next image.
layer() {
    tar -C root --owner 0 --group 0 --numeric-owner --sort name --mtime @0 -cf layer .
    layer=$(sha256sum layer | cut -d ' ' -f 1)
    mv layer "$layer.tar"
    layers="$layers $layer"
    rm -rf root
}

# Prints a JSON array with a string for each layer, in the printf format $1.
each_layer() {
    # shellcheck disable=SC2059,SC2086 # the format is the argument, and digests have no blanks
    printf '[%s]' "$(printf "\"$1\"," $layers | sed 's/,$//')"
}

# Prints the configuration of an image of the layers. Arguments: its architecture, its command as JSON, and `Entrypoint`
# if arguments do not replace that command.
configuration() {
    cat <<JSON
{"architecture":"$1","os":"linux","created":"1970-01-01T00:00:00Z",
 "config":{"Env":["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],"${3:-Cmd}":$2},
 "rootfs":{"type":"layers","diff_ids":$(each_layer sha256:%s)},
 "history":$(each_layer %.0s | sed 's/""/{"created":"1970-01-01T00:00:00Z"}/g')}
JSON
}

# Adds an image of the layers that were made since the last one. Arguments: its name, then the last two of
# `configuration`.
image() {
    config=config-$(printf '%s' "$1" | tr -c '[:alnum:]' -).json
    configuration "$architecture" "$2" "${3-}" >"$config"
    images="${images:+$images,}{\"Config\":\"$config\",\"RepoTags\":[\"$1\"],\"Layers\":$(each_layer %s.tar)}"
    layers=''
}

# Writes the archive $1 with the images that were added.
archive() {
    printf '[%s]\n' "$images" >manifest.json
    tar -cf "/images/$1.tar" manifest.json config-*.json ./*.tar
    rm -f ./*.json ./*.tar
    images=''
}

images='' layers=''
