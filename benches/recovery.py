#!/usr/bin/env python3
"""Times recoveries beside the same work done by hand, and writes them into docs/evidence/performance.md.

    benches/recovery.py RRECOVER

Real clusters on this machine lose hosts, which come back empty. The hand knows what was lost, has copies of all its files,
and makes no mistake: what it takes is what the machines need.
"""

import json
import os
import re
import shlex
import statistics
import sys

import page
from client import Client
from lab import ETCD, LATENCY, busy, timed, up
from manual import HEALTHY, keep_member, replace_member, restore_members

ROUNDS = 3
# Of etcd, in MiB.
LARGE = 1024
TWO = ["node2", "node3"]
SECTION = """\
Hosts are permanently lost, and empty ones have replaced them; all are behind a bastion. The *manual baseline* is a script that knows
what was lost and has copies of all the hosts' files, including keys. It probes nothing, verifies nothing and keeps no old data. Both
start once etcd has noticed the loss, which takes one or two election timeouts. They alternate, and all members must have
the same keys afterwards. Times are in seconds: median (minimum–maximum) of three runs, or the time of one. The last two columns are from the median run;
`rrecover runs show --timeline` shows the tasks of any run. A client tries to write four times a second. The 30 ms are added to the
round-trip time of SSH, not to that between members.

"""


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
    """Seconds of a run, its processor seconds, and what took longest."""
    before = busy()
    took = timed(lab.call, "play", "--yes", *arguments)
    processor = f"{busy() - before:.1f} ({lab.processor:.1f})"
    timeline = lab.call("runs", "show", "--timeline")
    tasks = re.findall(r"^[\d.]+s +([\d.]+)s +(.+?)  ", timeline, re.MULTILINE)
    # The first look is over before the journal begins.
    journaled, between = map(float, re.search(r"([\d.]+)s in all.* ([\d.]+)s between tasks", timeline).groups())
    tasks.append((f"{took - journaled + between:.1f}", "Probe the cluster three times"))
    longest = sorted(tasks, key=lambda task: -float(task[0]))[:6]
    return took, processor, "; ".join(f"{seconds} {name[0].lower()}{name[1:]}" for seconds, name in longest)


def recoveries(lab, by_hand, new):
    """Both in turns."""
    keys, client = lab.keys("node1"), Client(lab)

    def check():
        lab.on("node1", ETCD + HEALTHY)
        if any(lab.keys(host) != keys for host in new):
            sys.exit(f"{', '.join(new)} should have {keys}")

    for _ in range(ROUNDS):
        lose(lab, new)
        for host in new:
            lab.call("inventory", "mark-broken", host)
        with client.outage() as outage:
            took, *profile = play(lab, "recover-control-plane")
        for host in new:
            lab.call("inventory", "unmark", host)
        check()
        lose(lab, new)
        with client.outage() as outage_by_hand:
            hand = timed(by_hand, lab, new)
        yield (hand, outage_by_hand.result()), (took, outage.result(), *profile)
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
        took, *profile = play(lab, "remove-node", "-e", f"node={second}")
        yield (hand, 0), (took, 0, *profile)
        lab.call("inventory", "remove", second)
    if (left := lab.on("node1", f"{kubectl} get nodes,pods -o name").split()) != ["node/node1"]:
        sys.exit(f"these are left: {left}")


def row(name, pairs):
    """Both times, their ratio, the outages, and the profile of the run in the middle."""
    by_hand, runs = zip(*pairs)
    (hand, hand_outages), (ours, outages, *_) = zip(*by_hand), zip(*runs)
    middle, _, *profile = statistics.median_low(runs)
    outage = f"{statistics.median(hand_outages):.1f}; {statistics.median(outages):.1f}" if all(outages) else ""
    cells = [name, page.spread(hand), page.spread(ours), f"{middle / statistics.median(hand):.2f}", outage, *profile]
    print(*cells, sep=" | ", flush=True)
    return cells


def small(lab, suffix):
    """The rows for a nearly empty etcd."""
    lab.on("node1", f"{ETCD} etcdctl put /registry/bench/first value")
    yield row(f"two of three hosts are new{suffix}", recoveries(lab, restore_members, TWO))
    yield row(f"one of three hosts is new{suffix}", recoveries(lab, replace_member, ["node3"]))


def main(rrecover):
    processor = f"CPU seconds of all hosts, on {os.cpu_count()} cores (rrecover's own)"
    rows = [["", "manual baseline", "rrecover", "ratio", "first write: baseline; rrecover", processor, "what took longest"]]
    with up(rrecover, "--etcd", "3", "--sudo-password") as lab:
        rows += small(lab, "; sudo password")
        lab.add_latency(LATENCY)
        rows += small(lab, f"; sudo password, {LATENCY} ms")
    with up(rrecover, "--etcd", "3") as lab:
        rows += small(lab, "")
        lab.fill(LARGE)
        rows.append(row(f"two are new, with {LARGE // 1024} GiB of data", recoveries(lab, restore_members, TWO)))
    with up(rrecover, "--flavour", "kube", "--control-plane", "1", "--etcd", "1", "--workers", 2 * ROUNDS) as lab:
        name = "a worker leaves, whose two pods take 3 s to stop"
        rows.append(row(name, removals(lab)))
    page.write("Recoveries", SECTION + page.table(rows))


if __name__ == "__main__":
    main(*sys.argv[1:])
