"""Test results: each attempt is recorded outside the tree, and summarized in tests/results.tsv and docs/versions.md."""

import csv
import hashlib
import json
import os
import subprocess
import threading
from collections import Counter
from dataclasses import asdict, dataclass
from pathlib import Path

DATA = Path("tests/results.tsv")
COLUMNS = ["test", "tier", "result", "commit", "date", "etcd", "kubernetes", "operations"]
PAGE = Path("docs/versions.md")
# The line of the page after which it is generated.
MARKER = "<!-- `make test-all` writes the rest of this page. -->\n"
# Generated from the data by `make matrix`.
MATRIX = ["docs/distributions/README.md", "src/distribution/support/caveats.tsv"]
CACHE = Path(os.environ.get("RRECOVER_CACHE", Path.home() / ".cache/rrecover"))
# In the cache, so that a run in another clone, such as CI's, counts too.
RECORD = CACHE / "test-results.jsonl"


@dataclass(frozen=True)
class Result:
    """One attempt of a test, with the versions and operations that it ran, each list separated by commas."""

    test: str
    passed: bool
    commit: str
    date: str
    etcd: str = ""
    kubernetes: str = ""
    operations: str = ""


@dataclass(frozen=True)
class Row:
    """A row of the data file: one test, or all tests of one binary in one tier."""

    title: str
    tier: str
    tests: list[str]


def git(*arguments: str) -> bytes:
    """What git prints about the whole tree except the files that are generated from the results."""
    excluded = [f":!{path}" for path in [DATA, PAGE, *MATRIX]]
    return subprocess.check_output(["git", *arguments, "--", ".", *excluded], timeout=60)


def current_commit() -> str:
    """The commit under test; with `+` and a hash of the changes if there are uncommitted ones."""
    commit = git("log", "-1", "--format=%H").decode()[:7]
    new = git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0")[:-1]
    changes = git("diff", "--binary", "HEAD") + b"".join(name + Path(os.fsdecode(name)).read_bytes() for name in new)
    return f"{commit}+{hashlib.sha256(changes).hexdigest()[:4]}" if changes else commit


class Results:
    """The latest result of each test. One at the commit under test takes precedence over a later one at another."""

    def __init__(self) -> None:
        self.commit = current_commit()
        self.writing = threading.Lock()
        lines = RECORD.read_text().splitlines() if RECORD.exists() else []
        recorded = [Result(**json.loads(line)) for line in lines]
        self.latest = {one.test: one for one in sorted(recorded, key=lambda one: one.commit == self.commit)}
        self.attempts = Counter((one.test, one.commit, one.passed) for one in recorded)

    def has_passed(self, test: str) -> bool:
        """Whether the test has passed at the commit under test."""
        result = self.latest.get(test)
        return result is not None and result.passed and result.commit == self.commit

    def add(self, results: list[Result]) -> None:
        """Records results at once, so that an interrupted run keeps them."""
        with self.writing, RECORD.open("ab", buffering=0) as record:
            record.write("".join(json.dumps(asdict(one)) + "\n" for one in results).encode())
            self.latest.update({one.test: one for one in results})
            self.attempts.update((one.test, one.commit, one.passed) for one in results)

    def outcome(self, test: str) -> str:
        """The latest result of a test. If an attempt at that commit has failed, a pass says how many have passed."""
        if not (result := self.latest.get(test)):
            return "not run"
        passed, failed = (self.attempts[test, result.commit, end] for end in (True, False))
        if not result.passed:
            return "failed"
        return f"passed, {passed} of {passed + failed}" if failed else "passed"

    def write(self, rows: list[Row], *, complete: bool) -> None:
        """Rewrites the data file and the page. A row is kept as it is if this machine has no result for it.

        Rows of tests that no longer exist are removed only if `rows` is `complete`.
        """
        with DATA.open(newline="") as file:
            old = {(line["test"], line["tier"]): line for line in csv.DictReader(file, delimiter="\t")}
        new = {} if complete else dict(old)
        for row in rows:
            key = (row.title, row.tier)
            known = any(test in self.latest for test in row.tests)
            new[key] = self.line(row) if known or key not in old else old[key]
        lines = [new[key] for key in sorted(new)]
        with DATA.open("w", newline="") as file:
            writer = csv.DictWriter(file, COLUMNS, delimiter="\t", lineterminator="\n")
            writer.writeheader()
            writer.writerows(lines)
        PAGE.write_text(PAGE.read_text().partition(MARKER)[0] + MARKER + summary(lines))

    def line(self, row: Row) -> dict[str, str]:
        """The row's cells by column."""
        ran = [self.latest[test] for test in row.tests if test in self.latest]
        counts = sorted(Counter(map(self.outcome, row.tests)).items())
        result = "; ".join(f"{n} {outcome}" if len(row.tests) > 1 else outcome for outcome, n in counts)
        facts = [{value for one in ran for value in getattr(one, fact).split(", ")} for fact in COLUMNS[3:]]
        cells = [row.title, row.tier, result, *(", ".join(sorted(values - {""})) for values in facts)]
        return dict(zip(COLUMNS, cells, strict=True))


def summary(lines: list[dict[str, str]]) -> str:
    """The tables of the page in Markdown: passed rows for each version, then the rows that did not simply pass."""
    passed = [line for line in lines if "failed" not in line["result"] and "not run" not in line["result"]]
    text = ["", "| software | version | passed rows |", "|---|---|---|"]
    for name in ("etcd", "Kubernetes"):
        counts = Counter(version for line in passed for version in line[name.lower()].split(", ") if version)
        text += [f"| {name} | {version} | {count} |" for version, count in sorted(counts.items())]
    others = [line for line in lines if line not in passed or " of " in line["result"]]
    text += ["", "## Failures and reruns", "", f"{len(lines) - len(others)} of {len(lines)} rows passed every attempt."]
    if others:
        text += ["", "| test | result | commit |", "|---|---|---|"]
        text += [f"| {line['test']} | {line['result']} | {line['commit']} |" for line in others]
    return "\n".join(text) + "\n"
