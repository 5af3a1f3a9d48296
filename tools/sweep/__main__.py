"""Breaks labs with faults that are taken from the host, and records what the probe and a client see.

Each fault is staged on a stopped host, which is then started as after a reboot. `cargo test --bins sweep` judges the
recordings in tests/fixtures/faults, which need a binary with the feature `test-hosts`.
With `--repair`, the advice is followed, and the outcome goes to a table there.
A lab with a past or an unread edit is repaired with `--yes` alone, and compared with its earlier state.
"""

import argparse
import json
import re
import shlex
import tempfile
import threading
import time
from collections.abc import Iterator
from compression import zstd
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from edges import Edges
from faults import Fault
from k3s import K3s, K3sWithSqlite
from labs import Kubeadm, Lab, Outcome, ThreeControlPlanes
from lived_in import LivedIn, LivedInThree
from settings import Settings
from unread import Unread, UnreadK3s, UnreadKubeadm

SHAPES = {
    "etcd-1": Lab,
    "kubeadm-1": Kubeadm,
    "kubeadm-3": ThreeControlPlanes,
    "edges-1": Edges,
    "k3s-1": K3s,
    "sqlite-1": K3sWithSqlite,
    "settings-1": Settings,
    "lived-in-1": LivedIn,
    "lived-in-3": LivedInThree,
    "unread-kubeadm": UnreadKubeadm,
    "unread-k3s": UnreadK3s,
}
RECORDINGS = Path(__file__).resolve().parent.parent.parent / "tests/fixtures/faults"
CHECKSUM = """find /etc/kubernetes /etc/containerd /etc/systemd/system /etc/etcd.env /etc/ssl/etcd /var/lib/rrecover \
/var/lib/kubelet/config.yaml /var/lib/kubelet/kubeadm-flags.env -type f | sort | xargs cksum"""
# How often `next:` is followed for one fault.
ADVICE = 3
# Seconds before each early `diagnose` of a host that has just started.
STARTED = 3
# The exit code of a command that has changed nothing, so that the advice stays the same.
REFUSED = 3


def diagnosed(lab: Lab, fault: Fault) -> str:
    """Returns the recording of a staged fault. The probe is repeated if the client's outcome changes meanwhile."""
    outcome, after = None, lab.observe()
    while outcome != after:
        outcome, before = after, [lab.on(CHECKSUM, host) for host in lab.addresses if host != "bastion"]
        event = json.loads(lab.run("diagnose", "--output", "json").stdout.splitlines()[-1])
        unchanged = before == [lab.on(CHECKSUM, host) for host in lab.addresses if host != "bastion"]
        after = lab.observe()
    print(fault.name, after, event["severity"], [cause["evidence"] for cause in event["causes"]], flush=True)
    if not unchanged:
        message = f"{fault.name}: a file has changed while `diagnose` ran"
        raise RuntimeError(message)
    said = {"fault": fault.name, "culprit": fault.culprit}
    answers = {host: json.loads((lab.directory / f"{host}.json").read_text()) for host in event["status"]["hosts"]}
    seen = {"addresses": lab.addresses, "status": event["status"], "answers": answers}
    return json.dumps(said | after._asdict() | seen)


def advised(lab: Lab, options: list[str]) -> tuple[str, list[str]]:
    """Returns the `next:` line of `diagnose`, and the arguments of the command in it, if any."""
    advice = lab.run("diagnose", *options).stdout.partition("\nnext: ")[2].split("\n")[0]
    command = re.search(r"rrecover ((?:play|resume) [^`]*)", advice)
    return advice, shlex.split(command[1]) if command else []


def repaired(lab: Lab, fault: Fault) -> str:
    """Follows `next:` for a staged fault, and returns its row. Every tenth repair is also rebooted and undone."""
    key = ["--identity", str(lab.directory / "backup.key")] if len(lab.hosts) == 1 else []
    # These faults are known to break a single host, so a command that is advised at once need not wait for the client.
    outcome, runs = Outcome(works=False, intact=False), 0
    for _ in range(ADVICE):
        time.sleep(STARTED)
        advice, command = advised(lab, key)
        if command:
            break
    if not command and lab.observe().intact:
        return f"{fault.name}\tharmless\t"
    while not outcome.intact and runs < ADVICE:
        if runs or not command:
            advice, command = advised(lab, key)
        if not command:
            break
        done, runs = lab.run(*command, "--yes", check=False), runs + 1
        lab.begin()
        outcome = lab.observe()
        print(f"{fault.name}: {advice}\n{done.stdout}{done.stderr}exit code {done.returncode}, {outcome}", flush=True)
        if done.returncode == REFUSED:
            break
    result = f"repaired by {runs} of the tool's commands" if outcome.intact else "not repaired"
    if outcome.intact and fault.rank() % 10 == 1:
        lab.reboot()
        result += "; holds after a reboot" if lab.observe().intact else "; lost in a reboot"
        print(lab.run("undo", "--yes", check=False).stdout, flush=True)
        lab.reboot()
        result += "; not undone" if lab.observe() == Outcome(works=True, intact=True) else "; undone"
    return f"{fault.name}\t{result}\t{advice.replace(f'{lab.directory}/', '')}"


class Sweep:
    """The results for one shape of lab, which several labs fill side by side."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options, self.lock, self.starting = options, threading.Lock(), threading.Lock()
        # The references of an edit are not among the hosts' answers, so only its result is kept.
        ending = "-repairs.tsv" if options.repair else ".tsv" if options.shape == "settings-1" else ".jsonl.zst"
        self.file, self.is_table = RECORDINGS / (options.shape + ending), ending.endswith(".tsv")
        self.results = self.read()
        # A fault that a single host survives needs no repair on one of several.
        single = RECORDINGS / ("etcd-1.jsonl.zst" if options.shape == "etcd-1" else "kubeadm-1.jsonl.zst")
        alone = zstd.decompress(single.read_bytes()) if options.repair else b""
        self.intact = {it["fault"]: it["intact"] for it in map(json.loads, alone.splitlines())}
        self.queue: Iterator[Fault] | None = None
        self.end = time.monotonic() + options.minutes * 60

    def read(self) -> dict[str, str]:
        """Returns the stored results by the name of their fault."""
        if not self.file.exists():
            return {}
        if self.is_table:
            return {line.split("\t")[0]: line for line in self.file.read_text().splitlines()}
        lines = zstd.decompress(self.file.read_bytes()).decode().splitlines()
        return {json.loads(line)["fault"]: line for line in lines}

    def store(self, fault: Fault, result: str) -> None:
        """Writes a result at once, so that an interrupted sweep loses none."""
        with self.lock:
            self.results[fault.name] = result
            self.write(level=1)

    def write(self, level: int) -> None:
        """Writes all results. Recordings differ little, so they are compressed in a window that holds all of them."""
        text = "".join(f"{line}\n" for line in sorted(self.results.values())).encode()
        of = zstd.CompressionParameter
        options: dict[int, int] = {of.compression_level: level, of.enable_long_distance_matching: 1, of.window_log: 27}
        self.file.write_bytes(text if self.is_table else zstd.compress(text, options=options))

    def is_wanted(self, fault: Fault) -> bool:
        """Whether the options select a fault."""
        words = self.options.words
        is_named = any(word in fault.name for word in words) if words else fault.name not in self.results
        is_harmless = self.intact.get(fault.name, False)
        is_sampled = fault.is_among(self.options.percent) and self.options.held_out in (None, fault.is_held_out())
        return is_named and not is_harmless and is_sampled

    def work(self, directory: Path) -> None:
        """Stages faults from the shared queue in a lab of its own."""
        lab = SHAPES[self.options.shape](self.options.binary, directory)
        try:
            with self.starting:
                lab.up()
            if self.options.repair:
                lab.back_up()
            with self.lock:
                if self.queue is None:
                    faults = lab.faults()
                    print(f"{len(self.results)} of {len(faults)} faults have a result", flush=True)
                    self.queue = iter([fault for fault in faults if self.is_wanted(fault)])
            lab.save()
            while time.monotonic() < self.end and (fault := next(self.queue, None)):
                lab.stage(fault)
                if isinstance(lab, LivedIn) and self.options.repair:
                    self.store(fault, lab.recovered(fault, is_known=fault.name in self.intact))
                elif isinstance(lab, Unread) and self.options.repair:
                    self.store(fault, lab.recovered(fault))
                elif isinstance(lab, Settings) and not self.options.repair:
                    self.store(fault, lab.judged(fault))
                else:
                    self.store(fault, (repaired if self.options.repair else diagnosed)(lab, fault))
        finally:
            lab.run("lab", "down", "--name", lab.name, check=False)


def main() -> None:
    """Stages the faults that have no result yet, or those that are named."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", help="the path of rrecover")
    parser.add_argument("shape", choices=SHAPES, help="the lab, with its number of etcd members")
    parser.add_argument("words", nargs="*", help="stage the faults with one of these words again; '' for all")
    parser.add_argument("--labs", type=int, default=1, help="how many labs run side by side")
    parser.add_argument("--minutes", type=float, default=600, help="stage no fault after this time")
    parser.add_argument("--percent", type=float, default=100, help="stage only a seeded sample of this size")
    parser.add_argument("--held-out", action=argparse.BooleanOptionalAction, help="only, or not, the held-out fifth")
    parser.add_argument("--repair", action="store_true", help="follow the advice")
    options = parser.parse_intermixed_args()
    sweep = Sweep(options)
    with tempfile.TemporaryDirectory() as directory, ThreadPoolExecutor(options.labs) as pool:
        list(pool.map(sweep.work, [Path(directory) / f"{options.shape}-{lab}" for lab in range(options.labs)]))
    sweep.write(level=17)


if __name__ == "__main__":
    main()
