#!/usr/bin/env python3
"""Records what the probes see in real labs, as the input of the snapshots in tests/decisions.

Each lab is broken step by step. For each state it keeps the status of the `observed` event in STATE.json, and the
groups that an operator would have added to the inventory in STATE.ini.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

RECORDINGS = Path(__file__).resolve().parent.parent / "tests/fixtures/recordings"
# Seconds for each command. The first Kubernetes has to be built.
DEADLINE = 3600
# Gives an etcd without Kubernetes some data to lose, and MicroShift the tools that its operator has to install.
PREPARE = """set -ae; if [ -d /var/lib/microshift ]; then cp /opt/lab/etcdctl /opt/lab/etcdutl /usr/local/bin; fi
if [ -e /etc/etcd.env ]; then . /etc/etcd.env; else . /etc/etcd/etcd.conf; fi
for key in $(seq 20); do ETCDCTL_API=3 etcdctl put "/$key" value; done"""


@dataclass(frozen=True)
class Distribution:
    """A kind of lab."""

    # Options of `rrecover lab up`.
    options: str
    # The groups that a new host joins, and those that mark a host as broken.
    joins: tuple[str, ...] = ("etcd",)
    marks: tuple[str, ...] = ("broken_etcd",)
    # A script that stops etcd on a host, where `rrecover lab break --how stop-etcd` cannot.
    stop: str = ""


NODE = ("kube_control_plane", "kube_node")
BROKEN = "broken_kube_control_plane"
DISTRIBUTIONS = {
    "etcd": Distribution("--flavour etcd"),
    "kubespray": Distribution("--flavour kube --workers 1", ("etcd", *NODE), ("broken_etcd", BROKEN)),
    "kubeadm": Distribution("--flavour kube --workers 1 --stacked-etcd", NODE, (BROKEN,)),
    "okd3": Distribution("--flavour okd3", ("etcd", "masters")),
    "openshift4": Distribution("--flavour openshift4", stop="systemctl stop lab-pods; pkill -x etcd || true"),
    "rke1": Distribution("--flavour rke1", stop="docker stop etcd"),
    "microshift": Distribution("--flavour microshift --etcd 1", stop="systemctl stop microshift"),
}


@dataclass
class Recorder:
    """Records the states of one lab."""

    binary: str
    name: str
    directory: Path
    into: Path

    def lab(self, command: str, *arguments: str) -> str:
        """Runs `rrecover lab COMMAND`, and returns what it printed."""
        whole = [self.binary, "lab", command, f"--name={self.name}", *arguments]
        return subprocess.check_output(whole, text=True, timeout=DEADLINE)

    def record(self, state: str, groups: dict[str, list[str]], playbook: str = "recover-control-plane") -> None:
        """Records what the playbook observes, with these hosts added to these groups."""
        added = self.into / f"{state}.ini"
        inventories = [f"--inventory={self.directory / 'inventory-direct'}"]
        if groups:
            added.write_text("".join("\n".join([f"[{group}]", *hosts, ""]) for group, hosts in groups.items()))
            inventories.append(f"--inventory={added}")
        command = [self.binary, "plan", playbook, "--output=json", *inventories]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=DEADLINE)
        observed = [event for event in map(json.loads, done.stdout.splitlines()) if event["event"] == "observed"]
        if not observed:
            raise SystemExit(f"{state}: nothing was observed\n{done.stdout}{done.stderr}")
        text = json.dumps(observed[0]["status"], separators=(",", ":"))
        (self.into / f"{state}.json").write_text(text.replace(str(self.directory), "/lab") + "\n")

    def keep_inventory(self) -> None:
        """Copies the inventory, without the path of the lab."""
        shutil.copytree(self.directory / "inventory-direct", self.into / "inventory")
        for file in filter(Path.is_file, (self.into / "inventory").rglob("*")):
            file.write_text(file.read_text().replace(str(self.directory), "/lab"))

    def record_all(self, distribution: Distribution) -> None:
        """Records every state, from a healthy cluster to one whose members are all reinstalled."""
        if "kube" not in distribution.options:
            self.lab("exec", "node1", "--", PREPARE)
        self.record("healthy", {})
        # This playbook also probes hosts that are not nodes, as bootstrap-from-backup does.
        self.record("certificates", {}, "recover-certificates")
        self.keep_inventory()
        members = ["node1"] if "--etcd 1" in distribution.options else ["node3", "node2", "node1"]
        if len(members) > 1:
            self.lab("add")
            new, address = re.findall(r"^Host (\S+)\n +HostName (\S+)", self.ssh_config(), re.MULTILINE)[-1]
            line = f"{new} ansible_host={address} ip={address} etcd_member_name=etcd{new[4:]}"
            self.record("new-host", {group: [line] for group in distribution.joins})
        if distribution.stop:
            self.lab("exec", members[0], "--", distribution.stop)
        else:
            self.lab("break", members[0], "--how=stop-etcd")
        self.record("stopped", {})
        self.lab("break", members[0], "--how=kill")
        self.record("host-off", {})
        for lost, state in zip(range(1, len(members)), ["member-lost", "quorum-lost"], strict=False):
            self.lab("break", members[lost - 1], "--how=replace")
            self.record(state, dict.fromkeys(distribution.marks, members[:lost]))
        self.lab("break", "node1", "--how=replace")
        self.record("all-lost", {}, "recover-certificates")

    def ssh_config(self) -> str:
        """The lab's configuration for OpenSSH, which lists its hosts in the order in which they were added."""
        return (self.directory / "ssh_config").read_text()


def main() -> None:
    """Replaces the recordings of the distributions on the command line, or of all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", help="the path of rrecover")
    parser.add_argument("distributions", nargs="*", help=", ".join(DISTRIBUTIONS))
    options = parser.parse_args()
    if unknown := set(options.distributions) - set(DISTRIBUTIONS):
        parser.error(f"unknown distributions: {', '.join(unknown)}")
    for name in options.distributions or DISTRIBUTIONS:
        with tempfile.TemporaryDirectory() as scratch:
            recorder = Recorder(options.binary, f"record-{os.getpid()}", Path(scratch, "lab"), Path(scratch, name))
            recorder.into.mkdir()
            try:
                recorder.lab("up", f"--dir={recorder.directory}", *DISTRIBUTIONS[name].options.split())
                recorder.record_all(DISTRIBUTIONS[name])
            finally:
                recorder.lab("down")
            shutil.rmtree(RECORDINGS / name, ignore_errors=True)
            shutil.copytree(recorder.into, RECORDINGS / name)


if __name__ == "__main__":
    main()
