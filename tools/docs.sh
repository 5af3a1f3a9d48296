#!/bin/sh
# Checks the manual's spelling and links, and builds it into target/site. `tools/docs.sh serve` serves it on localhost
# instead. The tools are installed in a virtual environment outside the tree.
set -eu
cd "$(dirname "$0")/.."

requirements=tools/docs-requirements.txt
bin=$(tests/tools/venv.sh docs "$(cksum <"$requirements")" --requirement "$requirements")
# `requestor` is a result key of the module `kube_csr`.
"$bin/codespell" --skip '*.svg' --ignore-words-list requestor ./*.md docs

rm -rf target/manual
mkdir -p target/manual
ln -s "$PWD"/*.md "$PWD/LICENSE" "$PWD/docs" target/manual/
NO_MKDOCS_2_WARNING=1 "$bin/mkdocs" "${1:-build}"
