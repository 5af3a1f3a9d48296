# shellcheck shell=sh
# Sets up etcd as openshift-ansible does up to OKD 3.9, with the CA on the first host, and a master on the same
# host. Runs after install-member.sh. `masters` are the names of all masters.
#
# OKD's binaries are not available. The stand-in for the master's API server does what rrecover relies on: it reads
# etcd's URLs from master-config.yaml at startup, exits if none of them answers, and serves /healthz on port 8443.
: inputs "${masters-}"

pki=/etc/ssl/etcd/ssl
me=$(hostname)
mkdir -p /etc/etcd /etc/origin/master
if [ "$me" = "${masters%% *}" ]; then
	mkdir -m 0700 /etc/etcd/ca
	cp $pki/ca.pem /etc/etcd/ca/ca.crt
	cp $pki/ca-key.pem /etc/etcd/ca/ca.key
	touch /etc/etcd/ca/openssl.cnf /etc/etcd/ca/index.txt
	echo 01 >/etc/etcd/ca/serial
fi
cp -p $pki/ca.pem /etc/etcd/ca.crt
for kind in server peer; do
	cp -p "$pki/member-$me.pem" /etc/etcd/$kind.crt
	cp -p "$pki/member-$me-key.pem" /etc/etcd/$kind.key
done
chown etcd /etc/etcd
sed -e 's/etcd\([0-9][0-9]*\)\(=\|$\)/node\1\2/g' -e "s,$pki/ca.pem,/etc/etcd/ca.crt," \
	-e "s,$pki/[^ ]*-key.pem,/etc/etcd/peer.key," -e "s,$pki/[^ ]*.pem,/etc/etcd/peer.crt," \
	-e 's/^\(ETCD_INITIAL_CLUSTER_TOKEN\)=.*/\1=etcd-cluster-1/' \
	/etc/etcd.env >/etc/etcd/etcd.conf
mv /usr/local/bin/etcd* /usr/bin/
sed -e 's,/etc/etcd.env,/etc/etcd/etcd.conf,' -e 's,/usr/local/bin/,/usr/bin/,' -e 's/^User=.*/User=etcd/' \
	/etc/systemd/system/etcd.service >/usr/lib/systemd/system/etcd.service
systemctl --quiet disable etcd

cp $pki/ca.pem /etc/origin/master/master.etcd-ca.crt
cp "$pki/node-$me.pem" /etc/origin/master/master.etcd-client.crt
cp "$pki/node-$me-key.pem" /etc/origin/master/master.etcd-client.key
# The masters have their own CA.
cp $pki/ca.pem /etc/origin/master/ca.crt
cp $pki/ca-key.pem /etc/origin/master/ca.key
rm -r /etc/ssl/etcd /etc/etcd.env /etc/systemd/system/etcd.service
cd /etc/origin/master || exit
for name in master.server admin; do
	openssl req -x509 -CA ca.crt -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 730 \
		-subj "/O=system:masters/CN=$name" -addext "subjectAltName=DNS:$me" -addext basicConstraints=CA:FALSE \
		-keyout $name.key -out $name.crt 2>/dev/null
done
printf '%s\n' 'users:' '- name: system:admin' '  user:' "    client-certificate-data: $(base64 -w 0 admin.crt)" \
	"    client-key-data: $(base64 -w 0 admin.key)" >admin.kubeconfig
{
	printf '%s\n' 'apiVersion: v1' 'dnsConfig:' '  bindAddress: 0.0.0.0:8053' 'etcdClientInfo:' \
		'  ca: master.etcd-ca.crt' '  certFile: master.etcd-client.crt' '  keyFile: master.etcd-client.key' '  urls:'
	for master in $masters; do echo "  - https://$master:2379"; done
	printf '%s\n' 'kind: MasterConfig' 'masterClients:' '  externalKubernetesKubeConfig: ""' 'servingInfo:' \
		'  bindAddress: 0.0.0.0:8443'
} >/etc/origin/master/master-config.yaml
cat >/usr/bin/openshift <<'END'
#!/bin/sh
cd /etc/origin/master || exit
urls=$(sed -n 's/^ *- \(https:.*:2379\)$/\1/p' master-config.yaml | paste -s -d ,)
ETCDCTL_API=3 etcdctl --endpoints "$urls" --cacert master.etcd-ca.crt --cert master.etcd-client.crt \
	--key master.etcd-client.key get /healthz || exit
mkdir -p /run/openshift && echo ok >/run/openshift/healthz && cd /run/openshift || exit
# Its process has the program's name.
ln -sf /usr/bin/openssl /usr/libexec/openshift
exec /usr/libexec/openshift s_server -quiet -accept 8443 -WWW -cert /etc/origin/master/master.server.crt \
	-key /etc/origin/master/master.server.key
END
chmod 0755 /usr/bin/openshift
printf '%s\n' '[Unit]' 'After=etcd.service' '[Service]' 'ExecStart=/usr/bin/openshift' 'Restart=always' 'RestartSec=2s' \
	'[Install]' 'WantedBy=multi-user.target' >/usr/lib/systemd/system/origin-master-api.service
systemctl daemon-reload
systemctl --quiet enable etcd origin-master-api
systemctl --no-block start origin-master-api
