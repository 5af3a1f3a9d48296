#!/usr/bin/env python3
"""Times the recovery of control planes, also beside Kubespray's, and writes it into docs/evidence/performance.md.

    benches/outage.py RRECOVER KUBESPRAY

KUBESPRAY is a checkout, which builds the second cluster. The timeline of every run is printed.
"""

import statistics
import subprocess
import sys
from typing import NamedTuple

import page
from client import Client
from lab import DEADLINE, ETCD, Lab, busy, timed, up

ROUNDS = 3
# What Kubespray's documentation says to pass.
OPTIONS = ["--limit", "etcd,kube_control_plane", "-e", "etcd_retries=10"]
LABS = {"two of three are new": [], "the same, with a sudo password": ["--sudo-password"]}
KUBECTL = "kubectl --kubeconfig /etc/kubernetes/admin.conf"
SECTION = """\
Kubernetes 1.36 has three control planes, each with an etcd member, and a worker. Control planes are replaced by empty
hosts, and the command starts once etcd has noticed. A client tries to create a ConfigMap four times a second. Times
are seconds after the start of the command: the median (range) of three runs. Kubespray runs once, with Mitogen, a
local mirror, no packages to install and no bastion. Its cluster also has a pod network and DNS.

"""


class Run(NamedTuple):
    """Seconds of one recovery."""

    total: float
    first_write: float
    # Of all hosts together.
    processor: float


def lose(lab: Lab, hosts: list[str]) -> None:
    """Replaces these hosts by empty ones, and waits until etcd has noticed."""
    for host in hosts:
        lab.call("lab", "break", "--name", lab.name, host, "--how", "replace")
    for host in hosts:
        for inventory in (lab.inventory, lab.work / "lab/inventory-direct"):
            lab.call("inventory", "mark-broken", host, "-i", inventory)
    noticed = "endpoint health 2>&1" if len(hosts) == 1 else "endpoint status | grep 'no leader'"
    lab.on("node1", f"{ETCD} until etcdctl {noticed}; do sleep 0.1; done")
    lab.tidy()


def check(lab: Lab, hosts: list[str]) -> None:
    """Fails unless the hosts are control planes and members again."""
    for host in hosts:
        lab.on(host, f"{ETCD} etcdctl endpoint health 2>&1; curl -fsk https://127.0.0.1:6443/readyz")
        lab.on(host, f"{KUBECTL} wait node {host} --for=condition=Ready --timeout=120s")
        lab.call("inventory", "unmark", host)


def ours(lab: Lab, hosts: list[str]) -> Run:
    """One recovery of these hosts by rrecover."""
    client = Client(lab)
    lose(lab, hosts)
    before = busy()
    with client.outage() as outage:
        total = timed(lab.call, "play", "recover-control-plane", "--yes", *OPTIONS)
    run = Run(total, outage.result(), busy() - before)
    print(lab.call("runs", "show", "--timeline"), run, flush=True)
    check(lab, hosts)
    return run


def theirs(lab: Lab, hosts: list[str]) -> float:
    """Seconds of one recovery by Kubespray."""
    lose(lab, hosts)

    def play(*arguments: str) -> None:
        subprocess.run([lab.work / "lab/kubespray/play", *arguments], check=True, timeout=DEADLINE)

    # `--limit` needs the cached facts of all hosts, and the first play uses an address that only a later one sets.
    play("playbooks/facts.yml")
    total: float = timed(play, "recover-control-plane.yml", *OPTIONS, "-e", "main_access_ip={{ip}}")
    check(lab, hosts)
    return total


def main(rrecover: str, kubespray: str) -> None:
    """Measures all rows."""
    rows = [["", "the API accepts writes", "the run ends", "CPU seconds of all hosts", "Kubespray's playbook"]]
    for name, options in LABS.items():
        with up(rrecover, "--flavour", "kube", *options) as lab:
            total, write, processor = zip(*[ours(lab, ["node2", "node3"]) for _ in range(ROUNDS)], strict=True)
        rows.append([name, *map(page.spread, (write, total, processor)), ""])
    if not kubespray:
        print(page.table(rows), "Without a checkout of Kubespray, the page is not written.", sep="")
        return
    # The subnet of the tests, whose snapshot of this cluster is used again.
    with up(rrecover, "--flavour", "kubespray", "--kubespray", kubespray, "--subnet", "10.214.1.0/24") as lab:
        total, write, processor = zip(*[ours(lab, ["node3"]) for _ in range(ROUNDS)], strict=True)
        peer = theirs(lab, ["node3"])
    compared = f"{peer:.0f}: {peer / statistics.median(total):.1f} times as long"
    rows.append(["one is new; Kubespray built the cluster", *map(page.spread, (write, total, processor)), compared])
    page.write("Control planes", SECTION + page.table(rows))


if __name__ == "__main__":
    main(*sys.argv[1:])
