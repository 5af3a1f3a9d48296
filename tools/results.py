"""Test results: recorded for each test outside the tree, and shown as the table in docs/versions.md."""

import hashlib
import json
import os
import re
import subprocess
import threading
from dataclasses import asdict, dataclass
from pathlib import Path

PAGE = Path("docs/versions.md")
# Generated from the table by `make matrix`.
MATRIX = ["docs/distributions/README.md", "src/distribution/support/caveats.tsv"]
HEAD = "| test | tier | result | commit | date | etcd | Kubernetes |\n|---|---|---|---|---|---|---|\n"
# In the cache, so that a run in another clone, such as CI's, counts too.
RECORD = Path(os.environ.get("RRECOVER_CACHE", Path.home() / ".cache/rrecover")) / "test-results.jsonl"


@dataclass(frozen=True)
class Result:
    """How one test ended, and the versions that its labs ran."""

    test: str
    passed: bool
    commit: str
    date: str
    etcd: str = ""
    kubernetes: str = ""


@dataclass(frozen=True)
class Row:
    """A row of the table: one test, or all tests of one binary in one tier."""

    title: str
    tier: str
    tests: list[str]


def git(*arguments: str) -> bytes:
    """What git prints about the whole tree except the table and the support matrix, which follow from the results."""
    excluded = [f":!{path}" for path in [PAGE, *MATRIX]]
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

    def has_passed(self, test: str) -> bool:
        """Whether the test has passed at the commit under test."""
        result = self.latest.get(test)
        return result is not None and result.passed and result.commit == self.commit

    def add(self, results: list[Result]) -> None:
        """Records results at once, so that an interrupted run keeps them."""
        RECORD.parent.mkdir(parents=True, exist_ok=True)
        with self.writing, RECORD.open("ab", buffering=0) as record:
            record.write("".join(json.dumps(asdict(one)) + "\n" for one in results).encode())
            self.latest.update({one.test: one for one in results})

    def write_table(self, rows: list[Row], *, complete: bool) -> None:
        """Rewrites the table. A row keeps what it said if this machine has no result for it.

        Rows of tests that no longer exist are removed only if `rows` is `complete`.
        """
        text, _, table = PAGE.read_text().partition(HEAD)
        old = {(found[1], found[2]): found[0] for found in re.finditer(r"\| (.*?) \| (.*?) \|.*\n", table)}
        new = {} if complete else dict(old)
        for row in rows:
            key = (row.title, row.tier)
            known = any(test in self.latest for test in row.tests)
            new[key] = self.line(row) if known or key not in old else old[key]
        PAGE.write_text(text + HEAD + "".join(line for _, line in sorted(new.items())))

    def line(self, row: Row) -> str:
        """The row in Markdown."""
        ran = [self.latest[test] for test in row.tests if test in self.latest]
        passed = sum(one.passed for one in ran)
        counts = {"passed": passed, "**failed**": len(ran) - passed, "not run": len(row.tests) - len(ran)}
        outcome = ", ".join(f"{n} {word}" if len(row.tests) > 1 else word for word, n in counts.items() if n)
        facts = [{getattr(one, fact) for one in ran} for fact in ("commit", "date", "etcd", "kubernetes")]
        cells = [row.title, row.tier, outcome, *(", ".join(sorted(values - {""})) for values in facts)]
        return f"| {' | '.join(cells)} |\n"
