"""Reads and writes tests/results.tsv, from which a run continues, and its summary in docs/versions.md."""

import csv
import hashlib
import os
import re
import subprocess
import threading
from collections import Counter
from dataclasses import astuple, dataclass, fields, replace
from datetime import UTC, datetime
from pathlib import Path

DATA = Path("tests/results.tsv")
PAGE = Path("docs/versions.md")
# The line of the page after which it is generated.
MARKER = "<!-- `make test-all` writes the rest of this page. -->\n"
# Generated from the data by `make matrix`.
MATRIX = ["docs/distributions/README.md", "crates/state/src/distribution/support/caveats.tsv"]


@dataclass(frozen=True)
class Row:
    """The latest result of one test with a lab, or of a binary's tests in one tier. Lists are separated by commas."""

    test: str
    tier: str
    result: str = "not run"
    commit: str = ""
    # When that commit was made, in UTC.
    date: str = ""
    etcd: str = ""
    kubernetes: str = ""
    operations: str = ""
    # The test's share of the elapsed time. An estimate begins with `~`.
    seconds: str = "~60"

    def has_passed(self) -> bool:
        """Whether the latest attempt has passed."""
        return self.result.startswith("passed")

    def duration(self) -> int:
        """The measured or estimated seconds."""
        return int(self.seconds.removeprefix("~"))

    def attempts(self) -> tuple[int, int]:
        """How many attempts have passed at its commit, and how many there were."""
        counted = re.search(r"(\d+) of (\d+)", self.result)
        return (int(counted[1]), int(counted[2])) if counted else (int(self.has_passed()), 1)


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
    """The rows by test and tier. A pass counts at the commit under test, and at `since` and the commits after it."""

    def __init__(self, since: str | None = None) -> None:
        self.commit = current_commit()
        self.date = f"{datetime.fromtimestamp(int(git('log', '-1', '--format=%ct')), UTC):%Y-%m-%d %H:%M}"
        earlier = git("rev-list", f"{since}^..HEAD").decode().split() if since else []
        self.counting = {self.commit, *(commit[:7] for commit in earlier)}
        self.writing = threading.Lock()
        with DATA.open(newline="") as file:
            self.rows = {(line["test"], line["tier"]): Row(**line) for line in csv.DictReader(file, delimiter="\t")}

    def row(self, test: str, tier: str) -> Row:
        """A test's row, which is added if it is new."""
        return self.rows.setdefault((test, tier), Row(test, tier))

    def is_due(self, row: Row) -> bool:
        """Whether the test has no pass that counts."""
        return not (row.has_passed() and row.commit in self.counting)

    def add(self, new: Row) -> None:
        """Records an attempt at once, so that an interrupted run keeps it."""
        with self.writing:
            old = self.row(new.test, new.tier)
            passed, attempts = old.attempts() if old.commit == self.commit else (0, 0)
            passed, attempts = passed + new.has_passed(), attempts + 1
            result = new.result + (f", {passed} of {attempts}" if attempts > max(passed, 1) else "")
            self.rows[new.test, new.tier] = replace(new, result=result, commit=self.commit, date=self.date)
            self.write()

    def write(self) -> None:
        """Rewrites the data file and the page."""
        rows = [self.rows[key] for key in sorted(self.rows)]
        lines = [[column.name for column in fields(Row)], *map(astuple, rows)]
        DATA.write_text("".join("\t".join(line) + "\n" for line in lines))
        PAGE.write_text(PAGE.read_text().partition(MARKER)[0] + MARKER + summary(rows))


def summary(rows: list[Row]) -> str:
    """The page in Markdown: passed rows for each version, the duration, and the rows that did not simply pass."""
    text = ["", "| software | version | passed rows |", "|---|---|---|"]
    for name in ("etcd", "Kubernetes"):
        counts = Counter(one for row in rows if row.has_passed() for one in getattr(row, name.lower()).split(", "))
        text += [f"| {name} | {version} | {count} |" for version, count in sorted(counts.items()) if version]
    total, estimated = (sum(row.duration() for row in rows if row.seconds.startswith(it)) // 60 for it in ("", "~"))
    text += ["", f"On two cores, all rows take {total} minutes, of which {estimated} are estimated."]
    others = [row for row in rows if row.result != "passed"]
    text += ["", "## Failures and reruns", "", f"{len(rows) - len(others)} of {len(rows)} rows passed every attempt."]
    if others:
        text += ["", "| test | result | commit |", "|---|---|---|"]
        text += [f"| {row.test} | {row.result} | {row.commit} |" for row in others]
    return "\n".join(text) + "\n"
