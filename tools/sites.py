#!/usr/bin/env python3
"""Tries the lab's sites, and records their probes in tests/fixtures/sites/ for `cargo test --bins sites`.

    tools/sites.py RRECOVER SITE[,SITE...]...

Each argument is one lab. Its healthy cluster must raise no alarm, need no change, and have a complete backup. Then it
loses the API server's manifest, which must be named and restored with the same flags.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from compression import zstd
from pathlib import Path

RECORDINGS = Path(__file__).resolve().parent.parent / "tests/fixtures/sites"
# Seconds for each command, and for the controllers to take their Leases after the start.
DEADLINE, SETTLING = 1800, 60
FLAGS = "tr '\\0' '\\n' </proc/$(pidof kube-apiserver)/cmdline | sort"


def try_sites(binary: str, sites: str, directory: Path) -> None:
    """Runs the checks in a new lab. Raises `RuntimeError` with the output of the first that fails."""
    inventory = directory / "lab/inventory-direct"
    own = {"RRECOVER_INVENTORY": inventory, "XDG_STATE_HOME": directory, "XDG_CONFIG_HOME": directory}
    own["RRECOVER_LAB_RECORDINGS"] = directory
    environment = os.environ | {name: str(value) for name, value in own.items()}

    def run(line: str, *more: str, says: str = "") -> str:
        command = [binary, *line.split(), *more]
        done = subprocess.run(command, check=False, text=True, capture_output=True, timeout=DEADLINE, env=environment)
        if done.returncode != 0 or says not in done.stdout + done.stderr:
            message = f"`{line}` exited with {done.returncode}:\n{done.stdout}{done.stderr}"
            raise RuntimeError(message)
        return done.stdout

    on_host = "lab exec --name sites node1 --"
    run(f"lab up --name sites --dir {directory}/lab --flavour kubeadm --control-plane 1 --site {sites}")
    # Only this site has a true warning.
    diagnose = "diagnose" + (" -e rr_acknowledged=upgrade-drops-settings" if "encryption-by-hand" in sites else "")
    end = time.monotonic() + SETTLING
    while (seen := json.loads(run(f"{diagnose} -o json")))["severity"] != "ok" and time.monotonic() < end:
        time.sleep(1)
    answers = {host: json.loads((directory / f"{host}.json").read_text()) for host in seen["status"]["hosts"]}
    recording = {"sites": sites.split(","), "inventory": (inventory / "inventory.ini").read_text()}
    text = json.dumps(recording | {"status": seen["status"], "answers": answers})
    (RECORDINGS / f"{recording['sites'][0]}.json.zst").write_bytes(zstd.compress(text.encode(), level=17))
    run("play recover-control-plane --check", says="no changes needed")
    run(f"backup init {directory}/store --identity {directory}/key")
    run("backup create")
    run(f"backup rehearse --identity {directory}/key")
    run(f"{diagnose} --exit-code")

    # An edited pod's mirror pod may not be replaced yet. Until then, only each host's record knows what ran.
    end = time.monotonic() + SETTLING
    while len(list(directory.glob("rrecover/hosts/*"))) < len(seen["status"]["hosts"]) and time.monotonic() < end:
        run(diagnose)
    before = run(on_host, FLAGS)
    manifest = seen["status"]["hosts"]["node1"]["kube"]["Ok"]["layout"]["api_manifest"]["value"]
    run(on_host, f"rm {manifest}; while pkill -KILL -x kube-apiserver; do sleep 1; done")
    run(diagnose, says="no manifest for kube-apiserver")
    run("play recover-control-plane --yes", says="VERIFIED")
    run(on_host, f"test -f {manifest} && {FLAGS}", says=before)


def main(binary: str, *labs: str) -> bool:
    """Returns whether all labs have passed."""
    passed = 0
    for sites in labs:
        with tempfile.TemporaryDirectory() as directory:
            try:
                try_sites(binary, sites, Path(directory))
                passed += 1
                print(f"passed  {sites}", flush=True)
            except RuntimeError as error:
                print(f"FAILED  {sites}: {error}", flush=True)
            finally:
                subprocess.check_output([binary, "lab", "down", "--name", "sites"], timeout=DEADLINE)
    return 0 < passed == len(labs)


if __name__ == "__main__":
    sys.exit(not main(*sys.argv[1:]) if sys.argv[2:] else __doc__)
