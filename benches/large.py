#!/usr/bin/env python3
"""Times snapshot, restore and a new member of a large etcd, and writes them into docs/evidence/performance.md.

    benches/large.py RRECOVER [MEBIBYTES]

The disk needs room for seven such databases.
"""

import sys

import page
from lab import ETCD, timed, up

ROUNDS = 3
SAVE = f"{ETCD} etcdctl snapshot save /root/by-hand.db >/dev/null 2>&1; cat /root/by-hand.db"
# etcd drops its log, which holds all that was written once more, only behind a snapshot of its own.
SHORT_LOG = "sed -i /^ETCD_SNAPSHOT_COUNT=/d /etc/etcd.env; echo ETCD_SNAPSHOT_COUNT=500 >>/etc/etcd.env"


def snapshots(lab, kept):
    """Both ways in turns; the last snapshot is moved to `kept`."""
    hand, ours, memory = [], [], 0
    for _ in range(ROUNDS):
        lab.tidy()
        hand.append(timed(lambda: lab.on("node1", SAVE, target=lab.work / "by-hand.db")))
        size = (lab.work / "by-hand.db").stat().st_size
        lab.tidy()
        ours.append(timed(lab.call, "exec", "node1", "-b", "-m", "etcd_snapshot", "--", "source=live"))
        memory = max(memory, lab.memory)
        (copy,) = lab.work.glob("state/rrecover/runs/*/*.db")
        if copy.stat().st_size != size:
            sys.exit(f"the snapshots differ: {size} and {copy.stat().st_size} bytes")
    copy.rename(kept)
    yield ["`etcdctl snapshot save`, copied through `ssh`", page.spread(hand), ""]
    yield ["`etcd_snapshot`, which also verifies", page.spread(ours), f"{memory:.0f}"]


def rows(lab):
    """Each step, after which all keys have to be there."""
    keys, kept = lab.keys("node1"), lab.work / "kept.db"

    def play(name, host, *arguments):
        lab.tidy()
        took = timed(lab.call, "play", "--yes", *arguments)
        if lab.keys(host) != keys:
            sys.exit(f"{host} lacks keys after {arguments[0]}")
        return [name, f"{took:.1f}", f"{lab.memory:.0f}"]

    yield from snapshots(lab, kept)
    lab.on("node1", "systemctl stop etcd; rm -r /var/lib/etcd/member")
    restore = ["recover-control-plane", "-e", f"etcd_snapshot={kept}"]
    yield play("upload, test and restore", "node1", *restore)
    kept.unlink()
    lab.call("inventory", "add", "node2", "--group", "etcd")
    yield play("add a second member", "node2", "grow-etcd")


def main(rrecover, mebibytes=8192):
    with up(rrecover, "--etcd", "1", "--spare", "1") as lab:
        lab.on("node1", SHORT_LOG)
        lab.fill(mebibytes)
        for row in rows(lab):
            page.write(*row)


main(*sys.argv[1:])
