"""Labs that work, with an edit that no process has read yet. A recovery has to leave working all that works."""

import shutil
import time
from dataclasses import dataclass, replace

from faults import GARBAGE, MANIFESTS, Fault
from k3s import SERVER, K3sWithSqlite
from labs import Kubeadm, Lab

# The kubelet reads a manifest at once, a binary is not edited, and a database is no configuration.
READ_AT_ONCE = (MANIFESTS, "/usr/local/bin", f"{SERVER}/db")
# Edits that leave a file valid for the probe, but end the process that reads it. Any other file is overwritten.
FATAL = {
    "kubelet/config.yaml": "echo 'oomScoreAdj: 5000' >>{0}",
    "kubeadm-flags.env": "echo KUBELET_KUBEADM_ARGS=--no-such-flag >{0}",
    "config.toml": "echo '[broken' >>{0}",
    ".service": r"printf '[Service]\nExecStartPre=/bin/false\n' >>{0}",
    "10-kubeadm.conf": "echo ExecStartPre=/bin/false >>{0}",
    "sa.pub": "openssl genrsa 2048 | openssl rsa -pubout -out {0}",
    "sa.key": "openssl genrsa -out {0} 2048",
    "k3s/config.yaml": "sed -i 's/^token: .*/token: another/' {0}",
}
# Seconds by which an edit has to be later than a start, and for which a process has to run to count as working.
LATER, RUNNING = 3, 6
# Seconds that a lab has to work again, and that a fault has to take effect.
RECOVERY, EFFECT = 90, 30


@dataclass(frozen=True)
class Edit(Fault):
    """An edit of the file `culprit`, and the name of the fault beside it; empty if there is none."""

    beside: str = ""


class Unread(Lab):
    """Keeps the host running between faults, and starts it anew only if a run has left something broken."""

    # The other faults, by name: the script, and what stops working with it.
    others: tuple[tuple[str, str, str], ...] = ()
    processes: tuple[str, ...] = ()
    kubectl = "kubectl"
    everything: frozenset[str] = frozenset()
    token = ""

    def faults(self) -> list[Fault]:
        """Returns each file's harmless and fatal edit, alone and beside a seeded other fault."""
        files = {it.culprit for it in super().faults() if it.name.endswith(" garbled") and "rm -r" not in it.script}
        edits: list[Fault] = []
        for path in sorted(it for it in files if not it.startswith(READ_AT_ONCE)):
            fatal = next((script for end, script in FATAL.items() if path.endswith(end)), GARBAGE)
            for kind, script in {"harmless": "echo >>{0}", "fatal": fatal}.items():
                edit = Edit(f"{path} with a {kind} edit", script.format(path), path)
                beside = self.others[edit.rank() % len(self.others)][0]
                edits += [edit, replace(edit, name=f"{edit.name}, and {beside}", beside=beside)]
        return sorted(edits, key=Fault.rank)

    def working(self) -> set[str]:
        """Returns the processes that keep running, and what a client outside the lab can do."""
        rows = (line.split() for line in self.on("ps -e -o etimes=,comm=").splitlines())
        found = {row[1] for row in rows if row[1] in self.processes and int(row[0]) >= RUNNING}
        maps, reviews = "/api/v1/namespaces/default/configmaps", "/apis/authentication.k8s.io/v1/tokenreviews"
        try:
            answers = {
                "read": self.request("node1", 6443, f"{maps}/old"),
                "write": self.request("node1", 6443, maps, '{"metadata":{"generateName":"new-"}}'),
                "token": self.request("node1", 6443, reviews, f'{{"spec":{{"token":"{self.token}"}}}}')
                .get("status", {})
                .get("authenticated"),
            }
        except OSError:
            return found
        return found | {name for name, answer in answers.items() if answer}

    def lacking(self, wanted: set[str] | frozenset[str], seconds: float) -> set[str]:
        """Waits until all that is wanted works, and returns what still does not."""
        end = time.monotonic() + seconds
        while (lacking := set(wanted) - self.working()) and time.monotonic() < end:
            time.sleep(1)
        return lacking

    def stage(self, fault: Fault) -> None:
        """Edits a file of the running host, which `diagnose` has just seen healthy, and adds the other fault."""
        if not self.everything or self.lacking(self.everything, RUNNING):
            super().stage(Fault("nothing", ":", ""))
            issue = f"until {self.kubectl} create token default; do sleep 1; done"
            self.token = self.on(f"timeout 120 sh -c '{issue}'").strip()
            self.everything = frozenset({*self.processes, "read", "write", "token"})
            if lacking := self.lacking(self.everything, RECOVERY):
                message = f"{self.name} does not work without a fault: {lacking}"
                raise RuntimeError(message)
        shutil.rmtree(self.directory / "state", ignore_errors=True)
        self.run("diagnose")
        self.on(f"cp -pL {fault.culprit} /run/unedited; sleep {LATER}; {fault.script}")
        for name, script, stops in self.others:
            if isinstance(fault, Edit) and fault.beside == name:
                self.on(script)
                end = time.monotonic() + EFFECT
                while stops in self.working() and time.monotonic() < end:
                    time.sleep(1)

    def recovered(self, fault: Fault) -> str:
        """Runs the recovery with `--yes` alone, for half of the faults with the backup, and takes the edit back."""
        key = [] if fault.rank() % 2 else ["--identity", str(self.directory / "backup.key")]
        before, began = self.working(), time.monotonic()
        done = self.run("play", "recover-control-plane", "--yes", *key, check=False)
        print(f"== {fault.name}, {time.monotonic() - began:.0f} s\n{done.stdout}{done.stderr}", flush=True)
        lost = self.lacking(before, RECOVERY)
        self.on(f"cp -p /run/unedited {fault.culprit}; systemctl daemon-reload; iptables -F INPUT")
        # A process that the run has restarted may have read the edit.
        if done.returncode == 0 and " harmless " not in fault.name:
            self.everything = frozenset()
        outcome = ", ".join(sorted(lost)) or "kept"
        return "\t".join([fault.name, ", ".join(sorted(before)), str(done.returncode), outcome])


class UnreadKubeadm(Unread, Kubeadm):
    """One control plane."""

    options = "--flavour kubeadm --control-plane 1 --workers 0"
    processes = ("containerd", "kubelet", "etcd", "kube-apiserver", "kube-controller", "kube-scheduler")
    others = (
        ("the scheduler's manifest deleted", f"rm {MANIFESTS}/kube-scheduler.yaml", "kube-scheduler"),
        ("the API server's manifest deleted", f"rm {MANIFESTS}/kube-apiserver.yaml", "read"),
        ("the kubelet stopped", "systemctl stop kubelet", "kubelet"),
        ("containerd stopped", "systemctl stop --job-mode=ignore-dependencies containerd", "containerd"),
        (
            "controller-manager.conf emptied",
            ": >/etc/kubernetes/controller-manager.conf; pkill -9 kube-controller",
            "kube-controller",
        ),
    )


class UnreadK3s(Unread, K3sWithSqlite):
    """A server as k3s installs itself. One process runs everything, so few faults leave anything working."""

    kubectl = "k3s kubectl"
    others = (
        ("the kubelet's port blocked", "iptables -A INPUT -p tcp --dport 10250 -j REJECT", ""),
        ("the kubeconfig deleted", "rm /etc/rancher/k3s/k3s.yaml", ""),
    )
