#!/bin/sh
# Lints and type-checks the Python of the tools, the lab and the newer benchmarks, with ruff and mypy in a virtual environment outside the tree.
set -eu
cd "$(dirname "$0")"

packages='ruff==0.17.8 mypy==2.5.0'
# shellcheck disable=SC2086 # a list of packages
bin=$(../tests/tools/venv.sh python-lint "$packages" $packages)
set -- ../benches/client.py ../benches/delay.py ../benches/diagnose.py ../benches/history.py ../benches/manual.py ../benches/outage.py \
    ../benches/page.py ../benches/release.py ../benches/salvage.py
"$bin/ruff" check --no-cache --config ruff.toml . ../crates/lab/src/scripts "$@" ../tests/tools/locked_storage.py
"$bin/mypy" --strict --cache-dir="$bin/../cache" ./*.py ../crates/lab/src/scripts/*/*.py
"$bin/mypy" --strict --cache-dir="$bin/../cache" sweep/*.py
# What the benchmarks share has no annotations.
"$bin/mypy" --strict --cache-dir="$bin/../cache" --follow-imports=skip "$@"
