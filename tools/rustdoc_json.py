"""Merges rustdoc's JSON for the crates of a workspace: cargo-semver-checks follows no re-export between them."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

Item = dict[str, Any]

# The keys under which a number is an item's ID.
ID_KEYS = {"id", "root", "items", "impls", "implementations", "variants", "fields", "tuple"}
# Each crate's IDs are below this.
IDS_PER_CRATE = 10_000_000
HIDDEN = {"other": "#[doc(hidden)]"}
# The line above an item that is public only for our own crates.
INTERNAL = "#[doc(hidden)] // internal"


def renumbered(value: object, new: Callable[[int], int], key: str = "") -> Any:  # noqa: ANN401
    """A part of the JSON with other IDs, and without the links in its documentation."""
    if isinstance(value, dict):
        return {} if key == "links" else {name: renumbered(one, new, name) for name, one in value.items()}
    if isinstance(value, list):
        return [renumbered(one, new, key) for one in value]
    return new(value) if key in ID_KEYS and isinstance(value, int) else value


def is_internal(item: Item, tree: Path) -> bool:
    """Whether an item's source marks it as internal. Other hidden items, such as old paths, are part of the API."""
    file = tree / item["span"]["filename"]
    if "module" in item["inner"]:
        # A module's span is its own file, and its attributes are in its parent's.
        parents = [*file.parent.glob("*.rs"), *file.parent.parent.glob("*.rs")]
        return any(f"{INTERNAL}\npub mod {item['name']};" in one.read_text() for one in parents)
    lines = file.read_text().splitlines()[: item["span"]["begin"][0]]
    # The span of an import can begin inside its list.
    starts = [number for number, line in enumerate(lines) if line.lstrip().startswith("pub ")]
    return bool(starts) and lines[starts[-1] - 1].strip() == INTERNAL


def merge(files: list[Path], tree: Path) -> dict[str, Item]:
    """Returns JSON by crate name, in which all crates' items are that crate's own. Only internal ones are hidden."""
    crates = [(IDS_PER_CRATE * number, json.loads(file.read_text())) for number, file in enumerate(files)]
    defined = {
        (*entry["path"], entry["kind"]): first + int(key)
        for first, crate in crates
        for key, entry in crate["paths"].items()
        if entry["crate_id"] == 0
    }
    merged: Item = {"index": {}, "paths": {}, "external_crates": {}}
    for first, crate in crates:

        def new(old: int, first: int = first, paths: Item = crate["paths"]) -> int:
            entry = paths.get(str(old))
            found = entry and entry["crate_id"] and defined.get((*entry["path"], entry["kind"]))
            return int(found or first + old)

        merged["external_crates"] |= {str(first + int(key)): one for key, one in crate["external_crates"].items()}
        for table in ("index", "paths"):
            for key, one in crate[table].items():
                if new(int(key)) == first + int(key):
                    origin = {"crate_id": one["crate_id"] and first + one["crate_id"]}
                    merged[table][str(first + int(key))] = renumbered(one, new) | origin
    for item in merged["index"].values():
        if HIDDEN in item["attrs"] and item["crate_id"] == 0 and item["span"] and not is_internal(item, tree):
            item["attrs"].remove(HIDDEN)
    roots = [crate | merged | {"root": first + crate["root"]} for first, crate in crates]
    return {file.stem: crate for file, crate in zip(files, roots, strict=True)}
