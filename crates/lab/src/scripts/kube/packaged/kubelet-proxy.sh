# Gives the kubelet the proxy of proxy.sh, for all but the cluster's own networks and names.
: inputs "${address-} ${balancer-}"
mkdir -p /etc/systemd/system/kubelet.service.d
cat >/etc/systemd/system/kubelet.service.d/http-proxy.conf <<END
[Service]
Environment="HTTP_PROXY=http://bastion:3128" "HTTPS_PROXY=http://bastion:3128"
Environment="NO_PROXY=localhost,127.0.0.1,${address%.*}.0/24,10.233.0.0/16,.svc,.cluster.local,$balancer"
END
systemctl daemon-reload
