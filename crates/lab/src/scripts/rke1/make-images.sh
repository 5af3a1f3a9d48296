# Makes the images of an RKE cluster, after image-functions.sh. Reads /programs (Kubernetes' own), /rke (kube-proxy), /etcd
# (etcd's), /cri-dockerd (its archive) and /packages (unpacked Debian packages). Arguments: the names of the images for
# Kubernetes, etcd, pause and RKE's tools.
kubernetes=$1 etcd=$2 pause=$3 tools=$4

busybox() {
	put /packages/bin/busybox /bin/busybox
	for applet in $(root/bin/busybox --list); do [ -e "root/bin/$applet" ] || ln -s busybox "root/bin/$applet"; done
	mkdir -p root/tmp root/run root/var
	ln -s /run root/var/run
	for name in passwd group nsswitch.conf protocols; do [ ! -e "/etc/$name" ] || put "/etc/$name" "/etc/$name"; done
}

for program in /programs/kube-* /programs/kubelet /programs/kubectl /rke/kube-proxy /usr/bin/mount /usr/bin/umount \
	/usr/sbin/conntrack /usr/sbin/xtables-nft-multi; do
	put "$program" "/usr/local/bin/${program##*/}"
	collect "$program"
done
for name in iptables iptables-save iptables-restore; do ln -s xtables-nft-multi "root/usr/local/bin/$name"; done
for extension in /usr/lib/*/xtables/*.so; do put "$extension" "$extension"; done
collect /usr/lib/*/xtables/*.so
busybox
layer
image "$kubernetes" '["sh"]'

# Like the real one, it has no shell.
for program in /etcd/*; do
	put "$program" "/usr/local/bin/${program##*/}"
	collect "$program"
done
mkdir -p root/tmp
layer
image "$etcd" '["/usr/local/bin/etcd"]'

put /programs/pause /pause
layer
image "$pause" '["/pause"]'

# The image rke-tools is not available as source, so these three scripts are stand-ins for its own.
busybox
put /packages/usr/sbin/nginx /usr/sbin/nginx
put /packages/usr/lib/nginx/modules/ngx_stream_module.so /usr/lib/ngx_stream_module.so
collect root/usr/sbin/nginx root/usr/lib/ngx_stream_module.so
mkdir -p root/opt/rke-tools/bin root/usr/bin root/var/log/nginx root/var/lib/nginx
tar -xOf /cri-dockerd/files.tar usr/local/bin/cri-dockerd >root/opt/rke-tools/bin/cri-dockerd

# RKE starts each component through it.
cat >root/opt/rke-tools/entrypoint.sh <<END
#!/bin/sh
if [ "\$1" = kubelet ]; then
	/opt/rke-tools/bin/cri-dockerd --network-plugin=cni --pod-infra-container-image=$pause &
	set -- "\$@" --cgroup-driver=cgroupfs
fi
exec "\$@"
END

# RKE passes each file as a variable. Files that exist are replaced only with FORCE_DEPLOY.
cat >root/usr/bin/cert-deployer <<'END'
#!/bin/sh
set -eu
umask 077
mkdir -p /etc/kubernetes/ssl
chmod 0755 /etc/kubernetes /etc/kubernetes/ssl
for variable in $(awk 'BEGIN { for (name in ENVIRON) if (name ~ /^KUBE(CFG)?_[A-Z0-9_]*$/) print name }'); do
	case $variable in KUBECFG_*) extension=yaml ;; *) extension=pem ;; esac
	file=/etc/kubernetes/ssl/$(echo "$variable" | tr A-Z_ a-z-).$extension
	[ -e "$file" ] && [ "${FORCE_DEPLOY-}" != true ] || eval "printf '%s\n' \"\$$variable\"" >"$file"
done
END

# A node without an API server reaches those in CP_HOSTS through it.
cat >root/usr/bin/nginx-proxy <<'END'
#!/bin/sh
servers=$(echo "$CP_HOSTS," | sed 's/,/:6443; server /g; s/ server $//')
echo "load_module /usr/lib/ngx_stream_module.so; daemon off; error_log stderr; events {}
stream { upstream api { server $servers } server { listen 6443; proxy_pass api; proxy_connect_timeout 2s; } }" >/tmp/nginx.conf
exec nginx -c /tmp/nginx.conf
END
chmod 0755 root/opt/rke-tools/entrypoint.sh root/opt/rke-tools/bin/* root/usr/bin/*
layer
# The other containers get the entry point through this volume.
image "$tools" '["sh"],"Volumes":{"/opt/rke-tools":{}}'

put /packages/bin/busybox /bin/busybox
layer
image docker.io/library/busybox:1.35.0 '["/bin/busybox","sleep","inf"]'
archive images

# Hosts get the CNI plugins directly, in place of a network add-on.
for plugin in bridge host-local loopback portmap; do put "/packages/usr/lib/cni/$plugin" "/opt/cni/bin/$plugin"; done
tar -C root --owner 0 --group 0 --numeric-owner -cf /images/host.tar opt
