# Makes an image of each binary in /addons/bin, after image-functions.sh. They are named for localhost, so a node that
# lacks one contacts no other machine.

# Adds the host's own iptables, so that both use the same backend.
add_iptables() {
    put /usr/sbin/xtables-nft-multi /usr/sbin/xtables-nft-multi
    for name in iptables iptables-save iptables-restore; do
        ln -s xtables-nft-multi "root/usr/sbin/$name"
    done
    (cd / && tar -c usr/lib/*/xtables) | tar -xC root
    collect /usr/sbin/xtables-nft-multi /usr/lib/*/xtables/*
}

for binary in /addons/bin/*; do
    addon=${binary##*/}
    case $addon in kube-proxy | flanneld) add_iptables ;; esac
    put "$binary" "/usr/local/bin/$addon"
    layer
    image "localhost/$addon:lab" "[\"$addon\"]"
done
archive addons
