"""The tables of docs/evidence/performance.md, in which each benchmark replaces its own rows."""

import os
import re
import statistics
import subprocess
from collections.abc import Sequence
from pathlib import Path

PAGE = Path(__file__).resolve().parent.parent / "docs/evidence/performance.md"
COMMIT = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=PAGE.parent, text=True, timeout=60)[:7]


def wanted(name: str) -> bool:
    """Whether RRECOVER_ROWS, a regular expression, selects this row. Without it, all rows are measured."""
    return bool(re.search(os.environ.get("RRECOVER_ROWS", ""), name))


def write(name: str, *cells: str) -> None:
    """Prints a row, and replaces the one with this name. The last cell is the commit. Exits if there is no such row."""
    row = f"| {' | '.join([name, *cells, f'`{COMMIT}`'])} |"
    print(row, flush=True)
    page, found = re.subn(rf"(?m)^\| {re.escape(name)} \|.*", lambda _: row, PAGE.read_text())
    if found != 1:
        message = f"{PAGE} has {found} rows named `{name}`"
        raise SystemExit(message)
    PAGE.write_text(page)


def spread(seconds: Sequence[float]) -> str:
    """The median, and the range in brackets."""
    if len(seconds) == 1:
        return f"{seconds[0]:.1f}"
    return f"{statistics.median(seconds):.1f} ({min(seconds):.1f}\N{EN DASH}{max(seconds):.1f})"


def compare(name: str, baseline: Sequence[float], ours: Sequence[float]) -> None:
    """Writes a row with both measurements and the ratio of their medians."""
    write(name, spread(baseline), spread(ours), f"{statistics.median(ours) / statistics.median(baseline):.2f}")
