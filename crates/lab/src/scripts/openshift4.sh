# shellcheck shell=sh
# Runs after install-member.sh, and sets up etcd as the etcd operator of OpenShift 4 does, as a static pod whose
# certificates and scripts are below /etc/kubernetes/static-pod-resources.
#
# OpenShift's images are not available, so three stand-ins imitate the behaviour that rrecover relies on:
# `lab-pods` is the kubelet, and runs the script in etcd-pod.yaml while that file is there; that script lets a host join
# a cluster that does not know it, as the operator does; `oc adm wait-for-stable-cluster` waits for its rollout.
# The restore scripts are the lab's own, with the arguments, files and order of the operator's, which also run here.
systemctl --quiet disable etcd
pki=/etc/ssl/etcd/ssl
me=$(hostname)
resources=/etc/kubernetes/static-pod-resources/etcd-certs
mkdir -p $resources/secrets/etcd-all-certs $resources/configmaps/etcd-all-bundles \
	$resources/configmaps/etcd-scripts $resources/configmaps/restore-etcd-pod /etc/kubernetes/manifests
# Pods see them elsewhere.
ln -s $resources /etc/kubernetes/static-pod-certs
cp $pki/ca.pem $resources/configmaps/etcd-all-bundles/server-ca-bundle.crt
for kind in peer serving; do
	cp "$pki/member-$me.pem" "$resources/secrets/etcd-all-certs/etcd-$kind-$me.crt"
	cp "$pki/member-$me-key.pem" "$resources/secrets/etcd-all-certs/etcd-$kind-$me.key"
done
certs=/etc/kubernetes/static-pod-certs/secrets/etcd-all-certs
ca=/etc/kubernetes/static-pod-certs/configmaps/etcd-all-bundles/server-ca-bundle.crt
env=$resources/configmaps/etcd-scripts/etcd.env
{
	sed -n -e "s/^ETCD_NAME=.*/export NODE_NAME=$me/p" \
		-e 's,^ETCD_ADVERTISE_CLIENT_URLS=https://\(.*\):2379,export NODE_IP=\1,p' \
		-e "s/^ETCD_INITIAL_CLUSTER=\(.*\)/export ALL_MEMBERS=\1/p" /etc/etcd.env |
		sed 's/etcd\([0-9][0-9]*\)=/node\1=/g'
	# The operator puts the node's own name into the middle of this one.
	sed -n 's,^ETCD_ADVERTISE_CLIENT_URLS=https://\(.*\):2379,export NODE_NODE_ENVVAR_NAME_IP=\1,p' /etc/etcd.env
	printf 'export %s\n' "ETCDCTL_CACERT=$ca" "ETCDCTL_CERT=$certs/etcd-peer-$me.crt" \
		"ETCDCTL_KEY=$certs/etcd-peer-$me.key" ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 \
		ETCD_DATA_DIR=/var/lib/etcd
} >$env

# pod FILE: a pod that runs what is on standard input, and then etcd with the arguments that this has set.
pod() {
	{
		echo '# /etc/kubernetes/static-pod-resources/etcd-pod-1'
		printf '%s\n' 'apiVersion: v1' 'kind: Pod' 'metadata:' '  name: etcd' '  namespace: openshift-etcd' 'spec:' \
			'  containers:' '  - name: etcd' '    command:' '    - /bin/sh' '    - -c' '    - |' '      #!/bin/sh'
		{
			echo ". $env"
			cat
			echo "exec etcd \"\$@\" --name=$me --initial-advertise-peer-urls=https://\$NODE_IP:2380" \
				"--advertise-client-urls=https://\$NODE_IP:2379 --listen-client-urls=https://0.0.0.0:2379" \
				"--listen-peer-urls=https://0.0.0.0:2380 --trusted-ca-file=$ca --peer-trusted-ca-file=$ca" \
				"--cert-file=$certs/etcd-serving-$me.crt --key-file=$certs/etcd-serving-$me.key" \
				"--peer-cert-file=$certs/etcd-peer-$me.crt --peer-key-file=$certs/etcd-peer-$me.key" \
				"--client-cert-auth=true --peer-client-cert-auth=true"
		} | sed 's/^/      /'
	} >"$1"
}
pod $resources/etcd-pod.yaml <<'END'
set -- "--initial-cluster=$ALL_MEMBERS"
for member in $(echo "$ALL_MEMBERS" | tr , ' '); do
	case $member in *"//$NODE_IP:"*) continue ;; esac
	other=${member#*=}
	other=${other%:*}:2379
	known=$(ETCDCTL_ENDPOINTS=$other etcdctl --command-timeout 3s member list 2>/dev/null) || continue
	case $known in *"//$NODE_IP:2380"*) break ;; esac
	rm -rf /var/lib/etcd/member
	# Recorded first: a second member costs the quorum until it starts, so a restarted pod could not ask again.
	echo "$known" | awk -F ', ' '{ printf "%s=%s,", $3, $4 }' >/run/etcd-peers
	ETCDCTL_ENDPOINTS=$other etcdctl member add "$NODE_NAME" "--peer-urls=https://$NODE_IP:2380" || exit
	break
done
[ ! -f /run/etcd-peers ] ||
	set -- "--initial-cluster=$(cat /run/etcd-peers)$NODE_NAME=https://$NODE_IP:2380" --initial-cluster-state=existing
END
pod $resources/configmaps/restore-etcd-pod/quorum-restore-pod.yaml <<'END'
set -- --force-new-cluster "--initial-cluster=$NODE_NAME=https://$NODE_IP:2380"
END
pod $resources/configmaps/restore-etcd-pod/pod.yaml <<'END'
# Somebody else's restored data would stay where it is.
if [ -f /var/lib/etcd-backup/snapshot.db ]; then
	rm -rf /var/lib/etcd/member
	etcdutl snapshot restore /var/lib/etcd-backup/snapshot.db --data-dir /var/lib/etcd --name "$NODE_NAME" \
		--initial-cluster "$NODE_NAME=https://$NODE_IP:2380" --initial-advertise-peer-urls "https://$NODE_IP:2380" \
		--initial-cluster-token "$(cat /proc/sys/kernel/random/uuid)" --bump-revision 1000000000 --mark-compacted || exit
	mv /var/lib/etcd-backup/snapshot.db /var/lib/etcd-backup/restored.db
fi
set -- "--initial-cluster=$NODE_NAME=https://$NODE_IP:2380" --force-new-cluster=false
END
cp $resources/etcd-pod.yaml /etc/kubernetes/manifests/
kubeconfigs=/etc/kubernetes/static-pod-resources/kube-apiserver-certs/secrets/node-kubeconfigs
mkdir -p $kubeconfigs
touch $kubeconfigs/localhost.kubeconfig $kubeconfigs/localhost-recovery.kubeconfig
# What a backup has of the others.
for pod in kube-apiserver kube-controller-manager kube-scheduler etcd; do
	mkdir -p /etc/kubernetes/static-pod-resources/$pod-pod-1
	cp $resources/etcd-pod.yaml /etc/kubernetes/static-pod-resources/$pod-pod-1/$pod-pod.yaml
	[ $pod = etcd ] || echo "# /etc/kubernetes/static-pod-resources/$pod-pod-1" >/etc/kubernetes/manifests/$pod-pod.yaml
done

cat >/usr/local/bin/quorum-restore.sh <<'END'
#!/bin/sh
set -eu
manifests=/etc/kubernetes/manifests stopped=/home/core/assets/manifests-stopped
mkdir -p $stopped
[ ! -f $manifests/etcd-pod.yaml ] || mv $manifests/etcd-pod.yaml $stopped/
while pgrep -x etcd >/dev/null; do sleep 1; done
cp /etc/kubernetes/static-pod-resources/etcd-certs/configmaps/restore-etcd-pod/quorum-restore-pod.yaml \
	$manifests/etcd-pod.yaml
END
cat >/usr/local/bin/cluster-restore.sh <<'END'
#!/bin/sh
set -eu
manifests=/etc/kubernetes/manifests stopped=/home/core/assets/manifests-stopped
[ -d "${1:-}" ] || { echo 'Path to the directory containing backup files is required' && exit 1; }
resources=$(ls "$1"/static_kuberesources*.tar.gz | tail -n 1)
snapshot=$(ls "$1"/snapshot*.db | tail -n 1)
etcdutl snapshot status "$snapshot" -w json
mkdir -p $stopped /var/lib/etcd-backup
[ ! -f $manifests/etcd-pod.yaml ] || mv $manifests/etcd-pod.yaml $stopped/
while pgrep -x etcd >/dev/null; do sleep 1; done
[ ! -d /var/lib/etcd/member ] || { rm -rf /var/lib/etcd-backup/member && mv /var/lib/etcd/member /var/lib/etcd-backup/; }
tar -C /etc/kubernetes -xzf "$resources" static-pod-resources
cp -p "$snapshot" /var/lib/etcd-backup/snapshot.db
cp -p /etc/kubernetes/static-pod-resources/etcd-certs/configmaps/restore-etcd-pod/pod.yaml $manifests/etcd-pod.yaml
END
cat >/usr/local/bin/disable-etcd.sh <<'END'
#!/bin/sh
set -eu
mkdir -p /home/core/assets/manifests-stopped
mv /etc/kubernetes/manifests/etcd-pod.yaml /home/core/assets/manifests-stopped/
while pgrep -x etcd >/dev/null; do sleep 1; done
END
cat >/usr/local/bin/cluster-backup.sh <<'END'
#!/bin/sh
set -eu
[ -n "${1:-}" ] || { echo 'Path to backup dir required' && exit 1; }
mkdir -p "$1"
. /etc/kubernetes/static-pod-resources/etcd-certs/configmaps/etcd-scripts/etcd.env
now=$(date +%F_%H%M%S)
cd /etc/kubernetes
tar -czf "$1/static_kuberesources_$now.tar.gz" static-pod-resources/*-pod-[0-9]*
etcdctl snapshot save "$1/snapshot_$now.db"
END
cat >/usr/local/bin/crictl <<'END'
#!/bin/sh
case " $* " in *name=etcd\ *) pgrep -x etcd ;; esac
exit 0
END
cat >/usr/local/bin/oc <<'END'
#!/bin/sh
case $* in
*jsonpath*) printf False ;;
*wait-for-stable-cluster*) while grep -q force-new /etc/kubernetes/manifests/etcd-pod.yaml; do sleep 1; done ;;
esac
END
cat >/usr/local/bin/lab-pods <<'END'
#!/bin/sh
manifest=/etc/kubernetes/manifests/etcd-pod.yaml
resources=/etc/kubernetes/static-pod-resources/etcd-certs
. $resources/configmaps/etcd-scripts/etcd.env
same() { [ "$(cksum <$manifest 2>/dev/null)" = "$sum" ]; }
# Whether there is a cluster that does not know this host.
is_left_out() {
	for member in $(echo "$ALL_MEMBERS" | tr , ' '); do
		other=${member#*=}
		known=$(ETCDCTL_ENDPOINTS=${other%:*}:2379 etcdctl --command-timeout 3s member list 2>/dev/null) || continue
		case $known in *"//$NODE_IP:2380"*) return 1 ;; esac
		return 0
	done
	return 1
}
while sleep 1; do
	[ -f $manifest ] || { is_left_out && cp $resources/etcd-pod.yaml $manifest; } || continue
	sum=$(cksum <$manifest)
	sed -n '/#!\/bin\/sh/,$ s/^      //p' $manifest >/run/etcd-pod.sh
	sh /run/etcd-pod.sh &
	while kill -0 $! 2>/dev/null && same; do
		sleep 2
		# It was started on old data, beside the restored cluster.
		! is_left_out || break
		# The operator rolls its own pod out again, once the restored one serves.
		if grep -q force-new $manifest && etcdctl endpoint health >/dev/null 2>&1; then
			cp $resources/etcd-pod.yaml $manifest
		fi
	done
	kill $! 2>/dev/null
	wait $!
done
END
chmod 0755 /usr/local/bin/*
printf '%s\n' '[Service]' 'ExecStart=/usr/local/bin/lab-pods' 'Restart=always' '[Install]' 'WantedBy=multi-user.target' \
	>/etc/systemd/system/lab-pods.service
# The etcdctl configuration that the lab itself uses.
mkdir -p /etc/etcd
sed 's/^export //' $env >/etc/etcd/etcd.conf
rm -r /etc/ssl/etcd /etc/etcd.env /etc/systemd/system/etcd.service
systemctl daemon-reload
systemctl --quiet enable --now lab-pods
