# shellcheck shell=sh
# Moves etcd into a container without a systemd unit, with the names, paths and arguments that RKE 1 uses. Runs after
# install-member.sh on a host that has Docker's files.
getent group docker >/dev/null || groupadd --system docker
systemctl daemon-reload
systemctl --quiet enable --now docker
version=$(etcd --version | sed -n 's/^etcd Version: *//p')
image=rancher/mirrored-coreos-etcd:v$version
# Debian's are linked with the system's libraries.
libraries=$(ldd /usr/local/bin/etcd* 2>/dev/null | grep -o '/[^ ]*\.so[^ ]*' | sort -u)
# shellcheck disable=SC2086 # paths without blanks
tar -C / -chf - usr/local/bin $libraries 2>/dev/null | docker import - "$image" >/dev/null
rm /usr/local/bin/etcd
rm -f /usr/local/bin/etcdutl

setting() { sed -n "s/^$1=//p" /etc/etcd.env; }
url=$(setting ETCD_ADVERTISE_CLIENT_URLS)
address=${url#https://}
address=${address%:2379}
me=$(hostname)
own=kube-etcd-$(printf '%s' "$address" | tr . -)
ssl=/etc/kubernetes/ssl
mkdir -p $ssl
cp /etc/ssl/etcd/ssl/ca.pem $ssl/kube-ca.pem
cp /etc/ssl/etcd/ssl/ca-key.pem $ssl/kube-ca-key.pem
cp "/etc/ssl/etcd/ssl/member-$me.pem" "$ssl/$own.pem"
cp "/etc/ssl/etcd/ssl/member-$me-key.pem" "$ssl/$own-key.pem"
cluster=$(setting ETCD_INITIAL_CLUSTER | sed 's/etcd\([0-9][0-9]*\)=/etcd-node\1=/g')
chown root:root /var/lib/etcd
docker create --name=etcd --restart=always --net=host \
	--volume=/var/lib/etcd:/var/lib/rancher/etcd/ --volume=/etc/kubernetes:/etc/kubernetes "$image" \
	/usr/local/bin/etcd --name="etcd-$me" --data-dir=/var/lib/rancher/etcd/ \
	--initial-cluster="$cluster" --initial-cluster-state=new --initial-cluster-token=etcd-cluster-1 \
	--advertise-client-urls="$url" --initial-advertise-peer-urls="https://$address:2380" \
	--listen-client-urls=https://0.0.0.0:2379 --listen-peer-urls=https://0.0.0.0:2380 \
	--trusted-ca-file=$ssl/kube-ca.pem --cert-file="$ssl/$own.pem" --key-file="$ssl/$own-key.pem" \
	--peer-trusted-ca-file=$ssl/kube-ca.pem --peer-cert-file="$ssl/$own.pem" --peer-key-file="$ssl/$own-key.pem" \
	--client-cert-auth=true --peer-client-cert-auth=true >/dev/null
# The etcdctl configuration that the lab itself uses.
mkdir -p /etc/etcd
printf '%s\n' ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=$ssl/kube-ca.pem \
	"ETCDCTL_CERT=$ssl/$own.pem" "ETCDCTL_KEY=$ssl/$own-key.pem" >/etc/etcd/etcd.conf
rm -r /etc/ssl/etcd /etc/etcd.env /etc/systemd/system/etcd.service
systemctl daemon-reload
