#!/usr/bin/env python3
"""Times the recovery of control planes beside the manual baseline and Kubespray, for docs/evidence/performance.md.

    benches/outage.py RRECOVER KUBESPRAY

KUBESPRAY is a checkout, which builds the last cluster. The timeline of every run is printed. RRECOVER_ROUNDS sets the
number of runs for each row.
"""

import os
import statistics
import subprocess
import sys
from collections.abc import Callable
from typing import NamedTuple

import page
from client import Client
from lab import DEADLINE, ETCD, LATENCY, Lab, busy, timed, up
from manual import KUBECTL, keep_control_planes, recover_control_planes

ROUNDS = int(os.environ.get("RRECOVER_ROUNDS", "3"))
TWO = ["node2", "node3"]
# What Kubespray's documentation says to pass.
OPTIONS = ["--limit", "etcd,kube_control_plane", "-e", "etcd_retries=10"]
SECTION = """\
Kubernetes 1.36 has three control planes, each with an etcd member, and a worker, behind a bastion. Two control planes
are replaced by empty hosts, and the recovery starts once etcd has noticed. A client tries to create a ConfigMap four
times a second. The *manual baseline* is a script that knows what was lost and has archives of the hosts' binaries,
images and certificates. It restores the survivor, adds learners and runs `kubeadm join`, without probes or checks. The
two alternate. Times are seconds after the start: the median (range) of the runs. The 30 ms are added to the round-trip
time of SSH, not to that between members.

"""
PEER = """\
Kubespray builds the cluster, with a pod network and DNS, and one control plane is replaced. Its playbook runs once,
with Mitogen, a local mirror, no packages to install and no bastion. Times are in seconds.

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


def measure(lab: Lab, hosts: list[str], recover: Callable[[Lab, list[str]], object]) -> Run:
    """Loses these hosts, and times their recovery."""
    client = Client(lab)
    lose(lab, hosts)
    before = busy()
    with client.outage() as outage:
        total = timed(recover, lab, hosts)
    run = Run(total, outage.result(), busy() - before)
    check(lab, hosts)
    return run


def ours(lab: Lab, hosts: list[str]) -> Run:
    """One recovery of these hosts by rrecover."""
    run = measure(lab, hosts, lambda *_: lab.call("play", "recover-control-plane", "--yes", *OPTIONS))
    print(lab.call("runs", "show", "--timeline"), run, flush=True)
    return run


def by_hand(lab: Lab, hosts: list[str]) -> Run:
    """One recovery of these hosts by the manual baseline."""
    keep_control_planes(lab, hosts)
    return measure(lab, hosts, recover_control_planes)


def row(name: str, lab: Lab) -> list[str]:
    """Alternates the baseline and rrecover, and returns the row of the table."""
    baseline, runs = zip(*[(by_hand(lab, TWO), ours(lab, TWO)) for _ in range(ROUNDS)], strict=True)
    fields = ("first_write", "total", "processor")
    cells = [page.spread([getattr(run, field) for run in side]) for field in fields for side in (baseline, runs)]
    print(name, ROUNDS, *cells, sep=" | ", flush=True)
    return [name, str(ROUNDS), *cells]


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
    columns = ("first write", "end", "CPU seconds of all hosts")
    rows = [["", "runs", *(name for column in columns for name in (f"{column}: baseline", "rrecover"))]]
    with up(rrecover, "--flavour", "kube", "--sudo-password") as lab:
        rows.append(row("sudo password", lab))
        lab.add_latency(LATENCY)
        rows.append(row(f"sudo password, {LATENCY} ms", lab))
    with up(rrecover, "--flavour", "kube") as lab:
        rows.append(row("no password", lab))
    with up(rrecover, "--flavour", "kube", "--stacked-etcd", "--sudo-password") as lab:
        rows.append(row("sudo password, kubeadm's etcd", lab))
    page.write("Control planes", SECTION + page.table(rows))
    if not kubespray:
        print("Without a checkout of Kubespray, the comparison with it is not measured.")
        return
    # The subnet of the tests, whose snapshot of this cluster is used again.
    with up(rrecover, "--flavour", "kubespray", "--kubespray", kubespray, "--subnet", "10.214.1.0/24") as lab:
        totals = [ours(lab, ["node3"]).total for _ in range(ROUNDS)]
        peer = theirs(lab, ["node3"])
    cells = [page.spread(totals), f"{peer:.0f}", f"1 in {peer / statistics.median(totals):.1f}"]
    page.write("Kubespray", PEER + page.table([["rrecover", "Kubespray's playbook", "ratio"], cells]))


if __name__ == "__main__":
    main(*sys.argv[1:])
