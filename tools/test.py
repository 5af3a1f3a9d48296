#!/usr/bin/env python3
"""Builds the tests once, runs a tier of them, and records each result. A new test needs no change here.

A test declares its tier by its path, as CONTRIBUTING.md describes. The exit status is 0 only if every selected test has
passed at this commit. What the tests print is kept in target/test-logs/.
"""

import argparse
import fcntl
import json
import math
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path

from results import CACHE, Result, Results, Row

LOGS = Path("target/test-logs")
# Seconds after which a job is killed and has failed.
DEADLINE = 7200
# Binaries whose tests each start a lab or an API server, and their lanes. Each such test is a job and a table row.
LABS = dict.fromkeys(["recovery", "system_modules"], "hosts")
LABS |= dict.fromkeys(["kube_lab", "kube_modules", "kubernetes"], "kubernetes")
# The lanes of a stage run in parallel, each with this many jobs at a time. Two cores are too slow for the deadlines of
# a Kubernetes next to other tests, or for those of hundreds of SSH servers. Speed is measured alone.
STAGES = [{"hosts": 4, "other": 1}, {"kubernetes": 1, "lint": 1}, {"alone": 1}]
# A lab test is one process with deadlines. At equal priority, it waits behind the dozens that the other tests start.
NICE = {"other": 10}
# Without systemd, the kernel gives each SSH login as much processor time as all hosts of all labs together. Binaries
# with many logins would therefore starve the labs next to them.
ALONE = ("scale ", "recovery selinux::", "playbook_differential ", "transport ")
# The tiers, each of which includes those before it.
TEST, CI, SLOW = "test", "ci", "test-all"
# The etcd versions that Debian has. Others need Go, which the tier `test` may not.
DEBIAN_ETCD = {"3.4", "3.5"}
NEWEST_ETCD = "RRECOVER_NEWEST_ETCD=3.7"
# Tests that a higher tier runs again with variables that make them check more: binary, tier, variables, and the
# prefixes of their paths.
REPEATED: list[tuple[str, str, list[str], tuple[str, ...]]] = [
    ("rrecover", CI, [NEWEST_ETCD], ("backup::", "clients::", "steps::etcd_", "steps::pki::")),
    ("etcd", CI, [NEWEST_ETCD], ("",)),
    ("etcd", SLOW, [NEWEST_ETCD, "RRECOVER_ETCD=all"], ("",)),
    *[
        (f"{name}_differential", SLOW, ["RRECOVER_PEERS=all"], ("",))
        for name in ("facts", "inventory", "playbook", "template")
    ],
]
HEAD = ["git", "rev-parse", "HEAD"]
CARGO = ["--locked", "--features=test-hosts"]
# Lints take only the processor time that Kubernetes leaves. `nice` alone counts within a session, and the hosts are in
# the container engine's.
LINT = "{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n19 make --no-print-directory lint"
# Ratios of the unoptimized build, which show what gets slower. No test depends on them.
SPEED = f"""cargo build {" ".join(CARGO)} --example floor && built=${{CARGO_TARGET_DIR:-target}}/debug &&
    exec benches/speed.py --short "$built/rrecover" "$built/examples/floor" """


@dataclass
class Job:
    """One process: some tests of one binary, or a command that counts as one test."""

    title: str
    tier: str
    lane: str
    command: list[str]
    # The tests to run by the names under which they are recorded, each with its name in the binary.
    tests: dict[str, str]
    # All tests of the binary; none for another command.
    listed: list[str] = field(default_factory=list)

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


def tier(test: str) -> str:
    """The tier that a test's path declares: a name in CONTRIBUTING.md, or the variable that names its checkout."""
    if checkout := re.search(r"\bneeds_checkout_of_(\w+)::", test):
        return f"RRECOVER_{checkout[1].upper()}"
    parts = test.split("::")
    return SLOW if "slow" in parts else CI if "ci" in parts else TEST


def build(targets: list[str]) -> dict[str, str]:
    """Compiles these test binaries, or all, and returns their paths by name. Exits if that fails."""
    chosen = [f"--test={name}" for name in targets] or ["--lib", "--test=*"]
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
    command = ["env", f"CARGO_MANIFEST_DIR={Path.cwd()}", "TZ=UTC", path]
    listing = subprocess.check_output([*command, "--list"], text=True, timeout=600)
    listed = re.findall(r"^(.+): test$", listing, re.MULTILINE)
    if binary in LABS:
        for name in listed:
            title = f"{binary} {name}"
            lane = "alone" if title.startswith(ALONE) else LABS[binary]
            yield Job(title, tier(name), lane, command, {title: name}, listed)
        return
    lane = "alone" if f"{binary} ".startswith(ALONE) else "other"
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
        ("lint", TEST if lint else CI, "lint", ["setsid", "--wait", "sh", "-c", LINT]),
        ("speed", CI, "alone", ["sh", "-c", SPEED]),
    ]:
        yield Job(title, declared, lane, command, {title: title})


def run(job: Job, results: Results) -> str:
    """Runs a job and records its results. Returns what its failures said first; nothing if it passed."""
    start = time.monotonic()
    log = LOGS / re.sub(r"[^\w.]+", "-", f"{job.title}.{job.tier}.log")
    with log.open("wb") as file:
        nice = ["nice", f"-n{NICE.get(job.lane, 0)}"]
        command = ["timeout", "--foreground", str(DEADLINE), *nice, *job.command, *job.arguments()]
        status = subprocess.call(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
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
    facts = (results.commit, date.today().isoformat(), ", ".join(etcd), ", ".join(kubernetes), ", ".join(operations))
    results.add([Result(test, name in passed, *facts) for test, name in job.tests.items()])
    failed = [name for name in job.tests.values() if name not in passed]
    count = f" ({len(job.tests)} tests)" if len(job.tests) > 1 else ""
    # The output of what has passed comes first, and is left out.
    shown = output[max(output.find("\nfailures:\n"), 0) :] if failed or job.title == "speed" else ""
    outcome = "FAILED" if failed else "passed"
    print(f"{shown}{time.monotonic() - start:5.0f} s  {outcome}  {job.title}{count}", flush=True)
    lines = [line for line in shown.splitlines() if line]
    first = lines[:20] if job.listed else lines[-20:]
    return "\n".join([f"----- {job.title}: {', '.join(failed[:10])} ({log})", *first]) if failed else ""


def run_in_stages(jobs: list[Job], results: Results, end: float) -> list[str]:
    """Runs jobs, but starts none after the monotonic time `end`. Returns what the failed ones said first."""

    def in_time(job: Job) -> str:
        return run(job, results) if time.monotonic() < end else ""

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
    parser.add_argument("--minutes", type=float, default=math.inf, help="start no test after this many minutes")
    parser.add_argument("--part", default="1/1", metavar="I/N", help="run only the I-th of N parts of the jobs")
    parser.add_argument("--test", action="append", default=[], help="build and run only this binary; repeatable")
    return parser.parse_args()


def select(jobs: list[Job], options: argparse.Namespace) -> list[Job]:
    """The jobs in the tiers and the part that the options name."""
    jobs = [job for job in jobs if options.all or job.tier == TEST or (options.ci and job.tier == CI)]
    part, parts = map(int, options.part.split("/"))
    # Cargo reports binaries in the order in which it finishes them.
    return sorted(jobs, key=lambda job: (job.lane, job.title, job.tier))[part - 1 :: parts]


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
    results = Results()
    os.environ["RRECOVER_BUILT_AT"] = head = subprocess.check_output(HEAD, text=True, timeout=60).strip()
    if options.all:
        os.environ.setdefault("RRECOVER_KILL_SEED", str(int(head[:4], 16)))
        print(f"         RRECOVER_KILL_SEED={os.environ['RRECOVER_KILL_SEED']}")
    jobs = [job for binary in build(options.test).items() for job in jobs_of(*binary)]
    jobs += [] if options.test else checks(lint=options.lint)
    rows = [Row(job.title, job.tier, list(job.tests)) for job in jobs]
    print(f"{time.monotonic() - start:5.0f} s  built at {results.commit}", flush=True)

    jobs = select(jobs, options)
    selected = {test for job in jobs for test in job.tests if any(word in test for word in options.words or [""])}
    due = {test for test in selected if not (options.all and results.has_passed(test))}
    for job in jobs:
        job.tests = {test: name for test, name in job.tests.items() if test in due}
        if job.tests and job.lacks_input():
            print(f"         not run  {job.title}: set {job.tier} to a checkout")
    # With a time limit, tests that have never run come first.
    jobs = [job for job in jobs if job.tests and not job.lacks_input()]
    jobs.sort(key=lambda job: options.minutes < math.inf and job.tests.keys() <= results.latest.keys())
    try:
        failures = run_in_stages(jobs, results, start + options.minutes * 60)
    finally:
        if options.all:
            results.write(rows, complete=not options.test)
    if options.all:
        subprocess.run(["make", "--silent", "matrix", f"FLAGS={CARGO[1]}"], check=True, timeout=DEADLINE)
    passed = sum(map(results.has_passed, selected))
    for test in sorted(selected):
        if results.has_passed(test) and results.outcome(test) != "passed":
            print(f"         {results.outcome(test)}  {test}")
    # Last, where truncated output still has it.
    print(*failures, f"{time.monotonic() - start:5.0f} s  {passed} of {len(selected)} tests have passed", sep="\n")
    return 0 < passed == len(selected)


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
