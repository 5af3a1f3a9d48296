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

# Makes a layer of ./root.
layer() {
    tar -C root --owner 0 --group 0 --numeric-owner --sort name --mtime @0 -cf layer .
    layer=$(sha256sum layer | cut -d ' ' -f 1)
    mv layer "$layer.tar"
    rm -rf root
}

# Adds an image of the newest layer. Arguments: its name, its command as JSON.
image() {
    config=config-$(printf '%s' "$1" | tr -c '[:alnum:]' -).json
    path='PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
    cat >"$config" <<JSON
{"architecture":"$architecture","os":"linux","created":"1970-01-01T00:00:00Z",
 "config":{"Env":["$path"],"Cmd":$2},
 "rootfs":{"type":"layers","diff_ids":["sha256:$layer"]},
 "history":[{"created":"1970-01-01T00:00:00Z"}]}
JSON
    images="${images:+$images,}{\"Config\":\"$config\",\"RepoTags\":[\"$1\"],\"Layers\":[\"$layer.tar\"]}"
}

# Writes the archive $1 with the images that were added.
archive() {
    printf '[%s]\n' "$images" >manifest.json
    tar -cf "/images/$1.tar" manifest.json config-*.json ./*.tar
    rm -f ./*.json ./*.tar
    images=''
}

images=''
