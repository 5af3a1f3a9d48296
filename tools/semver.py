#!/usr/bin/env python3
"""Fails if the public API of a crate is incompatible with the baseline commit in Cargo.toml, as for a minor release.

cargo-semver-checks gets rustdoc's JSON from here. Left to itself it would ignore Cargo.lock, and check all dependencies
six times. It does not compare types, so this script compares those of public functions, fields and constants itself.
It also requires documentation for new public items: rustc cannot tell them from what only crosses between our crates.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from pathlib import Path

from rustdoc_json import HIDDEN, Item, merge

# It has to support the JSON format of the installed rustdoc.
VERSION = "0.51.0"
CRATES = ["rrecover_ssh", "rrecover_playbook", "rrecover"]
# Types that have another name than at the baseline, and keep the old one as an alias.
RENAMED = {"Disk": "FileSystem", "Signer": "ManifestAuthor"}
CACHE = Path(os.environ.get("RRECOVER_CACHE", Path.home() / ".cache/rrecover"))
# Seconds for each command.
DEADLINE = 3600
# JSON output is unstable. Only rustdoc gets the variable that allows it: cargo would recompile dependencies.
RUSTDOC = '#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec rustdoc "$@"\n'
FLAGS = "-Zunstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow"


def install() -> Path:
    """The path of cargo-semver-checks, which is built once, without optimization and outside the tree."""
    root = CACHE / f"cargo-semver-checks-{VERSION}"
    binary = root / "bin/cargo-semver-checks"
    if not binary.exists():
        command = ["cargo", "install", "--quiet", "--locked", "--debug", f"--root={root}"]
        # Its manifest optimizes its dependencies even with `--debug`, which costs minutes and saves seconds.
        command += ['--config=profile.dev.package."*".opt-level=0']
        unset = ["env", "-u", "CARGO_TARGET_DIR", "-u", "RUSTC_WORKSPACE_WRAPPER", "CARGO_PROFILE_DEV_DEBUG=0"]
        subprocess.run([*unset, *command, f"cargo-semver-checks@{VERSION}"], check=True, timeout=DEADLINE)
    return binary


def document(tree: Path, into: Path, *options: str) -> None:
    """Writes rustdoc's JSON for the workspace in `tree` to the new directory `into`."""
    target = Path(os.environ.get("CARGO_TARGET_DIR", "target")).resolve()
    # Otherwise cargo may take the other tree's output for this one's.
    shutil.rmtree(target / "doc", ignore_errors=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        rustdoc = Path(scratch, "rustdoc")
        rustdoc.write_text(RUSTDOC)
        rustdoc.chmod(0o755)
        command = ["cargo", "doc", "--quiet", "--no-deps", "--lib", f"--target-dir={target}", *options]
        variables = {**os.environ, "RUSTDOC": str(rustdoc), "RUSTDOCFLAGS": FLAGS}
        subprocess.run(command, cwd=tree, env=variables, check=True, timeout=DEADLINE)
        crates = merge(sorted((target / "doc").glob("*.json")), tree)
        (written := Path(scratch, "api")).mkdir()
        for name in CRATES:
            (written / f"{name}.json").write_text(json.dumps(crates[name]))
        written.rename(into)


def baseline(commit: str) -> Path:
    """The directory with rustdoc's JSON for a commit, which is generated once for each compiler."""
    compiler = subprocess.check_output(["rustc", "--version"], text=True, timeout=DEADLINE).split()[1]
    kept = CACHE / f"merged-api-{commit}-{compiler}"
    if not kept.exists():
        with tempfile.TemporaryDirectory() as tree:
            archive = subprocess.check_output(["git", "archive", commit], timeout=DEADLINE)
            subprocess.run(["tar", "-xC", tree], input=archive, check=True, timeout=DEADLINE)
            # With a version of their own, its crates share compiled dependencies with ours, and nothing else.
            manifest = Path(tree, "Cargo.toml")
            manifest.write_text(re.sub(r'(?m)^(version = "[^"]+)', r"\1+baseline", manifest.read_text(), count=1))
            document(Path(tree), kept)
    return kept


class Api:
    """The public items of a crate, from rustdoc's JSON."""

    def __init__(self, file: Path) -> None:
        crate = json.loads(file.read_text())
        self.index: dict[str, Item] = crate["index"]
        self.paths: dict[str, Item] = crate["paths"]
        # Each item by the paths under which users can name it.
        self.items: dict[str, Item] = {}
        # The type of each function, field and constant, by those paths.
        self.types = dict(self.walk(self.index[str(crate["root"])], (file.stem,)))

    def walk(self, item: Item, path: tuple[str, ...]) -> Iterator[tuple[str, object]]:
        """The paths and types of an item and of the public items in it."""
        ((kind, inner),) = item["inner"].items()
        name = "::".join(path)
        self.items.setdefault(name, item)
        children: list[int | None] = []
        if kind == "function":
            parts = [[one for _, one in inner["sig"]["inputs"]], inner["sig"]["output"], inner["header"]["is_async"]]
            yield name, self.normalized(parts, path[-2])
        elif kind == "struct_field":
            yield name, self.normalized(inner, path[-2])
        elif kind in ("constant", "static", "assoc_const", "type_alias"):
            yield name, self.normalized(inner["type"], path[-2])
        elif kind in ("struct", "variant") and isinstance(inner["kind"], dict):
            (fields,) = inner["kind"].values()
            children = fields if isinstance(fields, list) else fields["fields"]
        elif kind in ("module", "trait", "enum"):
            children = inner["variants" if kind == "enum" else "items"]
        if kind in ("struct", "enum"):
            blocks = [self.index[str(one)]["inner"]["impl"] for one in inner["impls"]]
            children = children + [one for block in blocks if not block["trait"] for one in block["items"]]
        for child in filter(None, (self.index.get(str(one)) for one in children)):
            if child["visibility"] not in ("public", "default") or HIDDEN in child["attrs"]:
                continue
            if not (use := child["inner"].get("use")):
                yield from self.walk(child, (*path, child["name"]))
            elif target := self.index.get(str(use["id"])):
                yield from self.walk(target, path if use["is_glob"] else (*path, use["name"]))

    def normalized(self, value: object, owner: str) -> object:
        """A type without what differs between equal ones: IDs, import paths, and `Self` for the name `owner`."""
        if isinstance(value, list):
            return [self.normalized(one, owner) for one in value]
        if value == {"generic": "Self"}:
            return {"resolved_path": [RENAMED.get(owner, owner), None]}
        if not isinstance(value, dict):
            return value
        if "id" in value:
            path = self.paths.get(str(value["id"]), {"path": value["path"].split("::")})["path"]
            return [RENAMED.get(path[-1], path[-1]), self.normalized(value["args"], owner)]
        return {key: self.normalized(one, owner) for key, one in value.items()}


def incompatibilities(checker: Path, old: Path, new: Path, allowed: set[str]) -> list[str]:
    """What breaks users of a crate between two JSON files, except for the `allowed` lints."""
    command = [str(checker), "semver-checks", "--release-type=minor", "--color=never"]
    command += [f"--baseline-rustdoc={old}", f"--current-rustdoc={new}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=DEADLINE)
    failures = re.findall(r"^(--- failure (\w+):.*?)(?=^--- |\Z)", done.stdout, re.MULTILINE | re.DOTALL)
    if done.returncode != 0 and not failures:
        return [done.stdout + done.stderr]
    before, now = Api(old), Api(new)
    changed = [path for path, was in before.types.items() if now.types.get(path) != was]
    added = [path for path in now.items if path not in before.items and not path.rpartition(":")[2].isdigit()]
    return [
        *(text for text, lint in failures if lint not in allowed),
        *(f"`{path}` is gone, or its type has changed" for path in changed),
        *(f"`{path}` is neither documented nor internal" for path in added if not now.items[path]["docs"]),
    ]


def main() -> bool:
    """Returns whether all crates are compatible."""
    os.chdir(Path(__file__).resolve().parent.parent)
    CACHE.mkdir(parents=True, exist_ok=True)
    metadata = tomllib.loads(Path("Cargo.toml").read_text())["workspace"]["metadata"]
    allowed = {lint for lint, level in metadata["cargo-semver-checks"]["lints"].items() if level == "allow"}
    checker, old, compatible = install(), baseline(metadata["api-baseline"]), True
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        new = Path(scratch, "api")
        document(Path.cwd(), new, "--locked")
        for crate in CRATES:
            found = incompatibilities(checker, old / f"{crate}.json", new / f"{crate}.json", allowed)
            print(*found, f"{crate}: {len(found)} incompatibilities with {metadata['api-baseline']}", sep="\n")
            compatible &= not found
    return compatible


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
