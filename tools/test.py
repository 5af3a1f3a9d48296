#!/usr/bin/env python3
"""Builds the tests once and runs them in lanes beside each other.

    tools/test.py         what every change has to pass
    tools/test.py lint    the same, and the lints
    tools/test.py all     everything: each scenario on each etcd, and all that needs a real Kubernetes

Two lanes: tests of recoveries on hosts, and all others one program after the other beside them. Then a Kubernetes, for
whose deadlines two cores would be too slow beside them, and the lints. Last, how long the engine takes. What each lane
prints is kept in target/lanes/NAME.log and shown whole when it ends. A new test needs no change here.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

LOGS = Path("target/lanes")
# What ran on which versions: noted by the tests, and shown by `all` to whoever reads the docs.
RAN = LOGS / "ran.tsv"
VERSIONS = Path("docs/versions.md")
VERSIONS_HEAD = """\
# Versions

What passed on real hosts, and on which etcd and Kubernetes. `make test-all` writes this table.

Of other installers, what ran is this: k3s and k0s themselves; `rke up` of RKE 1.6.2 with Kubernetes 1.30 and etcd 3.5, on
three hosts with images made by hand; etcd as OKD 3 and OpenShift 4 lay it out, with scripts of OpenShift's operator; and a
Kubernetes of kubeadm, laid out as OpenShift 4's. After a lost quorum was recovered, and after all
certificates had expired and were renewed, the next `rke up` made the administrator's certificate and the container that
takes snapshots anew, as it does on an untouched cluster, and nothing else.

openshift-ansible has not run, as it needs OpenShift's packages. Its template of etcd's settings (3.9 and 3.11) was rendered
for recovered hosts: it changes nothing there, with the lines in the inventory that `diagnose` gives. What OpenShift's etcd
operator compares was read in its source. RKE2 was built from its documents and from k3s, which it shares its server with,
and has not run. MicroShift has not run either: etcd ran with the files and settings that its source has, started by scripts
of ours.

| test | etcd | Kubernetes |
|---|---|---|
"""
# Recoveries of whole clusters.
HOSTS = ["recovery"]
# Scenarios on hosts that are variations of another one; only `all` runs them.
VARIATIONS = [
    "backup::etcd_comes_back",
    "backup::the_timers_service",
    "crashed::",
    "declared_wrongly::a_dead",
    "declared_wrongly::an_unseen",
    "disturbed::",
    "faults::a",
    "faults::half",
    "faults::more",
    "faults::one",
    "faults::the",
    "hosts_as_they_are::forwarding",
    "hosts_as_they_are::no_room",
    "hosts_as_they_are::the_sudo_password",
    "in_docker::",
    "k0s::",
    "k3s::",
    "microshift::",
    "openshift3::",
    "openshift4::",
    "other_installers::openshift_3",
    "quorum_kept::last",
    "quorum_kept::middle",
    "quorum_lost::one_is_restored_alone",
    "quorum_lost::the_survivor_has_no_tool",
    "quorum_lost::three_of_five",
    "quorum_lost::two_of_three_dead_and_the_data",
    "rke1::",
    "rolled_back::",
    "shared::without",
    "stopped::one_waits_silently_until_the_other_is_started_too::with_the_oldest",
    "unreadable_log::",
    "updated::",
]
# Slow steps that take the same way on the oldest etcd as on the newest; only `all` runs them on both.
OLDEST = [
    "a_corrupt_member_is_replaced_on_3_4",
    "a_dead_member_is_removed_and_grown_back_on_3_4",
    "a_member_that_does_not_make_it_is_taken_back_on_3_4",
    "what_only_the_write_ahead_log_holds_is_kept_on_3_4",
]
# Changes systems side by side with ansible-core; only `all` runs it.
SYSTEMS = ["system_modules"]
# Need a real Kubernetes; Cargo.toml says that `cargo test` runs them only when they are named.
KUBERNETES = ["kube_lab", "kube_modules", "kubernetes"]
# The one story on a real Kubernetes that every change has to pass.
STORY = "removed::"
# They take only what a Kubernetes leaves of the processor. `nice` alone counts within a session, and the hosts are in
# the container engine's.
LINT = "{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n19 make --no-print-directory lint"

begun = time.monotonic()
printing = threading.Lock()
times = []
failed = []


def note(name, start, faults):
    """Remembers how a lane ended and how long it took."""
    end = f"FAILED: {', '.join(faults)}" if faults else "passed"
    line = f"{time.monotonic() - start:6.0f} s  {name:<12} {end}"
    times.append(line)
    failed.extend(faults)
    return line


def run(name, commands):
    """A lane: runs commands one after the other, all of them whatever fails, and shows what they printed."""
    start = time.monotonic()
    log = LOGS / f"{name}.log"
    faults = []
    with log.open("wb") as output:
        for command in commands:
            output.write(f"\n     Running {' '.join(command)}\n".encode())
            output.flush()
            done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            if done.returncode != 0:
                faults.append(" ".join(command))
    with printing:
        print(f"\n===== {name}", flush=True)
        sys.stdout.buffer.write(log.read_bytes())
        print(note(name, start, faults), flush=True)


def failures():
    """What each failed test said first. Shown last, where an output that is cut off still has it."""
    for log in sorted(LOGS.glob("*.log")):
        said = re.split(r"^---- (.+?)(?: stdout)? ----$", log.read_text(errors="replace"), flags=re.MULTILINE)
        for test, text in zip(said[1::2], said[2::2]):
            yield "\n".join([f"----- {test}", *[line for line in text.splitlines() if line][:12]])


def versions():
    """The table of what ran on what."""
    stories = {}
    for line in RAN.read_text().splitlines():
        test, *ran = line.split("\t")
        words = [part.replace("_", " ") for part in test.split("::") if not part.startswith("with_")]
        for seen, version in zip(stories.setdefault(": ".join(words), (set(), set())), ran):
            seen.update(filter(None, [version]))
    rows = [f"| {test} | {', '.join(sorted(etcd))} | {', '.join(sorted(kubernetes))} |\n"
            for test, (etcd, kubernetes) in sorted(stories.items())]
    return VERSIONS_HEAD + "".join(rows)


def beside(lanes):
    """Runs lanes beside each other, and waits for all of them."""
    threads = [threading.Thread(target=run, args=lane) for lane in lanes.items()]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def build():
    """Compiles tests, and gives their programs by name; none when it fails."""
    start = time.monotonic()
    command = ["cargo", "test", "--locked", "--no-run", "--lib", "--bins", "--test=*"]
    built = subprocess.run(
        [*command, "--message-format=json-render-diagnostics"], stdout=subprocess.PIPE
    )
    print(note("build", start, [] if built.returncode == 0 else [" ".join(command)]), flush=True)
    programs = {}
    if built.returncode != 0:
        return programs
    for message in map(json.loads, built.stdout.splitlines()):
        if message.get("executable") and message["profile"]["test"]:
            programs.setdefault(message["target"]["name"], []).append(message["executable"])
    return programs


def tests(programs, names, threads, *arguments):
    """The commands that run the tests of these names."""
    # For them alone: cargo would compile anew all that depends on it, in each checkout.
    place = f"CARGO_MANIFEST_DIR={os.getcwd()}"
    found = [program for name in names for program in programs[name]]
    return [["env", place, program, f"--test-threads={threads}", *arguments] for program in found]


def main(what):
    os.chdir(Path(__file__).resolve().parent.parent)
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True)
    if what == "all":
        os.environ["RRECOVER_ETCD"] = "all"

    last = {}
    if programs := build():
        later, skipped, oldest, story = KUBERNETES, [], [], (KUBERNETES, 1)
        if what != "all":
            later = KUBERNETES + SYSTEMS
            skipped = [f"--skip={name}" for name in VARIATIONS]
            oldest = [f"--skip={name}" for name in OLDEST]
            story = (["kubernetes"], 1, STORY)
        others = [name for name in programs if name not in HOSTS + later]
        documented = ["cargo", "test", "--locked", "--doc"]
        beside({
            "hosts": tests(programs, HOSTS, 4, *skipped),
            "tests": [documented, *tests(programs, others, 4, *oldest)],
        })
        last["kubernetes"] = tests(programs, *story)
    if what == "lint":
        last["lint"] = [["setsid", "--wait", "sh", "-c", LINT]]
    beside(last)
    if programs:
        # Ratios of the build that is tested, which is not optimized: what gets slower shows. Nothing depends on them.
        build_directory = Path(os.environ.get("CARGO_TARGET_DIR", "target")) / "debug"
        speed = ["benches/speed.py", "--short", str(build_directory / "rrecover")]
        run("speed", [["cargo", "build", "--locked", "--example", "floor"],
                      [*speed, str(build_directory / "examples/floor")]])
    story = LOGS / "kubernetes.log"
    if story.exists() and b" ok. 0 passed" in story.read_bytes():
        failed.append(STORY)
        print(f"no test has the name {STORY}")
    if what == "all" and RAN.exists():
        VERSIONS.write_text(versions())
    print("", *failures(), sep="\n")
    print("\n===== times", *times, f"{time.monotonic() - begun:6.0f} s  all", sep="\n")
    (LOGS / "times").write_text("\n".join(times) + "\n")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1] if len(sys.argv) > 1 else ""))
