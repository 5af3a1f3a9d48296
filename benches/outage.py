#!/usr/bin/env python3
"""Times the recovery of control planes beside the manual baseline and Kubespray, for docs/evidence/performance.md.

    benches/outage.py RRECOVER KUBESPRAY

KUBESPRAY is a checkout, which builds the last cluster. The timeline of every run is printed. RRECOVER_ROUNDS sets the
number of runs for each row, and RRECOVER_ROWS selects rows.
"""

import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from typing import NamedTuple

import page
from client import Client
from lab import DEADLINE, ETCD, LATENCY, Lab, busy, timed, up
from manual import KUBECTL, keep_control_planes, recover_control_planes

ROUNDS = int(os.environ.get("RRECOVER_ROUNDS", "3"))
TWO = ["node2", "node3"]
# What Kubespray's documentation says to pass.
OPTIONS = ["--limit", "etcd,kube_control_plane", "-e", "etcd_retries=10"]
# The rows of each lab, with its options and the milliseconds that are added to SSH's round-trip time.
LABS = [("stacked etcd", ["--stacked-etcd"], 0), ("external etcd", [], 0), (f"external, {LATENCY} ms", [], LATENCY)]
# The bandwidth of a VPN, in Mbit/s.
VPN = 50
PACKAGED = "one control plane, from packages"
PEER = "one control plane, beside Kubespray"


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


def ours(lab: Lab, hosts: list[str], options: Sequence[str] = OPTIONS) -> Run:
    """One recovery of these hosts by rrecover."""
    run = measure(lab, hosts, lambda *_: lab.call("play", "recover-control-plane", "--yes", *options))
    print(lab.call("runs", "show", "--timeline"), run, flush=True)
    return run


def by_hand(lab: Lab, hosts: list[str]) -> Run:
    """One recovery of these hosts by the manual baseline."""
    keep_control_planes(lab, hosts)
    return measure(lab, hosts, recover_control_planes)


def compare(name: str, lab: Lab) -> None:
    """Alternates the baseline and rrecover, and writes a row for each figure."""
    sides = list(zip(*[(by_hand(lab, TWO), ours(lab, TWO)) for _ in range(ROUNDS)], strict=True))
    for title, field in [("first write", "first_write"), ("end", "total"), ("CPU", "processor")]:
        page.compare(f"{name}: {title}", *([getattr(run, field) for run in side] for side in sides))


def from_packages(lab: Lab, *, over_vpn: bool) -> float:
    """Seconds of one recovery by rrecover in the packaged lab, whose inventory has only kubeadm's groups."""
    lab.latency = ""
    if over_vpn:
        lab.add_latency(LATENCY, VPN)
    return ours(lab, ["node3"], []).total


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
    """Measures the selected rows."""
    for name, options, latency in LABS:
        if page.wanted(name):
            with up(rrecover, "--flavour", "kube", "--sudo-password", *options) as lab:
                if latency:
                    lab.add_latency(latency)
                compare(name, lab)
    if page.wanted(PACKAGED):
        with up(rrecover, "--flavour", "packaged", "--sudo-password") as lab:
            pairs = [(from_packages(lab, over_vpn=False), from_packages(lab, over_vpn=True)) for _ in range(ROUNDS)]
        page.compare(PACKAGED, *zip(*pairs, strict=True))
    if not page.wanted(PEER):
        return
    if not kubespray:
        print("Without a checkout of Kubespray, the comparison with it is not measured.")
        return
    # The subnet of the tests, whose snapshot of this cluster is used again.
    with up(rrecover, "--flavour", "kubespray", "--kubespray", kubespray, "--subnet", "10.214.1.0/24") as lab:
        pairs = [(theirs(lab, ["node3"]), ours(lab, ["node3"]).total) for _ in range(ROUNDS)]
    page.compare(PEER, *zip(*pairs, strict=True))


if __name__ == "__main__":
    main(*sys.argv[1:])
