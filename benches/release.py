#!/usr/bin/env python3
"""Compares `diagnose`, `backup create` and a replay with the last release, for docs/evidence/performance.md.

    benches/release.py RRECOVER RELEASED

Run it after a change of the release profile. RRECOVER_ROWS selects the rows.
"""

import base64
import http.client
import json
import os
import shutil
import ssl
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import page
from lab import Lab, timed, up

WRITES, WRITERS = 10_000, 20
# Seconds in which the follower has to catch up.
DEADLINE = 120


def compare(name: str, pairs: int, lab: Lab, *arguments: str | Path) -> None:
    """Times a command with both binaries, which take turns at being first. The first pair warms the caches."""
    seconds: dict[str, list[float]] = {binary: [] for binary in sys.argv[1:]}
    processor: dict[str, list[float]] = {binary: [] for binary in seconds}
    for pair in range(pairs + 1):
        for binary in sorted(seconds, reverse=pair % 2 == 1):
            lab.rrecover = Path(binary).resolve()
            shutil.rmtree(lab.work / "opened", ignore_errors=True)
            os.sync()
            seconds[binary].append(timed(lab.call, *arguments))
            processor[binary].append(lab.processor)
    ours, released = (one[1:] for one in seconds.values())
    page.compare(name, released, ours)
    print(*(f"{binary}: {statistics.median(one):.2f} CPU seconds" for binary, one in processor.items()), sep="\n")


def write(lab: Lab) -> None:
    """Writes one writer's share of the values, each of 1 KiB."""
    tls = ssl.create_default_context(cafile=lab.work / "lab/pki/ca.pem")
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
    tls.load_cert_chain(lab.work / "lab/pki/admin-node1.pem", lab.work / "lab/pki/admin-node1-key.pem")
    connection = http.client.HTTPSConnection(lab.address("node1"), 2379, context=tls, timeout=DEADLINE)
    for number in range(WRITES // WRITERS):
        key, value = (base64.b64encode(it).decode() for it in (f"/registry/{number}".encode(), os.urandom(1024)))
        connection.request("POST", "/v3/kv/put", json.dumps({"key": key, "value": value}))
        connection.getresponse().read()


def stored(metrics: Path, revision: int) -> int:
    """Waits until the follower has stored at least this revision, and returns the one that it has."""
    for _ in range(DEADLINE):
        for line in metrics.read_text().splitlines() if metrics.exists() else []:
            if line.startswith("rrecover_follow_stored_revision") and int(line.split()[-1]) >= revision:
                return int(line.split()[-1])
        time.sleep(1)
    sys.exit("the follower does not catch up")


def record(lab: Lab) -> int:
    """Records the writes with `backup follow`, and returns the last revision."""
    metrics = lab.work / "metrics"
    command = [lab.rrecover, "backup", "follow", "-i", lab.inventory, "--tags", "etcd", "--metrics", metrics]
    with subprocess.Popen(command) as follower, ThreadPoolExecutor(WRITERS) as pool:
        try:
            first = stored(metrics, 1)
            list(pool.map(write, [lab] * WRITERS))
            return stored(metrics, first + WRITES)
        finally:
            follower.terminate()


def main(rrecover: str, _released: str) -> None:
    """Measures on a kubeadm cluster, and on one etcd member."""
    if page.wanted(name := "`diagnose`, two hosts"):
        with up(rrecover, "--flavour", "kubeadm", "--kubernetes", "1.33", "--control-plane", "1") as lab:
            compare(name, 30, lab, "diagnose")
    with up(rrecover, "--etcd", "1") as lab:
        os.environ.update(XDG_CONFIG_HOME=str(lab.work), XDG_STATE_HOME=str(lab.work / "state"))
        key = ["--identity", lab.work / "key"]
        lab.call("backup", "init", lab.work / "store", *key)
        if page.wanted(name := "replay 10,000 writes"):
            os.environ["PATH"] += f":{lab.work}"
            for binary in ("etcd", "etcdutl"):
                lab.on("node1", f"cat /usr/local/bin/{binary}", target=lab.work / binary)
                (lab.work / binary).chmod(0o755)
            # etcd waits up to five seconds, at random, before it elects itself.
            compare(name, 15, lab, "backup", "fetch", *key, "--at", str(record(lab)), "--into", lab.work / "opened")
        if page.wanted(name := "`backup create`, 256 MiB"):
            lab.fill(256)
            compare(name, 10, lab, "backup", "create", "--tags", "etcd")


if __name__ == "__main__":
    main(*sys.argv[1:])
