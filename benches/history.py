#!/usr/bin/env python3
"""Times `backup list`, `diagnose` and the search for a deletion on weeks of history, and counts their requests.

benches/history.py RRECOVER

The last two hours are real segments, written with `zstd`, `age` and `ssh-keygen` and merged by `backup prune`.
Older merged objects are stand-ins with their real names and numbers: a command that read one would fail.
"""

import contextlib
import hashlib
import http.client
import json
import os
import re
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import page
from lab import Lab, timed, up

TOOLS = Path(__file__).resolve().parent.parent / "tests/tools"
# In milliseconds.
SEGMENT, PERIOD, HOUR, DAY = 4000, 600_000, 3_600_000, 86_400_000
# An idle cluster renews its leases: so many revisions in a segment.
LEASES = 12
ROUNDS = 5
BATCH = 1000


def run(*command: str | Path, stdin: bytes = b"") -> bytes:
    """Returns what a command prints; it has to succeed."""
    return subprocess.run(command, input=stdin, capture_output=True, check=True, timeout=600).stdout


class Server:
    """SeaweedFS on loopback, behind a relay that counts requests."""

    def __init__(self, port: int) -> None:
        self.port, self.requests, self.local = port, 0, threading.local()
        self.relay = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        """Relays each connection in both directions."""
        while True:
            client, server = self.relay.accept()[0], socket.create_connection(("127.0.0.1", self.port))
            for source, target in [(client, server), (server, client)]:
                target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.copy, args=(source, target), daemon=True).start()

    def copy(self, source: socket.socket, target: socket.socket) -> None:
        """Copies until one side closes."""
        with contextlib.suppress(OSError), target:
            while data := source.recv(1 << 16):
                self.requests += data.startswith((b"GET /", b"HEAD /"))
                target.sendall(data)

    def put(self, path: str, body: bytes = b"") -> None:
        """Writes an object, or creates a bucket."""
        if not hasattr(self.local, "connection"):
            self.local.connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        self.local.connection.request("PUT", path, body)
        response = self.local.connection.getresponse()
        if (said := response.read()) and response.status != http.client.OK:
            raise ConnectionError(said)


@contextlib.contextmanager
def seaweed(directory: Path) -> Iterator[Server]:
    """Starts the server with the bucket `backups`, and points the environment at it."""
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(8)]
    names = [f"-{part}.port{kind}" for part in ["s3", "master", "volume", "filer"] for kind in ["", ".grpc"]]
    command = [run("sh", TOOLS / "seaweedfs.sh").decode().strip(), "-logtostderr", "server", f"-dir={directory}", "-s3"]
    command += ["-ip=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=256"]
    command += [f"{name}={port}" for name, port in zip(names, ports, strict=True)]
    command += ["-volume.max=30", "-s3.config=s3.json"]
    (directory / "s3.json").write_text(json.dumps({"identities": [{"name": "anonymous", "actions": ["Admin"]}]}))
    with subprocess.Popen(command, stderr=subprocess.DEVNULL, cwd=directory) as process:
        try:
            run(
                "curl",
                "-fXPUT",
                "--retry",
                "90",
                "--retry-delay",
                "1",
                "--retry-all-errors",
                f"127.0.0.1:{ports[0]}/backups",
            )
            server = Server(ports[0])
            endpoint = f"http://127.0.0.1:{server.relay.getsockname()[1]}"
            os.environ.update(AWS_ENDPOINT=endpoint, AWS_ALLOW_HTTP="true", AWS_SKIP_SIGNATURE="true")
            yield server
        finally:
            process.kill()


def varint(number: int) -> bytes:
    """Encodes a number for Protocol Buffers."""
    return bytes([number & 127 | 128]) + varint(number >> 7) if number >> 7 else bytes([number])


def message(fields: dict[int, int | bytes]) -> bytes:
    """Encodes a message with its length."""
    body = b"".join(
        varint(tag << 3) + varint(it) if isinstance(it, int) else varint(tag << 3 | 2) + it
        for tag, it in fields.items()
    )
    return varint(len(body)) + body


class History:
    """One timeline that ends now."""

    def __init__(self, lab: Lab, server: Server) -> None:
        self.server, self.signing = server, lab.work / "config/rrecover/backup/bench/signing"
        self.programs = Path(run("sh", TOOLS / "debian.sh", "age", "bookworm", "age", "age", "zstd").decode().strip())
        self.recipient = run(self.programs / "age-keygen", "-y", lab.work / "key").decode().strip()
        cluster = json.loads(lab.call("backup", "list", "-o", "json").splitlines()[0])["etcd"]["cluster_id"]
        self.timeline, self.now = f"{'0' * 26}-{cluster}", int(time.time() * 1000) // SEGMENT * SEGMENT + SEGMENT
        self.real = (self.now - 2 * HOUR) // PERIOD * PERIOD

    def segment(self, closed: int) -> None:
        """Writes the segment that is closed at this time. That of an hour ago deletes a ConfigMap."""
        first, revisions = closed // SEGMENT * LEASES, b""
        for number in range(first, first + LEASES):
            deletes = closed == self.now - HOUR and number == first
            key = b"/registry/configmaps/shop/settings" if deletes else b"/registry/leases/kube-node-lease/node"
            value = os.urandom(60) + bytes(400)
            pair = message({1: varint(len(key)) + key, 3: number, 4: 2, 5: varint(len(value)) + value})
            revisions += message({1: number, 2: closed - 1, 3: closed - 2, 4: message({1: int(deletes), 2: pair})})
        sealed = run(self.programs / "age", "-r", self.recipient, stdin=run(self.programs / "zstd", stdin=revisions))
        name = {"first": first, "last": first + LEASES - 1, "closed": closed}
        fields = {"version": 1, "cluster": "bench", "timeline": self.timeline, "complete_until": closed}
        header = json.dumps(fields | name | {"sha256": hashlib.sha256(sealed).hexdigest()}).encode()
        signature = run("ssh-keygen", "-Y", "sign", "-n", "rrecover-backup", "-f", self.signing, stdin=header)
        path = f"{self.timeline}/{first:012}-{name['last']:012}-{closed}.segment"
        self.server.put(f"/backups/bench/changes/{path}", header + b"\n" + signature + sealed)

    def stand_in(self, start: int) -> None:
        """Writes an empty object for the merged segments of the period that starts at this time."""
        first, end, closed = start // SEGMENT * LEASES, (start + PERIOD) // SEGMENT * LEASES, start + PERIOD - SEGMENT
        name = f"{first:012}-{end - 1:012}-{closed}-{1:016x}.segments"
        self.server.put(f"/backups/bench/changes/merged/{self.timeline}/{closed // DAY}/{name}")


def search(lab: Lab) -> None:
    """Runs `restore-objects` until it has found the deletion."""
    command = [
        lab.rrecover,
        "backup",
        "restore-objects",
        "-n",
        "shop",
        "--before-deletion",
        "--identity",
        lab.work / "key",
    ]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        line = process.stderr.readline() if process.stderr else ""
        if "with configmaps shop/settings" not in line:
            sys.exit(f"the deletion was not found: {line}")
        lab.memory = int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())[0]) / 1024
        process.kill()


def measure(lab: Lab, server: Server) -> list[str]:
    """Returns the cell of each command."""
    cells = []
    for command in [(lab.call, "backup", "list"), (lab.call, "diagnose"), (search, lab)]:
        server.requests = 0
        seconds = [timed(*command) for _ in range(ROUNDS)]
        cells.append(f"{page.spread(seconds)}; {server.requests // ROUNDS} requests; {lab.memory:.0f} MiB")
    return cells


def main(rrecover: str) -> None:
    """Measures with eight weeks of history, and with ten times as much."""
    with up(rrecover, "--etcd", "1") as lab, seaweed(lab.work) as server, ThreadPoolExecutor(4) as pool:
        os.environ.update(XDG_CONFIG_HOME=str(lab.work / "config"), RRECOVER_INVENTORY=str(lab.inventory))
        lab.call("backup", "init", "s3://backups", "--cluster", "bench", "--identity", lab.work / "key")
        for _ in range(30):
            lab.call("backup", "create", "--tags", "etcd")
        history = History(lab, server)
        list(pool.map(history.segment, range(history.real, history.now + 1, SEGMENT)))
        lab.call("backup", "prune", "--keep", "30")
        oldest = history.real
        for weeks in [8, 80]:
            periods = range(history.real - weeks * 7 * DAY, oldest, PERIOD)
            # In batches, as a command's peak memory includes that of this process when it starts.
            for first in range(0, len(periods), BATCH):
                list(pool.map(history.stand_in, periods[first : first + BATCH]))
            oldest = periods[0]
            page.write(f"{weeks} weeks", *measure(lab, server))


if __name__ == "__main__":
    main(sys.argv[1])
