#!/usr/bin/env python3
"""Times recoveries beside the same work done by hand, and writes them into docs/evidence/performance.md.

    benches/recovery.py RRECOVER

Real clusters on this machine lose hosts, which come back empty. The hand knows what was lost, has copies of all its files,
and makes no mistake: what it takes is what the machines need. The timeline of every run is printed.
RRECOVER_ROWS selects rows.
"""

import json
import shlex
import sys
from collections.abc import Iterator

import page
from lab import ETCD, LATENCY, busy, timed, up
from manual import HEALTHY, keep_member, replace_member, restore_members

ROUNDS = 3
# Of etcd, in MiB.
LARGE = 1024
TWO = ["node2", "node3"]


def lose(lab, new):
    """Hosts are lost and reinstalled; their files are kept here for the hand."""
    lab.connect_anew()
    for host in new:
        keep_member(lab, host)
        lab.call("lab", "break", "--name", lab.name, host, "--how", "replace")
    # Nobody is there before etcd itself has noticed: it has a leader again, or knows that it has none.
    noticed = "endpoint health 2>&1" if len(new) == 1 else "endpoint status | grep 'no leader'"
    lab.on("node1", f"{ETCD} until etcdctl {noticed}; do sleep 0.1; done")
    lab.tidy()


def play(lab, *arguments):
    """Seconds of a run, whose timeline is printed."""
    before = busy()
    took = timed(lab.call, "play", "--yes", *arguments)
    print(f"{took:.1f} s; {busy() - before:.1f} CPU seconds, of which {lab.processor:.1f} are rrecover's own")
    print(lab.call("runs", "show", "--timeline"), flush=True)
    return took


def recoveries(lab, by_hand, new):
    """Both in turns."""
    keys = lab.keys("node1")

    def check():
        lab.on("node1", ETCD + HEALTHY)
        if any(lab.keys(host) != keys for host in new):
            sys.exit(f"{', '.join(new)} should have {keys}")

    for _ in range(ROUNDS):
        lose(lab, new)
        for host in new:
            lab.call("inventory", "mark-broken", host)
        took = play(lab, "recover-control-plane")
        for host in new:
            lab.call("inventory", "unmark", host)
        check()
        lose(lab, new)
        yield timed(by_hand, lab, new), took
        check()


def removals(lab):
    """Both in turns, each of a worker with two pods that ignore SIGTERM."""
    kubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf"
    workers = [f"node{2 + number}" for number in range(2 * ROUNDS)]
    for pod, worker in enumerate(workers * 2):
        spec = json.dumps({"spec": {"nodeName": worker, "terminationGracePeriodSeconds": 3}})
        image = "--image=docker.io/library/busybox:1.35.0 --image-pull-policy=IfNotPresent --restart=Never"
        lab.on("node1", f"{kubectl} run pod{pod} {image} --overrides={shlex.quote(spec)} -- /bin/busybox sleep 9999")
    # The lab's own workload would move from one worker to the next.
    lab.on("node1", f"{kubectl} delete deployment --all --cascade=foreground")
    lab.on("node1", f"{kubectl} wait pod --all --for=condition=Ready --timeout=120s")

    def by_hand(worker):
        lab.on("node1", f"{kubectl} drain {worker} --force --ignore-daemonsets --delete-emptydir-data 2>&1")
        lab.on(worker, "kubeadm reset --force 2>&1")
        lab.on("node1", f"{kubectl} delete node {worker}")

    for first, second in zip(workers[::2], workers[1::2]):
        lab.connect_anew()
        hand = timed(by_hand, first)
        lab.call("inventory", "remove", first)
        yield hand, play(lab, "remove-node", "-e", f"node={second}")
        lab.call("inventory", "remove", second)
    if (left := lab.on("node1", f"{kubectl} get nodes,pods -o name").split()) != ["node/node1"]:
        sys.exit(f"these are left: {left}")


def row(name: str, pairs: Iterator[tuple[float, float]]) -> None:
    """Measures a row if it is selected. Each pair has the seconds of the baseline and of rrecover."""
    if page.wanted(name):
        page.compare(name, *zip(*pairs, strict=True))


def main(rrecover: str) -> None:
    """Measures the selected rows."""
    with up(rrecover, "--etcd", "3", "--sudo-password") as lab:
        lab.on("node1", f"{ETCD} etcdctl put /registry/bench/first value")
        row("two members", recoveries(lab, restore_members, TWO))
        row("one member", recoveries(lab, replace_member, ["node3"]))
        lab.add_latency(LATENCY)
        row(f"two members, {LATENCY} ms", recoveries(lab, restore_members, TWO))
        row(f"one member, {LATENCY} ms", recoveries(lab, replace_member, ["node3"]))
    if page.wanted(name := f"two members, {LARGE // 1024} GiB"):
        with up(rrecover, "--etcd", "3") as lab:
            lab.fill(LARGE)
            row(name, recoveries(lab, restore_members, TWO))
    if page.wanted(name := "a worker leaves"):
        with up(rrecover, "--flavour", "kube", "--control-plane", "1", "--etcd", "1", "--workers", 2 * ROUNDS) as lab:
            row(name, removals(lab))


if __name__ == "__main__":
    main(*sys.argv[1:])
