"""The labs of the sweep: how each is reset and started as after a reboot, and how a client tells whether it works."""

import base64
import http.client
import json
import os
import re
import shutil
import ssl
import subprocess
import time
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

from faults import DISKS, LISTENER, PODS, Fault, derive

# Seconds for each command. The first Kubernetes has to be built.
DEADLINE = 3600
# Seconds after a start at which a server that does not answer counts as broken.
SERVER_DEADLINE = 18
# Seconds for which a controller has to renew its lease.
HELD = 4
DATA = "var/lib/etcd"
FILES = """etc/kubernetes etc/containerd etc/cni etc/systemd/system etc/etcd.env etc/ssl/etcd var/lib/kubelet/pki \
var/lib/kubelet/config.yaml var/lib/kubelet/kubeadm-flags.env"""
# Ends all processes as a power failure would, and removes the mounts and cgroups that do not outlive a reboot.
STOP = """systemctl stop --no-block kubelet containerd etcd; all='etcd|kube|containerd|pause'
pkill -9 $all; systemctl stop kubelet containerd etcd; timeout 9 pidwait $all
find /sys/fs/cgroup/ -depth -type d -path '*/kubepods/*' -delete
cut -d' ' -f2 /proc/mounts | grep ^/run/containerd | xargs umount -l; rm -rf /run/containerd"""
SAVE = f"""tar -C / -cf /opt/files.tar {FILES}; cd /; tar -cSf /opt/data.tar {DATA}*
mkdir /opt/binaries; ln /usr/local/bin/* /opt/binaries"""
RESET = f"""systemctl stop {LISTENER}; iptables -F INPUT; umount -l {" ".join(DISKS)} /{DATA}-*
cd /; rm -rf {FILES} var/lib/rrecover var/log/pods/*; tar -xf /opt/files.tar; ln -f /opt/binaries/* /usr/local/bin
systemctl daemon-reload"""
RESET_DATA = f"rm -rf /{DATA}*; tar -C / -xf /opt/data.tar"
# Changes when the member's data is replaced, hidden by a mount, or made unreadable.
DATA_IDENTITY = f"stat -c '%d %i %w %a' /{DATA}* /{DATA}*/member"
# Without the job mode, the kubelet's unit would start a runtime that a fault has stopped.
START = """systemctl daemon-reload; systemctl reset-failed; for unit in {}; do [ "$unit" = "$stopped" ] ||
timeout 3 systemctl start --job-mode=ignore-dependencies $unit; done"""


def speed() -> float:
    """How fast processes advance now, from 0 to 1. A host that starts slowly on a busy machine is not broken."""
    runnable = int(Path("/proc/loadavg").read_text().split()[3].partition("/")[0])
    return min(1, 3 * (os.cpu_count() or 1) / runnable)


def seconds_since(timestamp: str) -> float:
    """Returns the age of an RFC 3339 timestamp."""
    return (datetime.now(UTC) - datetime.fromisoformat(timestamp)).total_seconds()


class Outcome(NamedTuple):
    """What the client finds."""

    # The cluster accepts a write, and still has an old object.
    works: bool
    # The broken host does its part. With a single host, this is the same as `works`.
    intact: bool


class Lab:
    """etcd under systemd, with one member."""

    options = "--etcd 1"
    units: tuple[str, ...] = ("etcd",)
    # The hosts with etcd data. The last one is broken.
    hosts: tuple[str, ...] = ("node1",)
    # Seconds after a start at which a failure of a server that answers counts as permanent.
    client_deadline = 35

    def __init__(self, binary: str, directory: Path) -> None:
        self.binary, self.directory, self.name = binary, directory, f"sweep-{directory.name}"
        self.inventory = directory / "inventory-direct"
        self.addresses: dict[str, str] = {}
        self.tls = ssl.create_default_context()
        self.data = ""
        self.begin()

    def begin(self) -> None:
        """Starts the time after which a failure counts as permanent."""
        self.began, self.waited = datetime.now(UTC), 0.0

    def run(self, *arguments: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs rrecover with this lab's inventory and state."""
        own = {"RRECOVER_INVENTORY": str(self.inventory), "XDG_STATE_HOME": str(self.directory / "state")}
        own["XDG_CONFIG_HOME"] = str(self.directory / "config")
        own["RRECOVER_LAB_RECORDINGS"] = str(self.directory)
        command, environment = [self.binary, *arguments], os.environ | own
        return subprocess.run(command, check=check, text=True, capture_output=True, timeout=DEADLINE, env=environment)

    def on(self, script: str, host: str = "") -> str:
        """Runs a script as root, by default on the broken host. A fault makes commands fail, so errors are ignored."""
        script = f"exec 2>/dev/null; {script}\n:"
        return self.run("lab", "exec", "--name", self.name, host or self.hosts[-1], "--", script).stdout

    def up(self) -> None:
        """Creates the lab with an old object, and prepares the client."""
        self.run("lab", "up", "--name", self.name, "--dir", str(self.directory), *self.options.split())
        self.addresses = dict(re.findall(r"(\w+) ansible_host=(\S+)", (self.inventory / "inventory.ini").read_text()))
        ca, own = self.prepare()
        (self.directory / "client.pem").write_text(own)
        self.tls = ssl.create_default_context(cadata=ca)
        self.tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self.tls.load_cert_chain(self.directory / "client.pem")

    def prepare(self) -> tuple[str, str]:
        """Stores the old object. Returns the CA, and the client's certificate with its key."""
        self.on("set -a; . /etc/etcd.env; etcdctl put old 1")
        encoded = self.on("cd /etc/ssl/etcd/ssl; base64 -w0 ca.pem; echo; cat admin-node1*.pem | base64 -w0")
        ca, own = (base64.b64decode(data).decode() for data in encoded.split())
        return ca, own

    def faults(self) -> list[Fault]:
        """Returns all faults of the host that is broken."""
        return derive(self.on, list(self.units))

    def back_up(self) -> None:
        """Takes a backup, whose key is `backup.key`."""
        self.run("backup", "init", str(self.directory / "store"), "--identity", str(self.directory / "backup.key"))
        self.run("backup", "create")

    def save(self) -> None:
        """Stops the hosts, and saves the state that every fault starts from."""
        for host in self.hosts:
            self.on(f"{STOP}\n{SAVE}", host)

    def stage(self, fault: Fault) -> None:
        """Starts the last host with a fault. Its peers keep running, unless the previous fault changed its data."""
        start = START.format(" ".join(self.units))
        all_anew = len(self.hosts) == 1 or self.on(DATA_IDENTITY) != self.data
        for host in self.hosts if all_anew else self.hosts[-1:]:
            self.on(f"{STOP}\n{RESET}\n{RESET_DATA if all_anew else ''}", host)
        for host in self.hosts[:-1] if all_anew else []:
            self.on(start, host)
        shutil.rmtree(self.directory / "state", ignore_errors=True)
        if (self.directory / "saved-state").exists():
            shutil.copytree(self.directory / "saved-state", self.directory / "state")
        self.data = self.on(DATA_IDENTITY)
        self.on(f"{fault.script}\n{start}")
        self.begin()

    def reboot(self) -> None:
        """Stops every process of the broken host, and starts the units that are enabled."""
        units = (LISTENER, *self.units)
        enabled = [unit for unit in units if self.on(f"systemctl is-enabled {unit}").strip() == "enabled"]
        self.on(f"{STOP}\n{START.format(' '.join(enabled))}")
        self.begin()

    def request(self, host: str, port: int, path: str, body: str | None = None) -> dict[str, Any]:
        """Sends a request from outside the lab. The result is empty if the server refuses it."""
        connection = http.client.HTTPSConnection(self.addresses[host], port, context=self.tls, timeout=4)
        connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return dict(json.load(response)) if response.status < http.client.MULTIPLE_CHOICES else {}

    def serves(self, host: str) -> bool:
        """Whether a client can read the old object and write through this host. Raises `OSError` without an answer."""
        old = self.request(host, 2379, "/v3/kv/range", '{"key":"b2xk"}')
        return "kvs" in old and bool(self.request(host, 2379, "/v3/kv/put", '{"key":"bmV3"}'))

    def observe(self) -> Outcome:
        """Waits until the broken host does its part, or its failure counts as permanent. Asks at least once."""
        deadline = SERVER_DEADLINE
        while True:
            asked = time.monotonic()
            try:
                intact, deadline = self.serves(self.hosts[-1]), self.client_deadline
            except OSError:
                intact = False
            if intact or self.waited >= deadline:
                break
            time.sleep(1)
            self.waited += (time.monotonic() - asked) * speed()
        try:
            return Outcome(intact or (len(self.hosts) > 1 and self.serves(self.hosts[0])), intact)
        except OSError:
            return Outcome(works=False, intact=False)


class Kubeadm(Lab):
    """One control plane and one worker, as kubeadm's documentation leaves them."""

    options = "--flavour kubeadm --control-plane 1"
    units = ("containerd", "kubelet")

    def prepare(self) -> tuple[str, str]:
        """Stores the old object. Returns the CA, and the administrator's certificate with its key."""
        admin = self.on("kubectl create configmap old >&2; cat /etc/kubernetes/admin.conf")
        ca, certificate, key = (base64.b64decode(data).decode() for data in re.findall(r"-data: (\S+)", admin))
        return ca, certificate + key

    def save(self) -> None:
        """Releases the controllers' leases first, so that no start has to wait until they expire."""
        for host in self.hosts:
            self.on("systemctl stop kubelet; pkill -9 'kube-controller|kube-scheduler'", host)
        # Deleting them would hide from `diagnose` that a controller has not started to work yet.
        released = json.dumps({"spec": {"holderIdentity": "", "renewTime": "2000-01-01T00:00:00.000000Z"}})
        self.on(f"kubectl -n kube-system patch lease {' '.join(PODS[2:])} --type merge --patch '{released}'")
        super().save()

    def serves(self, host: str) -> bool:
        """Also requires that the host's etcd and controllers run, and that the controllers' leases are held."""
        maps = "/api/v1/namespaces/default/configmaps"
        leases = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
        held = (self.request(host, 6443, f"{leases}/{pod}") for pod in PODS[2:])
        ages = "ps -o etimes= -C etcd,kube-controller-manager,kube-scheduler"
        return bool(
            self.request(host, 6443, f"{maps}/old")
            and all(lease and self.is_held(lease["spec"]) for lease in held)
            and sum(int(age) >= HELD for age in self.on(ages, host).split()) == len(PODS) - 1
            and self.request(host, 6443, maps, '{"metadata":{"generateName":"new-"}}')
        )

    def is_held(self, lease: dict[str, str]) -> bool:
        """Whether a controller has kept its lease for a while since the start. One that crashes may acquire it."""
        if not lease.get("holderIdentity"):
            return False
        acquired, renewed = (datetime.fromisoformat(lease[key]) for key in ["acquireTime", "renewTime"])
        is_recent = seconds_since(lease["renewTime"]) < 2 * HELD
        return is_recent and (renewed - max(acquired, self.began)).total_seconds() >= HELD


class ThreeControlPlanes(Kubeadm):
    """Three control planes, of which the first is the endpoint."""

    options = "--flavour kubeadm --control-plane 3 --workers 0"
    hosts = ("node1", "node2", "node3")

    def is_held(self, lease: dict[str, str]) -> bool:
        """Whether a controller has renewed its lease recently. A peer holds it, so the host's start does not count."""
        return bool(lease.get("holderIdentity")) and seconds_since(lease["renewTime"]) < 2 * HELD
