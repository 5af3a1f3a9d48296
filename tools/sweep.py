#!/usr/bin/env python3
"""Breaks a kubeadm lab with faults that are taken from the host, and records what the probe and a client see.

The files, units and ports come from the control plane's own configuration. Each fault is staged on a stopped control
plane, which is then started as after a reboot. `cargo test --lib sweep` judges the recordings in tests/faults.
"""

import argparse
import base64
import gzip
import hashlib
import http.client
import json
import re
import ssl
import subprocess
import tempfile
import time
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

RECORDINGS = Path(__file__).resolve().parent.parent / "tests/faults/kubeadm-1.jsonl.gz"
LAB = "sweep"
# Seconds for each command. The first Kubernetes has to be built.
DEADLINE = 3600
# Seconds after the start at which an API server that does not answer, and any other failure, count as permanent.
API_DEADLINE, CLIENT_DEADLINE = 18, 45
# Seconds for which a controller has to renew its lease.
HELD = 4
MANIFESTS = "/etc/kubernetes/manifests"
PODS = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
STATE = "etc/kubernetes etc/containerd etc/systemd/system var/lib/etcd var/lib/kubelet/pki var/lib/kubelet/config.yaml \
var/lib/kubelet/kubeadm-flags.env"
STOP = """systemctl stop kubelet; systemctl unmask --quiet kubelet containerd
systemctl stop 'sweep-*'; iptables -F INPUT
pkill -9 -x 'etcd|kube-apiserver|kube-controller|kube-scheduler'; systemctl stop containerd
while umount /var/lib/etcd 2>/dev/null; do :; done"""
RESET = f"cd /; rm -rf {STATE}; tar -xf /opt/sweep.tar"
# The lab's kubelet unit would start a runtime that a fault has stopped.
START = """systemctl daemon-reload; systemctl reset-failed
for unit in containerd kubelet; do
[ "$unit" = "$stopped" ] || systemctl start --job-mode=ignore-dependencies $unit; done"""
# Lists the files that the units and pods are configured to read.
FILES = rf"""{{ ls {MANIFESTS}/*; echo /etc/containerd/config.toml
systemctl show kubelet -p DropInPaths -p Environment -p EnvironmentFiles
grep -he '- --' {MANIFESTS}/*; grep -he ': /' /var/lib/kubelet/config.yaml /etc/kubernetes/kubelet.conf
}} | grep -oE '/(etc|var)/[A-Za-z0-9_./-]*' | sort -u | while read -r path; do
[ ! -f "$path" ] || [ "$path" = /etc/resolv.conf ] || echo "$path"; done"""
DAMAGE = {
    "deleted": "rm {}",
    "emptied": ": >{}",
    "garbled": "yes '{{ not what it was' | head -n 20 >{}",
    "unreadable": "chmod 0 {}",
}


@dataclass(frozen=True)
class Fault:
    """One way to break the control plane."""

    name: str
    script: str
    # What a diagnosis has to name: the file, unit, flag or port.
    culprit: str

    def rank(self) -> int:
        """A fixed pseudo-random number: the order of the faults, and which fifth is held out."""
        return int.from_bytes(hashlib.sha256(f"56 {self.name}".encode()).digest()[:4])


def is_held(lease: dict[str, str], since: datetime) -> bool:
    """Whether a controller has kept its lease for a while after `since`. One that crashes may acquire it first."""
    acquired, renewed = (datetime.fromisoformat(lease[key]) for key in ["acquireTime", "renewTime"])
    return (renewed - max(acquired, since)).total_seconds() >= HELD


class Lab:
    """One control plane and one worker, with kubeconfigs and an inventory as kubeadm's documentation leaves them."""

    def __init__(self, binary: str, directory: Path) -> None:
        """Starts the lab, and saves the state that every fault starts from."""
        self.binary, self.inventory = binary, directory / "hosts.ini"
        shape = ["--flavour", "kube", "--stacked-etcd", "--control-plane", "1", "--workers", "1"]
        self.run("lab", "up", "--name", LAB, "--dir", str(directory), *shape)
        hosts = (directory / "inventory-direct/inventory.ini").read_text()
        self.address, worker = (re.findall(rf"(?m)^{host} .* ip=(\S+)", hosts)[0] for host in ["node1", "node2"])
        self.inventory.write_text(
            f"[kube_control_plane]\nnode1 ansible_host={self.address}\n[kube_node]\nnode2 ansible_host={worker}\n"
            f"[all:vars]\nansible_user=rrecover\nansible_become=true\nansible_ssh_private_key_file={directory}/key\n"
            f'ansible_ssh_common_args="-o UserKnownHostsFile={directory}/known_hosts"\n'
        )
        direct = f"cd /etc/kubernetes; sed -i 's#server: .*#server: https://{self.address}:6443#' *.conf"
        self.on(f"{direct}; rm -f manifests/nginx-proxy.yml; systemctl restart kubelet", "node2")
        admin = self.on(f"{direct}; kubectl --kubeconfig admin.conf create configmap old >&2; cat admin.conf")
        ca, certificate, key = (base64.b64decode(data) for data in re.findall(r"-data: (\S+)", admin))
        (directory / "client.pem").write_bytes(certificate + key)
        self.tls = ssl.create_default_context(cadata=ca.decode())
        self.tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self.tls.load_cert_chain(directory / "client.pem")
        self.on(f"{STOP}\ntar -C / -cSf /opt/sweep.tar {STATE}")

    def run(self, *arguments: str) -> str:
        """Runs rrecover, and returns its standard output."""
        command = [self.binary, *arguments]
        return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, timeout=DEADLINE).stdout

    def on(self, script: str, host: str = "node1") -> str:
        """Runs a script as root. Its exit code is ignored, because a fault makes commands fail."""
        return self.run("lab", "exec", "--name", LAB, host, "--", f"exec 2>/dev/null; {script}\n:")

    def faults(self) -> list[Fault]:
        """Derives the faults from the host's configuration."""
        faults = [Fault("nothing", ":", "")]
        for path in self.on(FILES).split():
            faults += [Fault(f"{path} {how}", script.format(path), path) for how, script in DAMAGE.items()]
        for unit in ["containerd", "kubelet"]:
            file = f"/etc/systemd/system/{unit}.service"
            flag = f"sed -i 's#^ExecStart=/[^ ]*#& --no-such-flag#' $(systemctl cat {unit} | sed -n 's,^# /,/,p')"
            faults += [
                Fault(f"{unit} stopped", f"stopped={unit}", unit),
                Fault(f"{unit} masked", f"ln -sf /dev/null {file}", unit),
                Fault(f"{unit} with an unknown flag", flag, "no-such-flag"),
            ]
        for pod in PODS:
            flag = f"sed -i '/^    - {pod}$/a\\    - --no-such-flag' {MANIFESTS}/{pod}.yaml"
            faults.append(Fault(f"{pod} with an unknown flag", flag, "no-such-flag"))
        for port in sorted(set(re.findall(r"(?:[pP]ort: |-port=|-urls=\S+:)(\d+)", self.on(f"cat {MANIFESTS}/*")))):
            listen = f"systemd-run --unit sweep-port --socket-property ListenStream=0.0.0.0:{port} sleep infinity"
            faults += [
                Fault(f"port {port} taken", listen, port),
                Fault(f"port {port} blocked", f"iptables -A INPUT -p tcp --dport {port} -j REJECT", port),
            ]
        data = "/var/lib/etcd"
        fill = f"mount -t tmpfs -o size=140m none {data}; tar -C / -xf /opt/sweep.tar {data[1:]}"
        faults += [
            Fault(f"{data} read-only", f"mount -o bind,ro {data} {data}", data),
            Fault(f"{data} full", f"{fill}; cat /dev/zero >{data}/filler", data),
            Fault(f"{data} emptied", f"rm -rf {data}/*", "empty"),
        ]
        return sorted(faults, key=Fault.rank)

    def request(self, path: str, body: str | None = None) -> dict[str, Any] | None:
        """Sends a request from outside the lab; `None` if the API server refuses it."""
        connection = http.client.HTTPSConnection(self.address, 6443, context=self.tls, timeout=3)
        connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return dict(json.load(response)) if response.status < http.client.MULTIPLE_CHOICES else None

    def works(self, since: datetime) -> bool:
        """Whether a client can write and read an old object, and both controllers have renewed their leases."""
        maps = "/api/v1/namespaces/default/configmaps"
        leases = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
        held = (self.request(f"{leases}/{pod}") for pod in PODS[2:])
        return bool(
            self.request(f"{maps}/old")
            and all(lease and is_held(lease["spec"], since) for lease in held)
            and self.request(maps, '{"metadata":{"generateName":"new-"}}')
        )

    def stage(self, fault: Fault) -> dict[str, Any]:
        """Starts the control plane with a fault, waits for the outcome, and returns the recording."""
        self.on(f"{STOP}\n{RESET}; systemctl daemon-reload; stopped=\n{fault.script}\n{START}")
        began, deadline, works = datetime.now(UTC), API_DEADLINE, False
        while not works and (datetime.now(UTC) - began).seconds < deadline:
            time.sleep(1)
            try:
                works, deadline = self.works(began), CLIENT_DEADLINE
            except OSError:
                continue
        checksum = "find /etc/kubernetes /etc/containerd /var/lib/rrecover -type f | sort | xargs cksum"
        before = self.on(checksum)
        event = json.loads(self.run("diagnose", "-i", str(self.inventory), "--output", "json").splitlines()[-1])
        unchanged = self.on(checksum) == before
        recording = {"fault": fault.name, "culprit": fault.culprit, "works": works, "unchanged": unchanged}
        print(recording, event["severity"], [cause["evidence"] for cause in event["causes"]], flush=True)
        return recording | {"address": self.address, "status": event["status"]}


def main() -> None:
    """Stages the faults that have no recording yet, or those that are named."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", help="the path of rrecover")
    parser.add_argument("words", nargs="*", help="stage the faults with one of these words again")
    parser.add_argument("--minutes", type=float, default=600, help="stage no fault after this time")
    parser.add_argument("--held-out", action="store_true", help="stage the fifth that is set aside, and no others")
    options = parser.parse_args()
    lines = gzip.decompress(RECORDINGS.read_bytes()).splitlines() if RECORDINGS.exists() else []
    recordings = {json.loads(line)["fault"]: line for line in lines}
    end = time.monotonic() + options.minutes * 60
    with tempfile.TemporaryDirectory() as directory:
        try:
            lab = Lab(options.binary, Path(directory) / "lab")
            faults = lab.faults()
            for fault in faults:
                named = any(word in fault.name for word in options.words)
                wanted = named if options.words else fault.name not in recordings
                if wanted and (fault.rank() % 5 == 0) == options.held_out and time.monotonic() < end:
                    recordings[fault.name] = json.dumps(lab.stage(fault)).encode()
                    RECORDINGS.write_bytes(gzip.compress(b"\n".join(sorted(recordings.values())), mtime=0))
            print(f"{len(recordings)} of {len(faults)} faults are recorded")
        finally:
            subprocess.run([options.binary, "lab", "down", "--name", LAB], check=False, timeout=DEADLINE)


if __name__ == "__main__":
    main()
