# shellcheck shell=sh
# Sets up a host as MicroShift's packages do. Runs after install-member.sh.
#
# MicroShift's binaries are not available, so two scripts imitate the behaviour that rrecover relies on:
# `microshift run` rejects an invalid configuration, creates missing data and certificates, starts
# `microshift-etcd run` in a scope that stops with it, and reports ready when etcd is. etcd itself is real, with
# the configuration that MicroShift gives it.
systemctl --quiet disable etcd
pki=/etc/ssl/etcd/ssl
me=$(hostname)
data=/var/lib/microshift
tls=$data/certs/etcd-signer
mkdir -p /opt/lab /etc/etcd /etc/microshift $tls/etcd-serving $tls/etcd-peer $tls/apiserver-etcd-client
mv $pki/ca.pem $tls/ca.crt
mv $pki/ca-key.pem $tls/ca.key
for to in etcd-serving/peer etcd-peer/peer apiserver-etcd-client/client; do
	cp "$pki/member-$me.pem" $tls/$to.crt
	cp "$pki/member-$me-key.pem" $tls/$to.key
done
chmod -R go= $data
mv /usr/local/bin/etcd /opt/lab/microshift-etcd
mv /usr/local/bin/etcdctl /opt/lab/
[ ! -e /usr/local/bin/etcdutl ] || mv /usr/local/bin/etcdutl /opt/lab/

cat >/usr/bin/microshift-etcd <<'END'
#!/bin/sh
set -eu
etcd=/opt/lab/microshift-etcd tls=/var/lib/microshift/certs/etcd-signer
if [ "${1:-}" = version ]; then
	echo 'MicroShift-etcd Version: 4.21.0'
	$etcd --version | sed -n 's/^etcd Version:/Base etcd Version:/p'
	exit
fi
name=$(cat /var/lib/microshift/.nodename) address=$(hostname -I | cut -d ' ' -f 1)
cat >/run/microshift-etcd.yml <<SETTINGS
name: $name
data-dir: /var/lib/microshift/etcd
initial-cluster: $name=https://$address:2380
initial-advertise-peer-urls: https://$address:2380
advertise-client-urls: https://$address:2379
listen-peer-urls: https://0.0.0.0:2380
listen-client-urls: https://0.0.0.0:2379
client-transport-security:
  cert-file: $tls/etcd-serving/peer.crt
  key-file: $tls/etcd-serving/peer.key
  trusted-ca-file: $tls/ca.crt
peer-transport-security:
  cert-file: $tls/etcd-peer/peer.crt
  key-file: $tls/etcd-peer/peer.key
  trusted-ca-file: $tls/ca.crt
SETTINGS
exec $etcd --config-file=/run/microshift-etcd.yml
END
cat >/usr/bin/microshift <<'END'
#!/bin/sh
set -eu
data=/var/lib/microshift
tls=$data/certs/etcd-signer
limit=$(sed -n 's/^ *memoryLimitMB: *//p' /etc/microshift/config.yaml 2>/dev/null || :)
if [ "${limit:-128}" -lt 128 ]; then
	echo "invalid configuration: etcd.memoryLimitMB value $limit is below the minimum allowed 128" >&2
	exit 1
fi
mkdir -p $data/resources/kubeadmin $tls/etcd-serving $tls/etcd-peer $tls/apiserver-etcd-client
[ -s $data/.nodename ] || hostname >$data/.nodename
echo "{\"version\":\"4.21.0\",\"boot_id\":\"$(tr -d - </proc/sys/kernel/random/boot_id)\"}" >$data/version
if [ ! -s $tls/ca.crt ]; then
	openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=etcd-signer -keyout $tls/ca.key -out $tls/ca.crt
	names="subjectAltName=DNS:localhost,DNS:$(hostname),IP:$(hostname -I | cut -d ' ' -f 1)"
	for to in etcd-serving/peer etcd-peer/peer apiserver-etcd-client/client; do
		openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj "/CN=${to%/*}" -CA $tls/ca.crt -CAkey $tls/ca.key \
			-addext "$names" -addext extendedKeyUsage=clientAuth,serverAuth -keyout $tls/$to.key -out $tls/$to.crt
	done
fi 2>/dev/null
openssl x509 -in $tls/ca.crt -noout -fingerprint >$data/resources/kubeadmin/kubeconfig

trap 'systemctl stop microshift-etcd.scope --no-block; exit 0' TERM
! systemctl --quiet is-active microshift-etcd.scope || systemctl stop microshift-etcd.scope
systemd-run --quiet --uid=root --scope --collect --unit microshift-etcd --property Before=microshift.service \
	--property BindsTo=microshift.service /usr/bin/microshift-etcd run &
etcd=$!
tries=0
until /opt/lab/etcdctl --endpoints https://localhost:2379 --cacert $tls/ca.crt \
	--cert $tls/apiserver-etcd-client/client.crt --key $tls/apiserver-etcd-client/client.key get health >/dev/null 2>&1; do
	kill -0 $etcd 2>/dev/null || exit 0
	[ $tries -lt 10 ] || { echo "etcd still not healthy after checking $tries times" >&2 && exit 1; }
	sleep 1
	tries=$((tries + 1))
done
if ss -Hltn 'sport = 6443' | grep -q .; then
	echo 'listen tcp 0.0.0.0:6443: bind: address already in use' >&2
	exit 1
fi
systemd-notify --ready
wait $etcd
END
chmod 0755 /usr/bin/microshift /usr/bin/microshift-etcd
cat >/usr/lib/systemd/system/microshift.service <<'END'
[Unit]
Description=MicroShift
Wants=network-online.target
After=network-online.target
Before=kubepods.slice

[Service]
WorkingDirectory=/usr/bin/
ExecStart=microshift run
Restart=always
User=root
Type=notify
NotifyAccess=all
Delegate=yes
TimeoutStartSec=4m

[Install]
WantedBy=multi-user.target
END
# The etcdctl configuration that the lab itself uses.
printf '%s\n' "PATH=/opt/lab:$PATH" ETCDCTL_ENDPOINTS=https://localhost:2379 ETCDCTL_CACERT=$tls/ca.crt \
	ETCDCTL_CERT=$tls/apiserver-etcd-client/client.crt ETCDCTL_KEY=$tls/apiserver-etcd-client/client.key \
	>/etc/etcd/etcd.conf
rm -r /etc/ssl/etcd /etc/etcd.env /etc/systemd/system/etcd.service /var/lib/etcd
systemctl daemon-reload
systemctl --quiet enable microshift
