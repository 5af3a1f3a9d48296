#!/usr/bin/env python3
"""Records a recovery from lost quorum in a lab, and draws the terminal into the README's picture.

    tools/picture.py RRECOVER

The run happens in tmux. The picture shows the screen at the question, and then scrolls to the result.
"""

import html
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

PICTURE = Path(__file__).resolve().parent.parent / "docs/images/recovery.svg"
COMMAND = "rrecover play recover-control-plane -i inventory"
NAME = f"picture-{os.getpid()}"
COLUMNS = 80
# Pixels.
CELL_WIDTH, LINE_HEIGHT, MARGIN = 7.8, 16, 14
# Seconds that any one step may take.
DEADLINE = 900
# The terminal's attributes by their SGR code.
STYLES = {
    1: "font-weight:bold",
    2: "opacity:.65",
    31: "fill:#ff7b72",
    32: "fill:#56d364",
    33: "fill:#e3b341",
    34: "fill:#79c0ff",
    35: "fill:#d2a8ff",
    36: "fill:#56d4dd",
}


def tmux(*arguments: str) -> str:
    """Runs a command of a tmux server of our own, and returns its output."""
    return subprocess.check_output(["tmux", "-u", "-f/dev/null", "-L", NAME, *arguments], text=True, timeout=DEADLINE)


def screen_with(pattern: str) -> list[str]:
    """Waits until the terminal shows the pattern, and returns its lines with their escape sequences."""
    end = time.monotonic() + DEADLINE
    while not re.search(pattern, text := tmux("capture-pane", "-p"), re.MULTILINE):
        if "exit code" in text or time.monotonic() > end:
            sys.exit(f"the run did not show `{pattern}`:\n{text}")
        time.sleep(0.2)
    return tmux("capture-pane", "-p", "-e").splitlines()[: len(text.rstrip().splitlines())]


def record(rrecover: Path, directory: str) -> tuple[int, list[str]]:
    """Breaks and recovers a lab. Returns how many lines there were at the question, and all lines at the end."""

    def lab(action: str, *arguments: str) -> None:
        subprocess.run([rrecover, "lab", action, "--name", NAME, *arguments], check=True, timeout=DEADLINE)

    typed = COMMAND.replace("rrecover", shlex.quote(str(rrecover)), 1)
    script = f"printf '$ \\033[1m%s\\033[0m\\n' '{COMMAND}'; XDG_STATE_HOME=$PWD {typed}; echo exit code $?; read -r _"
    try:
        lab("up", "--dir", f"{directory}/lab")
        for host in ["node2", "node3"]:
            lab("break", host, "--how", "replace")
        tmux("new-session", "-d", "-x", str(COLUMNS), "-y", "200", "-c", f"{directory}/lab", "sh", "-c", script)
        # The answer may be on the next line.
        question = len(screen_with(r"\byes\b.*: ?$")) + 1
        tmux("send-keys", "yes", "Enter")
        return question, screen_with("^exit code 0")[:-1]
    finally:
        subprocess.run(["tmux", "-L", NAME, "kill-server"], check=False, timeout=DEADLINE)
        lab("down")


def texts(lines: list[str]) -> Iterator[str]:
    """An SVG element for each line. Attributes carry over from one line to the next, as in a terminal."""
    codes: list[int] = []
    for number, line in enumerate(lines, 1):
        spans = ""
        for parameters, text in re.findall(r"\x1b\[([\d;]*)m|([^\x1b]+)", line):
            if text:
                style = ";".join(STYLES[code] for code in codes if code in STYLES)
                spans += f'<tspan style="{style}">{html.escape(text)}</tspan>' if style else html.escape(text)
                continue
            for code in (int(part or 0) for part in parameters.split(";")):
                reset = {0: range(100), 22: range(1, 3), 39: range(30, 38)}.get(code, range(0))
                codes = [*(old for old in codes if old not in reset), code]
        yield f'<text y="{number * LINE_HEIGHT - 4}">{spans}</text>'


def draw(rows: int, lines: list[str]) -> str:
    """A terminal of so many rows, which shows the first lines and then the last ones."""
    width, height = round(COLUMNS * CELL_WIDTH), rows * LINE_HEIGHT
    scroll = (len(lines) - rows) * LINE_HEIGHT
    body = "\n".join(texts(lines))
    return f"""\
<svg xmlns="http://www.w3.org/2000/svg" width="{width + 2 * MARGIN}" height="{height + 2 * MARGIN}"
 viewBox="0 0 {width + 2 * MARGIN} {height + 2 * MARGIN}">
<style>
text {{ font: 13px "DejaVu Sans Mono", Menlo, Consolas, monospace; fill: #e6edf3; white-space: pre }}
g {{ animation: scroll 24s steps({max(len(lines) - rows, 1)}) infinite }}
@keyframes scroll {{ 0%, 40% {{ transform: none }} 65%, 100% {{ transform: translateY(-{scroll}px) }} }}
@media (prefers-reduced-motion) {{ g {{ animation: none }} }}
</style>
<rect width="100%" height="100%" rx="8" fill="#161b22"/>
<svg x="{MARGIN}" y="{MARGIN}" width="{width + MARGIN}" height="{height}"><g>
{body}
</g></svg>
</svg>
"""


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        PICTURE.write_text(draw(*record(Path(sys.argv[1]).resolve(), temporary)))
