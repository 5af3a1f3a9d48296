#!/usr/bin/env python3
"""Types lines into an interactive shell on a terminal: type_into.py SHELL LINE...

Each line is typed when the one before has finished. Exits with the shell's output if one does not finish in time.
"""

import os
import pty
import select
import sys

SECONDS = 120


def main(shell: list[str], lines: list[str]) -> None:
    """The first line is typed as it is; the others may leave the cursor anywhere."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvp(shell[0], shell)
    seen = b""
    for number, line in enumerate(lines):
        # Control-E goes to the end of the line. The quotes keep the echo of the input from looking like the output.
        end = "\x05" if number else ""
        os.write(terminal, f"{line}{end}; echo finished''-{number}\n".encode())
        while f"finished-{number}".encode() not in seen:
            if not select.select([terminal], [], [], SECONDS)[0]:
                sys.exit(f"{line!r} did not finish: {seen.decode(errors='replace')}")
            seen += os.read(terminal, 65536)
    os.close(terminal)


if __name__ == "__main__":
    main(sys.argv[1].split(), sys.argv[2:])
