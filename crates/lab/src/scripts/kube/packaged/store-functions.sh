# Redefines the functions of image-functions.sh, which it follows, to write images to /images as a registry stores them.
: inputs "${architecture-} ${layers-}"
store=/images/docker/registry/v2 type=application/vnd.docker

# link FILE DIGEST: writes one of the registry's references to a blob.
link() {
    mkdir -p "$1"
    printf 'sha256:%s' "$2" >"$1/link"
}

# blob FILE TYPE: stores a file for $repository, and sets $digest and $descriptor.
blob() {
    digest=$(sha256sum "$1" | cut -d ' ' -f 1)
    descriptor="{\"mediaType\":\"$type.$2\",\"digest\":\"sha256:$digest\",\"size\":$(stat -c %s "$1")}"
    install -D -m 0644 "$1" "$store/blobs/sha256/$(printf %.2s "$digest")/$digest/data"
    link "$repository/_layers/sha256/$digest" "$digest"
}

# manifest FILE TYPE: stores a manifest or an index like `blob`.
manifest() {
    blob "$@"
    link "$repository/_manifests/revisions/sha256/$digest" "$digest"
}

# Adds an index with two platforms. The second is one that containerd also accepts on this machine, so that a host has
# only a part of what it could import. Its binaries are those of the first.
image() {
    name=${1#*/} blobs='' manifests='' compatible=386
    repository=$store/repositories/${name%:*}
    [ "$architecture" != arm64 ] || compatible=arm
    for layer in $layers; do
        [ -e "$layer.tar.gz" ] || gzip --fast --no-name "$layer.tar"
        blob "$layer.tar.gz" image.rootfs.diff.tar.gzip
        blobs=${blobs:+$blobs,}$descriptor
    done
    for platform in "$architecture" "$compatible"; do
        configuration "$platform" "$2" "${3-}" >config.json
        blob config.json container.image.v1+json
        printf '{"schemaVersion":2,"mediaType":"%s","config":%s,"layers":[%s]}' \
            "$type.distribution.manifest.v2+json" "$descriptor" "$blobs" >manifest.json
        manifest manifest.json distribution.manifest.v2+json
        manifests="${manifests:+$manifests,}{\"platform\":{\"architecture\":\"$platform\",\"os\":\"linux\"},${descriptor#?}"
    done
    printf '{"schemaVersion":2,"mediaType":"%s","manifests":[%s]}' \
        "$type.distribution.manifest.list.v2+json" "$manifests" >index.json
    manifest index.json distribution.manifest.list.v2+json
    link "$repository/_manifests/tags/${name##*:}/current" "$digest"
    layers=''
}

archive() { rm -f ./*.json ./*.tar ./*.tar.gz; }
