#!/usr/bin/env python3
"""Builds the tests once, and runs a tier of them. A new test needs no change here.

A test declares its tier by its path, as CONTRIBUTING.md describes. The exit status is 0 only if every selected test has
passed. What the tests print is kept in target/test-logs/.
"""

import argparse
import fcntl
import json
import math
import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from results import Results, Row

CACHE = Path(os.environ.get("RRECOVER_CACHE", Path.home() / ".cache/rrecover"))
LOGS = Path("target/test-logs")
# Seconds after which a job is killed and has failed. The simulation, which yields to the labs, and an operator's
# week get twice as long.
DEADLINE = 3600
# Binaries whose tests each start a lab or an API server, and their lanes. Each such test is a job and a table row.
LABS = dict.fromkeys(["recovery", "system_modules"], "hosts")
LABS |= dict.fromkeys(["kube_lab", "kube_modules", "kubernetes"], "kubernetes")
# The lanes of a stage run in parallel, each with this many jobs at a time. Two cores are too slow for the deadlines of
# more than two large clusters, or for those of hundreds of SSH servers. Speed is measured alone.
STAGES = [
    {"hosts": 4, "other": 1},
    {"kubernetes": 2, "lint": 1},
    {"small": 3},
    {"largest": 1, "simulation": 1},
    {"alone": 1},
]
# Runs a command on the processor time that the labs leave. `nice` alone counts within a session, and the hosts are in
# the container engine's.
IDLE = ["setsid", "--wait", "sh", "-c", '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n19 "$@"', "sh"]
# A lab test is one process with deadlines. At equal priority, it waits behind the dozens that the other tests start.
PRIORITY = {"other": ["nice", "-n10"], "lint": IDLE, "simulation": IDLE}
# Without systemd, the kernel gives each SSH login as much processor time as all hosts of all labs together. Binaries
# with many logins would therefore starve the labs next to them.
ALONE = ("scale", "playbook_differential", "transport")
# The tests with the most hosts or pods, or with emulated hosts.
LARGEST = (
    "kubespray::",
    "stories::applications_",
    "stories::kubespray_has_hosts_",
    "selinux::",
    "rke1::a_cluster_",
    "week::",
)
# Recoveries whose hosts run a kubelet and static pods.
WITH_PODS = ("rke2::",)
# The tiers, each of which includes those before it.
TEST, CI, SLOW = "test", "ci", "test-all"
# The variations of a scenario that the seed has left out. These tests have no rows.
RELIABILITY = "reliability"
# The etcd versions that Debian has. Others need Go, which the tier `test` may not.
DEBIAN_ETCD = {"3.4", "3.5"}
NEWEST_ETCD = "RRECOVER_NEWEST_ETCD=3.7"
# Tests that a higher tier runs again with variables that make them check more: binary, tier, variables, and the
# prefixes of their paths.
REPEATED: list[tuple[str, str, list[str], tuple[str, ...]]] = [
    ("rrecover_steps", CI, [NEWEST_ETCD], ("etcd_",)),
    *[(name, CI, [NEWEST_ETCD], ("",)) for name in ("etcd", "rrecover_backup", "rrecover_clients", "rrecover_salvage")],
    ("etcd", RELIABILITY, [NEWEST_ETCD, "RRECOVER_ETCD=all"], ("",)),
    *[
        (f"{name}_differential", SLOW, ["RRECOVER_PEERS=check"], ("",))
        for name in ("facts", "inventory", "playbook", "template")
    ],
]
HEAD = ["git", "rev-parse", "HEAD"]
CARGO = ["--locked", "--features=test-hosts"]
# Ratios of the unoptimized build, which show what gets slower. No test depends on them.
SPEED = f"""cargo build {" ".join(CARGO)} --example floor && built=${{CARGO_TARGET_DIR:-target}}/debug &&
    exec benches/speed.py --short "$built/rrecover" "$built/examples/floor" """
# The million histories run optimized, in parts of this many seeds.
SEEDS = 250_000
OPTIMIZED = [
    f"--config=profile.test.package.rrecover-{name}.opt-level=2"
    for name in ("state", "diagnosis", "decisions", "recovery")
]
SIMULATION = ["cargo", "test", *CARGO, "--lib", "--package=rrecover-recovery", *OPTIMIZED, "--"]
HISTORIES = "tests::simulation::no_history_breaks_an_invariant"


@dataclass(eq=False)
class Job:
    """One process: some tests of one binary, or a command that counts as one test."""

    title: str
    tier: str
    lane: str
    command: list[str]
    # The tests to run by the names that select them, each with its name in the binary.
    tests: dict[str, str]
    # All tests of the binary; none for another command.
    listed: list[str] = field(default_factory=list)
    # Whether its result is written: that of only some of a row's tests is not.
    records: bool = False
    passed: int = 0
    seconds: float = 0

    def arguments(self) -> list[str]:
        """Selects the tests. Some binaries accept only one name, but all accept many to skip."""
        if not self.listed:
            return []
        names = list(self.tests.values())
        chosen = names if len(names) == 1 else [f"--skip={name}" for name in self.listed if name not in names]
        return ["--test-threads=4", "--show-output", "--exact", *chosen]

    def lacks_input(self) -> bool:
        """Whether its tier needs a variable that is not set."""
        return self.tier.startswith("RRECOVER_") and not os.environ.get(self.tier)


class Clock:
    """Divides the elapsed time evenly among the running jobs, so that their durations add up to that of the run."""

    def __init__(self) -> None:
        self.lock, self.last = threading.Lock(), 0.0
        self.running: set[Job] = set()

    def toggle(self, job: Job) -> None:
        """Starts or stops counting a job's time."""
        with self.lock:
            now = time.monotonic()
            for one in self.running:
                one.seconds += (now - self.last) / len(self.running)
            self.last, self.running = now, self.running ^ {job}


def tier(test: str) -> str:
    """The tier that a test's path declares: a name in CONTRIBUTING.md, or the variable that names its checkout."""
    declared = next((one for one in ("slow", CI, RELIABILITY) if one in test.split("::")), TEST)
    if declared != RELIABILITY and (checkout := re.search(r"\bneeds_checkout_of_(\w+)::", test)):
        return f"RRECOVER_{checkout[1].upper()}"
    return SLOW if declared == "slow" else declared


def build(targets: list[str]) -> dict[str, str]:
    """Compiles these test binaries, or all, and returns their paths by name. Exits if that fails."""
    chosen = [f"--test={name}" for name in targets] or ["--lib", "--bins", "--test=*"]
    command = ["cargo", "test", *CARGO, "--no-run", *chosen, "--message-format=json-render-diagnostics"]
    built = subprocess.run(command, stdout=subprocess.PIPE, check=False, timeout=DEADLINE)
    if built.returncode != 0:
        sys.exit("the tests do not compile")
    messages = [json.loads(line) for line in built.stdout.splitlines()]
    tests = [one for one in messages if one.get("executable") and one["profile"]["test"]]
    return {one["target"]["name"]: one["executable"] for one in tests}


def jobs_of(binary: str, path: str) -> Iterator[Job]:
    """The jobs that run all tests of a binary."""
    # Set for the tests alone: cargo would recompile everything that depends on it in each checkout.
    command = ["env", "--unset=RRECOVER_STEPS", f"CARGO_MANIFEST_DIR={Path.cwd()}", "TZ=UTC", path]
    listing = subprocess.check_output([*command, "--list"], text=True, timeout=600)
    listed = re.findall(r"^(.+): test$", listing, re.MULTILINE)
    if binary in LABS:
        for name in listed:
            title = f"{binary} {name}"
            lane = "kubernetes" if name.startswith(WITH_PODS) else LABS[binary]
            lane = "largest" if name.startswith(LARGEST) else "small" if "::small::" in name else lane
            yield Job(title, tier(name), lane, ["env", f"RRECOVER_LANE={lane}", *command], {title: name}, listed)
        return
    lane = "alone" if binary in ALONE else "other"
    for declared in sorted({tier(name) for name in listed}):
        tests = {f"{binary} {name}": name for name in listed if tier(name) == declared}
        yield Job(binary, declared, lane, command, tests, listed)
    for _, declared, variables, prefixes in (one for one in REPEATED if one[0] == binary):
        title = f"{binary} with {variables[-1]}"
        tests = {f"{title} {name}": name for name in listed if tier(name) == TEST and name.startswith(prefixes)}
        yield Job(title, declared, lane, ["env", *variables, *command], tests, listed)


def checks(*, lint: bool) -> Iterator[Job]:
    """The jobs that are not test binaries."""
    for title, declared, lane, command in [
        ("doc tests", TEST, "other", ["cargo", "test", *CARGO, "--doc"]),
        ("lint", TEST if lint else CI, "lint", ["make", "--no-print-directory", "lint"]),
        ("speed", CI, "alone", ["sh", "-c", SPEED]),
    ]:
        yield Job(title, declared, lane, command, {title: title})
    for first in range(0, 1_000_000, SEEDS):
        title = f"histories from seed {first}"
        command = ["env", f"RRECOVER_FIRST_SEED={first}", f"RRECOVER_HISTORIES={SEEDS}", *SIMULATION]
        yield Job(title, SLOW, "simulation", command, {title: HISTORIES}, [HISTORIES])


def cached() -> set[Path]:
    """What labs have built on this machine, or are building."""
    return set(CACHE.glob("lab/*"))


def run(job: Job, results: Results, clock: Clock) -> str:
    """Runs a job and records its results. Returns what its failures said first; nothing if it passed."""
    start, cached_before = time.monotonic(), cached()
    log = LOGS / re.sub(r"[^\w.]+", "-", f"{job.title}.{job.tier}.log")
    clock.toggle(job)
    with log.open("wb") as file:
        priority = PRIORITY.get(job.lane, [])
        deadline = DEADLINE * (2 if job.lane == "simulation" or " week::" in job.title else 1)
        command = ["timeout", "--foreground", str(deadline), *priority, *job.command, *job.arguments()]
        status = subprocess.call(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    clock.toggle(job)
    output = log.read_text(errors="replace")
    if status == 0 and (not job.listed or f" ok. {len(job.tests)} passed;" in output):
        passed = set(job.tests.values())
    else:
        passed = set(re.findall(r"^test (.+?) +\.\.\. ok$", output, re.MULTILINE))
        # A binary that fails although each test has passed has not passed.
        passed = set() if passed >= set(job.tests.values()) else passed
    etcd, kubernetes, operations = (
        sorted(set(re.findall(rf"^lab: {what} (.+)$", output, re.MULTILINE))) for what in ("etcd", "Kubernetes", "ran")
    )
    if job.tier == TEST and (kubernetes or not DEBIAN_ETCD.issuperset(etcd)):
        passed, output = set(), f"`make test` may not need Go: declare what runs {etcd + kubernetes} as `ci`\n"
    failed = [name for name in job.tests.values() if name not in passed]
    job.passed = len(job.tests) - len(failed)
    if job.records:
        # The time of a failure says nothing about the test, and neither does one that includes a lab's first build.
        is_measured = not failed and cached() == cached_before
        seconds = f"{job.seconds:.0f}" if is_measured else results.row(job.title, job.tier).seconds
        facts = (", ".join(etcd), ", ".join(kubernetes), ", ".join(operations), seconds)
        results.add(Row(job.title, job.tier, "failed" if failed else "passed", "", "", *facts))
    count = f" ({len(job.tests)} tests)" if len(job.tests) > 1 else ""
    # The output of what has passed comes first, and is left out.
    shown = output[max(output.find("\nfailures:\n"), 0) :] if failed or job.title == "speed" else ""
    outcome = "FAILED" if failed else "passed"
    print(f"{shown}{time.monotonic() - start:5.0f} s  {outcome}  {job.title}{count}", flush=True)
    lines = [line for line in shown.splitlines() if line]
    panic = next((number for number, line in enumerate(lines) if " panicked at " in line), 0)
    first = lines[panic:][:20] if job.listed else lines[-20:]
    return "\n".join([f"----- {job.title}: {', '.join(failed[:10])} ({log})", *first]) if failed else ""


def run_in_stages(jobs: list[Job], results: Results, end: float) -> list[str]:
    """Runs jobs, but starts none after the monotonic time `end`. Returns what the failed ones said first."""
    clock = Clock()

    def in_time(job: Job) -> str:
        return run(job, results, clock) if time.monotonic() < end else ""

    failures: list[str] = []
    for stage in STAGES:
        lanes = {lane: ThreadPoolExecutor(width) for lane, width in stage.items()}
        try:
            started = [lanes[job.lane].submit(in_time, job) for job in jobs if job.lane in lanes]
            failures += filter(None, (job.result() for job in started))
        finally:
            for lane in lanes.values():
                lane.shutdown(wait=False, cancel_futures=True)
    return failures


def parse_options() -> argparse.Namespace:
    """The command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("words", nargs="*", help="select only the tests with one of these words in `BINARY PATH`")
    parser.add_argument("--all", action="store_true", help="every tier: skip what has passed, and write the results")
    parser.add_argument("--ci", action="store_true", help="also the tier `ci`, with the lints")
    parser.add_argument("--lint", action="store_true", help="also run `make lint`")
    parser.add_argument("--minutes", type=float, default=math.inf, help="run only what fits into this many minutes")
    parser.add_argument("--since", metavar="COMMIT", help="also skip what has passed at this commit or a later one")
    parser.add_argument("--record", action="store_true", help="write the results, as --all does")
    parser.add_argument("--reliability", action="store_true", help="all variations of each scenario that rotates")
    parser.add_argument("--part", default="1/1", metavar="I/N", help="run only the I-th of N parts of equal duration")
    parser.add_argument("--test", action="append", default=[], help="build and run only this binary; repeatable")
    return parser.parse_args()


def select(jobs: list[Job], options: argparse.Namespace, results: Results) -> list[Job]:
    """The jobs in the tiers and the part that the options name, with the tests that the words select."""
    # Cargo reports binaries in the order in which it finishes them.
    jobs = sorted(jobs, key=lambda job: (job.lane, job.title, job.tier))
    if options.reliability:
        return [job for job in jobs if job.tier == RELIABILITY or job.title.endswith("::with_etcd")]
    jobs = [job for job in jobs if options.all or job.tier == TEST or (options.ci and job.tier == CI)]
    durations = {job: results.row(job.title, job.tier).duration() for job in jobs if job.tier != RELIABILITY}
    part, parts = map(int, options.part.split("/"))
    loads, chosen = [0] * parts, set()
    for job in sorted(durations, key=lambda job: -durations[job]):
        shortest = loads.index(min(loads))
        loads[shortest] += durations[job]
        tests = {test: name for test, name in job.tests.items() if any(word in test for word in options.words or [""])}
        job.records, job.tests = (options.all or options.record) and tests == job.tests, tests
        chosen |= {job} if tests and shortest == part - 1 else set()
    return [job for job in jobs if job in chosen]


def due(jobs: list[Job], options: argparse.Namespace, results: Results) -> Iterator[Job]:
    """The jobs that have to run and can, as far as their recorded durations fit into the time."""
    seconds = options.minutes * 60
    for job in jobs:
        row = results.row(job.title, job.tier)
        if options.all and not results.is_due(row):
            job.passed = len(job.tests)
        elif job.lacks_input():
            print(f"         not run  {job.title}: set {job.tier} to a checkout")
        elif row.duration() < seconds:
            seconds -= row.duration()
            yield job


def main() -> bool:
    """Returns whether every selected test has passed."""
    options, start = parse_options(), time.monotonic()
    os.chdir(Path(__file__).resolve().parent.parent)
    LOGS.mkdir(parents=True, exist_ok=True)
    CACHE.mkdir(parents=True, exist_ok=True)
    # Held until this process exits. Next to another run, tests miss their deadlines.
    lock = os.open(CACHE / "tests.lock", os.O_CREAT | os.O_WRONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit("other tests are running on this machine; start these when they have finished")
    results = Results(options.since)
    os.environ["RRECOVER_BUILT_AT"] = subprocess.check_output(HEAD, text=True, timeout=60).strip()
    for seed in ("RRECOVER_KILL_SEED", "RRECOVER_VARIATION_SEED") if options.all else ():
        print(f"         {seed}={os.environ.setdefault(seed, str(int(results.commit[:4], 16)))}")
    jobs = [job for binary in build(options.test).items() for job in jobs_of(*binary)]
    jobs += [] if options.test else checks(lint=options.lint)
    rows = {(job.title, job.tier): results.row(job.title, job.tier) for job in jobs if job.tier != RELIABILITY}
    # Only with all binaries is it known which tests no longer exist.
    results.rows = results.rows if options.test else rows
    print(f"{time.monotonic() - start:5.0f} s  built at {results.commit}", flush=True)

    jobs = select(jobs, options, results)
    failures = run_in_stages(list(due(jobs, options, results)), results, time.monotonic() + options.minutes * 60)
    if options.all or options.record:
        results.write()
    passed, selected = sum(job.passed for job in jobs), sum(len(job.tests) for job in jobs)
    # Last, where truncated output still has it.
    print(*failures, f"{time.monotonic() - start:5.0f} s  {passed} of {selected} tests have passed", sep="\n")
    return 0 < passed == selected


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
