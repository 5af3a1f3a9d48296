#!/usr/bin/env python3
"""Times `diagnose` on healthy and broken control planes, for docs/evidence/performance.md.

    benches/diagnose.py RRECOVER [RELEASED]

RELEASED is the binary of the last release, with which the CPU time is compared. RRECOVER_ROWS selects the clusters.
"""

import sys
import time
from collections.abc import Callable
from pathlib import Path

import page
from lab import Lab, busy, timed, up

ROUNDS = 5
KILL = "pkill -9 -x"
MANIFEST = "/etc/kubernetes/manifests/kube-apiserver.yaml"
# For each column, the script that adds its fault to those before it, and a word that the diagnosis must have.
FAULTS = [
    (":", "healthy"),
    (f"rm {MANIFEST}; {KILL} kube-apiserver", MANIFEST),
    (f"systemctl stop kubelet; {KILL} etcd", "kubelet"),
]
# A cost is the mean of this many calls, because the idle cluster's own varies.
CALLS = 5


def measure(lab: Lab, control_planes: int) -> list[str]:
    """Returns the cell of each fault."""
    cells = []
    for script, word in FAULTS:
        for number in range(1, control_planes + 1):
            lab.on(f"node{number}", script)
        said = lab.call("diagnose")
        if word not in said:
            sys.exit(f"the diagnosis lacks `{word}`:\n{said}")
        cells.append(page.spread([timed(lab.call, "diagnose") for _ in range(ROUNDS)]))
    return cells


def started() -> float:
    """How many processes and threads this machine has started so far."""
    return float(Path("/proc/stat").read_text().split("\nprocesses ")[1].split()[0])


def cost(lab: Lab, rrecover: str, counter: Callable[[], float]) -> float:
    """What one diagnosis adds to a counter of all hosts, minus what the idle cluster adds in the same time."""
    lab.rrecover, before = Path(rrecover).resolve(), counter()
    took = sum(timed(lab.call, "diagnose") for _ in range(CALLS))
    after = counter()
    time.sleep(took)
    return float(after - before - (counter() - after)) / CALLS


def main(rrecover: str, released: str = "") -> None:
    """Measures with one and with three control planes."""
    for count, name in [(1, "one control plane"), (3, "three control planes")]:
        if not page.wanted(name):
            continue
        with up(rrecover, "--flavour", "kubeadm", "--sudo-password", "--control-plane", str(count)) as lab:
            if released and count == 1:
                pairs = [(cost(lab, released, busy), cost(lab, rrecover, busy)) for _ in range(ROUNDS)]
                page.compare("healthy: CPU", *zip(*pairs, strict=True))
            if count == 1:
                page.write("healthy: two hosts", f"{cost(lab, rrecover, started):.0f}")
            page.write(name, *measure(lab, count))


if __name__ == "__main__":
    main(*sys.argv[1:])
