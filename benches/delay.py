#!/usr/bin/env python3
"""Connects standard input and output to a TCP port, and adds latency: a `ProxyCommand` for SSH.

    benches/delay.py HOST PORT MILLISECONDS [MEGABITS]

MILLISECONDS is the round-trip time, and MEGABITS limits each direction, per second. Unlike `tc netem`, this needs no
support in the kernel.
"""

import os
import queue
import socket
import sys
import threading
import time


def forward(source: int, target: int, seconds: float, rate: float) -> None:
    """Copies between two file descriptors with this delay and at most `rate` bytes a second, until the source ends."""
    pending: queue.Queue[tuple[float, bytes]] = queue.Queue(maxsize=1024)

    def read() -> None:
        sent = 0.0
        while data := os.read(source, 1 << 18):
            sent = max(sent, time.monotonic()) + len(data) / rate
            pending.put((sent + seconds, data))
        pending.put((0, b""))

    threading.Thread(target=read, daemon=True).start()
    while True:
        due, data = pending.get()
        if not data:
            os._exit(0)
        time.sleep(max(0, due - time.monotonic()))
        while data:
            data = data[os.write(target, data) :]


def main(host: str, port: str, milliseconds: str, megabits: str = "inf") -> None:
    """Forwards both directions until one ends."""
    with socket.create_connection((host, int(port))) as server:
        server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        link = int(milliseconds) / 2000, float(megabits) * 125_000
        threading.Thread(target=forward, args=(0, server.fileno(), *link), daemon=True).start()
        forward(server.fileno(), 1, *link)


if __name__ == "__main__":
    main(*sys.argv[1:])
