# Makes the images of a cluster, after image-functions.sh. Reads /programs (Kubernetes' own), /etcd (etcd's) and
# /packages (unpacked Debian packages). Arguments: the registry of Kubernetes' images, and the tags of its own, of pause
# and of etcd.
registry=$1 kubernetes=$2 pause=$3 etcd=$4

# Makes a base layer for these binaries. Like upstream's distroless base, it has no shell.
base() {
    mkdir -p root/tmp root/etc
    echo root:x:0:0:root:/root:/sbin/nologin >root/etc/passwd
    # Some builds need the dynamic loader, although ldd lists nothing for them.
    collect /bin/true "$@"
    layer
}

programs='kube-apiserver kube-controller-manager kube-scheduler'
for program in $programs; do
    base
    # One binary with several names has one layer, which the images share: each copy would cost every host 150 MB.
    mkdir -p root/usr/local/bin
    find /programs -maxdepth 1 -name 'kube-*' -samefile "/programs/$program" \
        -exec cp --preserve=links -t root/usr/local/bin {} +
    layer
    image "$registry/$program:v$kubernetes" "[\"$program\"]"
done
archive control-plane

put /programs/pause /pause
layer
image "$registry/pause:$pause" '["/pause"]' Entrypoint
archive pause

base /etcd/*
for program in /etcd/*; do
    put "$program" "/usr/local/bin/${program##*/}"
    layer
done
mkdir -p root/var/etcd root/var/lib/etcd
layer
image "$registry/etcd:$etcd" '["/usr/local/bin/etcd"]'
archive etcd

# Kubespray's own nginx.conf must run unmodified: Debian builds `stream` as a module, which the
# command loads. `user` is not among its lines, so nginx looks for its default, www-data.
module=/usr/lib/nginx/modules/ngx_stream_module.so
put /packages/usr/sbin/nginx /usr/sbin/nginx
put "/packages$module" "$module"
collect root/usr/sbin/nginx "root$module"
mkdir -p root/var/log/nginx root/var/lib/nginx root/run root/etc/nginx root/tmp
for name in passwd group nsswitch.conf; do
    put "/etc/$name" "/etc/$name"
done
ln -s /dev/stderr root/var/log/nginx/error.log
ln -s /dev/stdout root/var/log/nginx/access.log
layer
image docker.io/library/nginx:1.22.1 "[\"nginx\",\"-g\",\"load_module $module; daemon off;\"]"
archive nginx

put /packages/bin/busybox /bin/busybox
ln -s busybox root/bin/sh
mkdir -p root/tmp
layer
image docker.io/library/busybox:1.35.0 '["/bin/busybox","sleep","inf"]'
archive busybox
