#!/usr/bin/env python3
"""Times the salvage of two databases whose last commit is torn, and writes it into docs/evidence/performance.md.

    benches/salvage.py RRECOVER

The disk needs room for 14 GiB.
"""

import statistics
import sys

import page
from lab import ETCD, timed, up

ROUNDS = 3
SIZES = {"200 MiB": 200, "2 GiB": 2048}
# As on a cluster with a past, the log does not go back to the start. etcd purges it when it restarts.
SHORT_LOG = """sed -i -e /^ETCD_SNAPSHOT_COUNT=/d -e /^ETCD_MAX_WALS=/d /etc/etcd.env
printf '%s\\n' ETCD_SNAPSHOT_COUNT=10 ETCD_MAX_WALS=1 >>/etc/etcd.env"""
# Zeroes the root page that the newer meta page names.
TEAR = f"""systemctl restart etcd
for key in $(seq 20); do {ETCD} etcdctl put /last/$key $key >/dev/null; done
systemctl stop etcd
db=/var/lib/etcd/member/snap/db
field() {{ od -An -tu8 -j "$1" -N 8 $db; }}
meta=$(($(field 64) > $(field 4160) ? 0 : 4096))
dd if=/dev/zero of=$db bs=4096 seek=$(($(field $((meta + 32))))) count=1 conv=notrunc status=none
! systemctl start etcd"""


def measure(rrecover: str, mebibytes: int) -> tuple[list[float], float, float]:
    """Returns the seconds of each plan, those of the recovery, and the most memory in MiB."""
    with up(rrecover, "--etcd", "1") as lab:
        lab.on("node1", SHORT_LOG)
        lab.fill(mebibytes)
        keys = lab.keys("node1")
        lab.on("node1", TEAR)
        plans, memory = [], 0.0
        for _ in range(ROUNDS):
            plans.append(timed(lab.call, "plan", "recover-control-plane"))
            memory = max(memory, lab.memory)
        recovery = timed(lab.call, "play", "recover-control-plane", "--yes")
        if lab.keys("node1") != keys:
            sys.exit("keys are missing after the salvage")
        return plans, recovery, max(memory, lab.memory)


def main(rrecover: str) -> None:
    """Writes a row for each size, with the ratio to the first."""
    first = None
    for name, mebibytes in SIZES.items():
        plans, recovery, memory = measure(rrecover, mebibytes)
        first = first or statistics.median(plans)
        ratio = statistics.median(plans) / first
        page.write(name, page.spread(plans), f"{ratio:.1f}", f"{recovery:.1f}", f"{memory:.0f}")


main(*sys.argv[1:])
