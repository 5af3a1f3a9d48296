#!/usr/bin/env python3
"""Runs the tests that docs/evidence/reliability.md names, and writes what came of each into its row.

    tools/reliability.py            all of them
    tools/reliability.py WORD...    those with one of these words in their name or their file's path

A test adds figures to its row by printing `result: ...`. All that it printed is kept in target/reliability/.
"""

import os
import re
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

PAGE = Path("docs/evidence/reliability.md")
LOGS = Path("target/reliability")
# The last two cells of a row are the result and the test.
TEST = r"\|[^|\n]*\| `({})` \|$"
# Labs of etcd alone run side by side. All else measures, or needs the whole machine.
LABS = 3
DEADLINE = 7200

writing = threading.Lock()


def target(file: Path) -> list[str]:
    """How Cargo builds the tests of a source file. What runs very often is optimized."""
    if file.parts[0] == "tests":
        return ["--release", "--test", Path(file.parts[1]).stem]
    optimized = ["state", "diagnosis", "decisions", "recovery"] if "simulation" in file.parts else []
    return ["--lib", *(f"--config=profile.test.package.rrecover-{name}.opt-level=2" for name in optimized)]


@cache
def cargo_test(name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Runs a test once, however many of its steps the page names."""
    chosen = [name, "--skip=with_the_other_etcd", "--show-output"]
    cargo = ["cargo", "test", "--locked", "--features=test-hosts"]
    command = ["timeout", str(DEADLINE), *cargo, *arguments, "--", *chosen]
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )


def run(name: str, file: Path) -> bool:
    """Whether the test passes, or the story of which it is a step."""
    stories = "".join(path.read_text() for path in Path("tests/kubernetes/stories").glob("*.rs"))
    story = re.search(rf"story!\(\w+ (\w+):[^;]*::{name},", stories)
    done = cargo_test(story[1] if story else name, *target(file))
    (LOGS / f"{name}.log").write_text(done.stdout)
    passed = done.returncode == 0 and bool(re.search(r" ok\. [1-9]\d* passed", done.stdout))
    output = done.stdout.partition(f"::{name}\n")[2].partition("\nstep ")[0] if story else done.stdout
    figures = re.findall(r"^result: (.*)", output, re.MULTILINE)
    result = "; ".join(["passed" if passed else "**failed**", *figures])
    with writing:
        print(f"{name}: {result}", flush=True)
        row = f"| {result} | `{name}` |"
        PAGE.write_text(re.sub(TEST.format(name), lambda _: row, PAGE.read_text(), flags=re.MULTILINE))
    return passed


def main(words: list[str]) -> bool:
    """Returns whether a test has failed, or none has run."""
    os.chdir(Path(__file__).resolve().parent.parent)
    os.environ.setdefault("RRECOVER_TEST_HOSTS", "10000")
    os.environ.setdefault("RRECOVER_HISTORIES", "1000000")
    os.environ.setdefault("RRECOVER_NEWEST_ETCD", "3.7")
    LOGS.mkdir(parents=True, exist_ok=True)
    sources = [file for top in ["crates", "src", "tests"] for file in Path(top).rglob("*.rs")]
    files = {name: file for file in sources for name in re.findall(r"fn (\w+)\(", file.read_text())}
    named = dict.fromkeys(re.findall(TEST.format(r"\w+"), PAGE.read_text(), re.MULTILINE))
    tests = [(name, files[name]) for name in named if any(word in f"{files[name]} {name}" for word in words or [""])]
    labs = [test for test in tests if "recovery" in target(test[1])]
    with ThreadPoolExecutor(LABS) as pool:
        passed = list(pool.map(lambda test: run(*test), labs))
    passed += [run(*test) for test in tests if test not in labs]
    return not (passed and all(passed))


sys.exit(main(sys.argv[1:]))
