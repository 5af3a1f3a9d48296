#!/bin/sh
# Prints the directory with the programs of Python packages: venv.sh NAME VERSION PACKAGE...
# Installs them first when they are not there: outside the repository, once per machine. A new VERSION,
# or another Python, makes the environment anew.
set -eu

name=$1 version="$2 $(python3 --version)"
shift 2
home=${RRECOVER_CACHE:-$HOME/.cache/rrecover}
venv=$home/$name

if [ "$(cat "$venv/.version" 2>/dev/null || true)" != "$version" ]; then
    mkdir -p "$home"
    # Tests run in parallel: the first one in creates, the others wait for it.
    exec 9>"$home/$name.lock"
    flock 9
    if [ "$(cat "$venv/.version" 2>/dev/null || true)" != "$version" ]; then
        python3 -m venv --clear "$venv" >&2
        "$venv/bin/pip" install --quiet --disable-pip-version-check "$@" >&2
        # Written last: a half-made environment is made anew.
        echo "$version" >"$venv/.version"
    fi
fi
echo "$venv/bin"
