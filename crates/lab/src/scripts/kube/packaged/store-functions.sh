# Redefines the functions of image-functions.sh, which it follows, to write images to /images as a registry stores them.
: inputs "${architecture-} ${layer-}"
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

# Adds an image of the newest layer. Arguments: its name, its command as JSON.
image() {
    name=${1#*/} field=Cmd
    repository=$store/repositories/${name%:*}
    # As in Kubernetes' own image, arguments do not replace the binary.
    [ "${name%:*}" != pause ] || field=Entrypoint
    cat >config.json <<JSON
{"architecture":"$architecture","os":"linux","created":"1970-01-01T00:00:00Z",
 "config":{"Env":["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],"$field":$2},
 "rootfs":{"type":"layers","diff_ids":["sha256:$layer"]}}
JSON
    blob config.json container.image.v1+json
    config=$descriptor
    [ -e "$layer.tar.gz" ] || gzip --fast --no-name "$layer.tar"
    blob "$layer.tar.gz" image.rootfs.diff.tar.gzip
    printf '{"schemaVersion":2,"mediaType":"%s","config":%s,"layers":[%s]}' \
        "$type.distribution.manifest.v2+json" "$config" "$descriptor" >manifest.json
    blob manifest.json distribution.manifest.v2+json
    link "$repository/_manifests/revisions/sha256/$digest" "$digest"
    link "$repository/_manifests/tags/${name##*:}/current" "$digest"
}

archive() { rm -f ./*.json ./*.tar.gz; }
