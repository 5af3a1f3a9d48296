"""The sweep's labs with one k3s server, with etcd or with SQLite."""

import base64
import re
import shutil
from dataclasses import replace

from faults import LISTENER, OF_DISKS, OF_FILES, PODS, Fault, of_path, of_port, of_unit
from labs import START, Lab, seconds_since

SERVER = "/var/lib/rancher/k3s/server"
STATE = f"/etc/rancher /etc/systemd/system /usr/local/bin/k3s {SERVER}"
STOP = f"""systemctl stop --no-block k3s {LISTENER}; pkill -9 'k3s|containerd'; systemctl stop k3s
iptables -F INPUT; umount -l {SERVER}/db"""
# The server issues all other certificates again, and treats its CAs alike.
FILES = f"""ls /etc/rancher/k3s/config.yaml /etc/rancher/node/password /etc/systemd/system/k3s.service
ls {SERVER}/token {SERVER}/tls/server-ca.key {SERVER}/cred/passwd
ls {SERVER}/db/state.db {SERVER}/db/etcd/member/snap/db"""
# Seconds for which the server has to run, and within which a lease is renewed.
STABLE = 12


class K3s(Lab):
    """A server with its embedded etcd."""

    options = "--flavour k3s --etcd 1"
    units = ("k3s",)
    ports: tuple[str, ...] = ("6443", "10250", "2379")
    setup = ""

    def prepare(self) -> tuple[str, str]:
        """Stores the old object. Returns the CA, and the administrator's certificate with its key."""
        self.on(f"{self.setup}\nsystemctl start k3s; k3s kubectl create configmap old")
        self.on("until k3s kubectl get nodes | grep -w Ready; do sleep 1; done")
        admin = self.on("cat /etc/rancher/k3s/k3s.yaml")
        ca, certificate, key = (base64.b64decode(data).decode() for data in re.findall(r"-data: (\S+)", admin))
        return ca, certificate + key

    def faults(self) -> list[Fault]:
        """Returns the faults of the server's files, unit, ports and disk. Root reads a file of any mode."""
        damage = {how: script for how, script in OF_FILES.items() if how != "unreadable"}
        faults = [Fault("nothing", ":", ""), *of_unit("k3s"), *of_path(f"{SERVER}/db", OF_DISKS)]
        faults += [fault for path in self.on(FILES).split() for fault in of_path(path, damage)]
        faults += [fault for port in self.ports for fault in of_port(port)]
        return sorted(faults, key=Fault.rank)

    def save(self) -> None:
        """Stops the server, and saves the state that every fault starts from."""
        self.on(f"systemctl stop k3s; {STOP}; tar -cSf /opt/state.tar {STATE}")

    def stage(self, fault: Fault) -> None:
        """Starts the server with a fault."""
        shutil.rmtree(self.directory / "state", ignore_errors=True)
        self.on(f"{STOP}; rm -rf {STATE} /var/lib/rrecover; tar -C / -xf /opt/state.tar; systemctl daemon-reload")
        self.on(f"{fault.script}\n{START.format('k3s')}")
        self.begin()

    def serves(self, host: str) -> bool:
        """Also requires that the server keeps running, and that its kubelet and controllers renew their leases."""
        maps = "/api/v1/namespaces/default/configmaps"
        leases = self.request(host, 6443, "/apis/coordination.k8s.io/v1/leases").get("items", [])
        held = [it["spec"] for it in leases if it["metadata"]["name"] in [host, *PODS]]
        return bool(
            held
            and all(seconds_since(it["renewTime"]) < STABLE for it in held)
            and int(self.on("ps -o etimes= $(systemctl show k3s -p MainPID --value)") or 0) >= STABLE
            and self.request(host, 6443, f"{maps}/old")
            and self.request(host, 6443, maps, '{"metadata":{"generateName":"new-"}}')
        )


class K3sWithSqlite(K3s):
    """A server as k3s installs itself."""

    ports = ("6443", "10250")
    setup = f"""systemctl stop k3s; rm -r {SERVER}/db
sed -i /cluster-init/d /etc/systemd/system/k3s.service; systemctl daemon-reload"""

    def stage(self, fault: Fault) -> None:
        """Makes the cluster a day old when it loses its database. In its first hour, an empty start is no fault."""
        is_lost = fault.name.endswith(("state.db deleted", "state.db emptied"))
        aged = f"{fault.script}; rm {SERVER}/db/state.db-*; touch -d yesterday {SERVER}/cred/ipsec.psk"
        super().stage(replace(fault, script=aged) if is_lost else fault)
