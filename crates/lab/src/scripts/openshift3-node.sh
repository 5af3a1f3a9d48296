# shellcheck shell=sh
# Turns an OKD 3 master or node into a node that pods can be bound to. The host needs the Kubernetes binary, and
# the lab's CA in /root/ca.pem and /root/ca-key.pem. `server` is where nodes find the API; `masters` are the
# names of all masters.
#
# OKD's binaries are not available, so a real API server of a newer Kubernetes runs with OKD's names, files and
# options. The stand-in for the node service registers the node, reports it as ready, and deletes terminating
# pods; it runs none.
: inputs "${masters-} ${server-}"

me=$(hostname)
node=/etc/origin/node
mkdir -p $node /usr/libexec/origin
mv /root/kubectl /usr/libexec/origin/kubectl
ln -s kubectl /usr/libexec/origin/kube-apiserver

# issue FILE SUBJECT NAMES: FILE.crt and FILE.key
issue() {
	openssl req -x509 -CA /root/ca.pem -CAkey /root/ca-key.pem -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
		-days 365 -subj "$2" -addext "subjectAltName=$3" -addext basicConstraints=CA:FALSE \
		-keyout "$1.key" -out "$1.crt" 2>/dev/null
}

# kubeconfig FILE SERVER: with the certificate beside it
kubeconfig() {
	cat >"$1.kubeconfig" <<-END
		apiVersion: v1
		kind: Config
		clusters:
		- name: lab
		  cluster:
		    certificate-authority-data: $(base64 -w 0 /root/ca.pem)
		    server: https://$2:8443
		contexts:
		- name: lab
		  context: {cluster: lab, user: lab}
		current-context: lab
		users:
		- name: lab
		  user:
		    client-certificate-data: $(base64 -w 0 "$1.crt")
		    client-key-data: $(base64 -w 0 "$1.key")
	END
}

issue "$node/system:node:$me" "/O=system:nodes/CN=system:node:$me" "DNS:$me"
kubeconfig "$node/system:node:$me" "$server"
ln -s "system:node:$me.kubeconfig" $node/node.kubeconfig
cp /root/ca.pem $node/ca.crt
# For `curl`, which takes what is behind a colon for a password.
for kind in crt key; do ln -s "$node/system:node:$me.$kind" /usr/libexec/origin/node.$kind; done

# `kubectl` is `oc` there, and knows what there was in 2018; so does the API server.
cat >/usr/bin/oc <<'END'
#!/bin/bash
[ "${0##*/}" = kubectl ] || [ "$1" != adm ] || shift
for word; do
	shift
	case $word in
	--tls-server-name* | --cache-dir* | --delete-emptydir-data) echo "Error: unknown flag: $word" >&2 && exit 1 ;;
	--delete-local-data) word=--delete-emptydir-data ;;
	/readyz* | */leases/* | */volumeattachments)
		echo 'Error from server (NotFound): the server could not find the requested resource' >&2
		exit 1
		;;
	esac
	set -- "$@" "$word"
done
if [ "$2" = --help ]; then
	/usr/libexec/origin/kubectl "$@" | sed 's/--delete-emptydir-data/--delete-local-data/'
	exit
fi
exec /usr/libexec/origin/kubectl "$@"
END
chmod 0755 /usr/bin/oc
ln -s oc /usr/bin/kubectl

cat >/usr/libexec/origin/node <<'END'
#!/bin/sh
export KUBECONFIG=/etc/origin/node/node.kubeconfig
me=$(hostname)
kubectl() { /usr/libexec/origin/kubectl --request-timeout 10s "$@"; }
register() {
	kubectl create -f - <<-NODE
		{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "$me", "labels": {"kubernetes.io/hostname": "$me"}}}
	NODE
}
# A node may write its status, and kubectl would read it first.
report() {
	address=$(hostname -i)
	curl --silent --show-error --fail --output /dev/null --cacert /etc/origin/node/ca.crt \
		--cert /usr/libexec/origin/node.crt --key /usr/libexec/origin/node.key \
		--request PATCH --header 'Content-Type: application/merge-patch+json' --data '{"status": {
			"addresses": [{"type": "InternalIP", "address": "'"${address%% *}"'"}],
			"conditions": [{"type": "Ready", "status": "True", "reason": "KubeletReady", "message": "it is a stand-in",
				"lastHeartbeatTime": "'"$(date -u +%Y-%m-%dT%H:%M:%SZ)"'"}]}}' \
		"https://SERVER:8443/api/v1/nodes/$me/status"
}
while sleep 2; do
	report || { register && report; } || continue
	kubectl get pods --all-namespaces --field-selector "spec.nodeName=$me" -o go-template='{{range .items}}
		{{- if .metadata.deletionTimestamp}}{{.metadata.namespace}} {{.metadata.name}}{{"\n"}}{{end}}{{end}}' |
		while read -r namespace pod; do kubectl delete pod -n "$namespace" "$pod" --grace-period 0 --force; done
done
END
sed -i "s/SERVER/$server/" /usr/libexec/origin/node
chmod 0755 /usr/libexec/origin/node
printf '%s\n' '[Service]' 'ExecStart=/usr/libexec/origin/node' 'Restart=always' '[Install]' \
	'WantedBy=multi-user.target' >/usr/lib/systemd/system/origin-node.service

case " $masters " in
*" $me "*)
	cd /etc/origin/master || exit
	cp /root/ca.pem ca.crt
	cp /root/ca-key.pem serviceaccounts.private.key
	issue master.server /CN=master "DNS:$me,DNS:kubernetes,DNS:$server"
	issue openshift-master '/O=system:masters/CN=system:openshift-master' "DNS:$me"
	kubeconfig openshift-master "$me"
	issue admin '/O=system:masters/CN=system:admin' "DNS:$me"
	kubeconfig admin "$server"
	cat >/usr/bin/openshift <<'END'
#!/bin/bash
cd /etc/origin/master || exit
urls=$(sed -n 's/^ *- \(https:.*:2379\)$/\1/p' master-config.yaml | paste -s -d ,)
exec /usr/libexec/origin/kube-apiserver --etcd-servers "$urls" --etcd-cafile master.etcd-ca.crt \
	--etcd-certfile master.etcd-client.crt --etcd-keyfile master.etcd-client.key --secure-port 8443 \
	--tls-cert-file master.server.crt --tls-private-key-file master.server.key --client-ca-file ca.crt \
	--service-account-issuer https://kubernetes.default.svc --service-account-key-file serviceaccounts.private.key \
	--service-account-signing-key-file serviceaccounts.private.key --service-cluster-ip-range 172.30.0.0/16 \
	--authorization-mode Node,RBAC --disable-admission-plugins ServiceAccount
END
	printf '%s\n' '[Service]' 'ExecStart=/bin/sleep infinity' '[Install]' 'WantedBy=multi-user.target' \
		>/usr/lib/systemd/system/origin-master-controllers.service
	systemctl daemon-reload
	systemctl --quiet enable --now origin-master-controllers
	systemctl --no-block restart origin-master-api
	;;
esac
rm /root/ca.pem /root/ca-key.pem
systemctl daemon-reload
systemctl --quiet enable --now origin-node
