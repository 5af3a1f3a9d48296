# Adds stand-ins for the images of kube-proxy and CoreDNS, which kubeadm pulls although the lab runs neither, and for
# kube-vip, from /kube-vip. Follows make-images.sh.
: inputs "${kubernetes-} ${registry-}"
wanted=$(/programs/kubeadm config images list --kubernetes-version "$kubernetes" --image-repository "$registry" </dev/null)
for one in $(echo "$wanted" | grep -E '/(kube-proxy|coredns):'); do
    put /packages/bin/busybox /bin/false
    layer
    image "$one" '["/bin/false"]'
done
put /kube-vip/kube-vip /kube-vip
layer
image "$registry/kube-vip:stand-in" '["/kube-vip"]' Entrypoint
archive stand-ins
