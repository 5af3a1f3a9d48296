"""docs/evidence/performance.md, of which each benchmark writes its own section."""

import re
import statistics
from pathlib import Path

PAGE = Path(__file__).resolve().parent.parent / "docs/evidence/performance.md"


def write(title, text):
    """Puts a section in the place of the one that has its title."""
    section = re.compile(rf"^## {re.escape(title)}\n.*?(?=^## |\Z)", re.MULTILINE | re.DOTALL)
    page, found = section.subn(lambda _: f"## {title}\n\n{text.strip()}\n\n", PAGE.read_text())
    if not found:
        raise SystemExit(f"{PAGE} has no section `{title}`")
    PAGE.write_text(page.rstrip() + "\n")


def table(rows):
    """Rows of cells, of which the first row is the head."""
    head, *rest = rows
    return "".join(f"| {' | '.join(row)} |\n" for row in [head, ["---"] * len(head), *rest])


def spread(seconds):
    """The median, and in brackets the least and the most."""
    if len(seconds) == 1:
        return f"{seconds[0]:.1f}"
    return f"{statistics.median(seconds):.1f} ({min(seconds):.1f}–{max(seconds):.1f})"
