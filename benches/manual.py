"""The manual baselines: scripts that know what was lost, have copies of all files, and check nothing beforehand."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from lab import ETCD, Lab

# A member's binaries, configuration and certificates.
MEMBER = "usr/local/bin/etcd* etc/etcd.env etc/systemd/system/etcd.service etc/ssl/etcd"
# What `kubeadm join` expects on a control plane. Only Kubespray has the last three.
NODE = (
    "usr/local/bin/[!e]* opt/cni etc/cni etc/containerd etc/systemd/system/containerd.service "
    "etc/systemd/system/kubelet.service* etc/kubernetes/pki "
    "$(ls -d etc/kubernetes/kubelet-config.yaml etc/kubernetes/kubelet.env etc/kubernetes/ssl 2>/dev/null)"
)
UNPACK = "{ id etcd 2>&1 || useradd --system etcd; } >/dev/null; tar -C / -xf -; chown -R etcd /etc/ssl/etcd"
START = "chown -R etcd: $ETCD_DATA_DIR; systemctl daemon-reload; systemctl enable --now --no-block etcd 2>/dev/null"
RESTORE = (
    "rm -rf $ETCD_DATA_DIR; etcdutl snapshot restore /root/by-hand.db --data-dir $ETCD_DATA_DIR --name $ETCD_NAME "
    "--initial-cluster $ETCD_INITIAL_CLUSTER --initial-advertise-peer-urls $ETCD_INITIAL_ADVERTISE_PEER_URLS "
    "--initial-cluster-token by-hand --bump-revision 1000000000 --mark-compacted >/dev/null 2>&1; "
)
SAVE = "etcdctl snapshot save /root/by-hand.db >/dev/null 2>&1; "
# All members answer, and have the same data.
HEALTHY = (
    "until etcdctl endpoint health --cluster >/dev/null 2>&1 && etcdctl endpoint hashkv --cluster 2>/dev/null | "
    "awk -F, '{ seen[$2] = 1 } END { for (hash in seen) count++; exit !(NR == 3 && count == 1) }'; do sleep 0.1; done"
)
# The data is swapped while etcd is suspended, which also works in a static pod: the kubelet restarts it after the kill.
RESTORE_ALONE = (
    "etcdutl snapshot restore /root/by-hand.db --data-dir /root/by-hand --name $ETCD_NAME --bump-revision 1000000000 "
    "--mark-compacted --initial-cluster $ETCD_NAME=$ETCD_INITIAL_ADVERTISE_PEER_URLS --initial-cluster-token by-hand "
    "--initial-advertise-peer-urls $ETCD_INITIAL_ADVERTISE_PEER_URLS >/dev/null 2>&1; pkill -STOP -x etcd; "
    "cd $ETCD_DATA_DIR; rm -r member; mv /root/by-hand/member .; chown -R --reference=. .; rmdir /root/by-hand; "
    "pkill -KILL -x etcd; [ ! -f /etc/etcd.env ] || systemctl restart etcd"
)
READY = "until curl -fskm 2 https://127.0.0.1:6443/readyz; do sleep 0.2; done"
CTR = "export CONTAINERD_NAMESPACE=k8s.io CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=1;"
KUBECTL = "kubectl --kubeconfig /etc/kubernetes/admin.conf"


def in_parallel(do: Callable[[str], object], hosts: list[str]) -> None:
    """Calls `do` for all hosts at once."""
    with ThreadPoolExecutor() as pool:
        list(pool.map(do, hosts))


def keep_member(lab: Lab, host: str) -> None:
    """Copies the files of a host's etcd member to this machine."""
    lab.on(host, f"cd /; tar -cf - {MEMBER}", target=lab.work / f"{host}.tar")


def restore_members(lab: Lab, new: list[str]) -> None:
    """Restores the survivor's snapshot on all members at once."""
    snapshot = lab.work / "by-hand.db"
    lab.on("node1", f"{ETCD} {SAVE} systemctl stop etcd; cat /root/by-hand.db", target=snapshot)

    def restore(host: str) -> None:
        if host in new:
            lab.on(host, UNPACK, source=lab.work / f"{host}.tar")
            lab.on(host, "cat >/root/by-hand.db", source=snapshot)
        lab.on(host, ETCD + RESTORE + START)

    in_parallel(restore, ["node1", *new])
    lab.on("node1", ETCD + HEALTHY)


def replace_member(lab: Lab, new: list[str]) -> None:
    """Removes the lost member, and adds one in its place."""
    (host,) = new
    name = f"etcd{host[-1]}"
    replaced = (
        f"line=$(etcdctl member list | grep ', {name}, '); url=$(echo \"$line\" | cut -d' ' -f4 | tr -d ,); "
        f"etcdctl member remove ${{line%%,*}}; until etcdctl member add {name} --peer-urls=$url; do sleep 0.1; done"
    )

    def replace(where: str) -> None:
        if where == host:
            lab.on(host, UNPACK, source=lab.work / f"{host}.tar")
        else:
            lab.on(where, ETCD + replaced)

    in_parallel(replace, ["node1", host])
    joins = "sed -i s/^ETCD_INITIAL_CLUSTER_STATE=.*/ETCD_INITIAL_CLUSTER_STATE=existing/ /etc/etcd.env"
    lab.on(host, f"{joins}; {ETCD} mkdir -pm 700 $ETCD_DATA_DIR; {START}")
    lab.on("node1", ETCD + HEALTHY)


def keep_control_planes(lab: Lab, hosts: list[str]) -> None:
    """Copies the files and images of these control planes to this machine."""
    for host in hosts:
        lab.on(host, f"cd /; tar -cf - {NODE}", target=lab.work / f"{host}-node.tar")
        if not is_stacked(lab):
            keep_member(lab, host)
    images = "$(ctr images list -q | grep -E '/(kube-(api|con|sch)|pause|etcd)')"
    lab.on("node1", f"{CTR} ctr images export --local - {images}", target=lab.work / "images.tar")


def is_stacked(lab: Lab) -> bool:
    """Whether kubeadm runs etcd."""
    return not lab.on("node1", "ls /etc/etcd.env 2>/dev/null || :")


def recover_control_planes(lab: Lab, new: list[str]) -> None:
    """Restores the survivor alone and restarts its control plane. Then installs and joins the others."""
    stacked = is_stacked(lab)
    lab.on("node1", ETCD + SAVE + RESTORE_ALONE)
    lab.on("node1", f"pkill -KILL '^kube-(api|con|sch)'; systemctl restart kubelet; {READY}")
    lab.on("node1", f"{KUBECTL} delete node {' '.join(new)}")
    join = lab.on("node1", "kubeadm token create --print-join-command 2>/dev/null").strip()
    join = join.replace("127.0.0.1", lab.address("node1"))

    def install(host: str) -> None:
        runtime = "systemctl daemon-reload; systemctl enable --now containerd kubelet 2>&1"
        lab.on(host, f"tar -C / -xf -; {runtime}", source=lab.work / f"{host}-node.tar")
        lab.on(host, f"{CTR} ctr images import --local -", source=lab.work / "images.tar")

    def kubeadm(host: str) -> None:
        options = f"--control-plane --apiserver-advertise-address={lab.address(host)} --skip-phases=preflight"
        lab.on(host, f"{join} {options} 2>&1; {READY}; {KUBECTL} wait node {host} --for=condition=Ready --timeout=120s")

    if not stacked:
        for host in new:
            add_learner(lab, host)
    in_parallel(install, new)
    # With kubeadm's etcd, each join adds a member, and etcd allows one learner at a time.
    for hosts in [[host] for host in new] if stacked else [new]:
        in_parallel(kubeadm, hosts)


def add_learner(lab: Lab, host: str) -> None:
    """Adds an empty host's member as a learner, and promotes it."""
    lab.on(host, UNPACK, source=lab.work / f"{host}.tar")
    add = f"etcdctl member add etcd{host[-1]} --learner --peer-urls=https://{lab.address(host)}:2380"
    added = lab.on("node1", f"{ETCD} until {add} 2>/dev/null; do sleep 0.1; done").splitlines()
    settings = "\n".join(line for line in added if line.startswith("ETCD_"))
    lab.on(host, f"echo '{settings}' >>/etc/etcd.env; {ETCD} mkdir -pm 700 $ETCD_DATA_DIR; {START}")
    lab.on("node1", f"{ETCD} until etcdctl member promote {added[0].split()[1]} 2>&1; do sleep 0.1; done")
