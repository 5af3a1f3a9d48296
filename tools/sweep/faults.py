"""Derives faults from a host's own configuration: its files, directories, units, ports and disks."""

import hashlib
import re
from collections.abc import Callable
from dataclasses import dataclass

MANIFESTS = "/etc/kubernetes/manifests"
PODS = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
# Prints the configuration of the units and pods, in which the paths and ports are found.
KUBEADM = rf"""ls {MANIFESTS}/*; echo /etc/containerd/config.toml; systemctl cat kubelet containerd
grep -he '- --' -e ' port: ' {MANIFESTS}/*; grep -he ': /' -e Port: /var/lib/kubelet/config.yaml
grep -h ': /' /etc/kubernetes/kubelet.conf; grep -h '"/etc' /etc/containerd/config.toml; echo 'port: 10250'"""
ETCD = "systemctl cat etcd; grep -v ETCDCTL /etc/etcd.env"
# Named in the configuration, but shared with everything else on the host.
SHARED = {"/etc", "/etc/resolv.conf", "/etc/systemd/system", "/etc/kubernetes", "/var/lib/kubelet", "/usr/local/bin"}
GARBAGE = "yes '{{ not what it was' | head -n 20 >{0}"
OF_FILES = {"deleted": "rm {0}", "emptied": ": >{0}", "garbled": GARBAGE, "unreadable": "chmod 0 {0}"}
OF_DIRECTORIES = OF_FILES | {"deleted": "rm -r {0}", "emptied": "rm -r {0}/*", "garbled": f"rm -r {{0}}; {GARBAGE}"}
# A binary is a hard link that the reset restores, so its contents and mode must stay.
OF_BINARIES = {"deleted": "rm {0}"}
OWN_DISK = """mount -t tmpfs -o size=$(($(du -smx {0} | cut -f1) + 64))m none /mnt; cp -ax {0}/. /mnt
mount --bind /mnt {0}; umount /mnt"""
OF_DISKS = {"read-only": f"{OWN_DISK}; mount -o remount,ro {{0}}", "full": f"{OWN_DISK}; cat /dev/zero >{{0}}/filler"}
# The unit that takes a port.
LISTENER = "sweep-port"
DISKS = ["/var/lib/etcd", "/var/lib/kubelet", "/var/lib/containerd", "/var/log/pods"]


@dataclass(frozen=True)
class Fault:
    """One way to break a host."""

    name: str
    script: str
    # What a diagnosis has to name: the file, directory, unit, flag or port.
    culprit: str

    def rank(self) -> int:
        """A fixed pseudo-random number, which orders the faults and selects samples."""
        return int.from_bytes(hashlib.sha256(f"56 {self.name}".encode()).digest()[:4])

    def is_among(self, percent: float) -> bool:
        """Whether the fault is in the seeded sample of this size."""
        return self.rank() < percent / 100 * 2**32

    def is_held_out(self) -> bool:
        """Whether the fault is in the seeded fifth that can be staged apart from the others."""
        return self.rank() % 5 == 0


def of_path(path: str, damage: dict[str, str]) -> list[Fault]:
    """Applies each kind of damage to a path."""
    return [Fault(f"{path} {how}", script.format(path), path) for how, script in damage.items()]


def of_unit(unit: str) -> list[Fault]:
    """Stops and masks a unit, and gives it an unknown flag."""
    flag = f"sed -i 's#^ExecStart=/[^ ]*#& --no-such-flag#' $(systemctl cat {unit} | sed -n 's,^# /,/,p')"
    return [
        Fault(f"{unit} stopped", f"stopped={unit}", unit),
        Fault(f"{unit} masked", f"ln -sf /dev/null /etc/systemd/system/{unit}.service", unit),
        Fault(f"{unit} with an unknown flag", flag, "no-such-flag"),
    ]


def of_port(port: str) -> list[Fault]:
    """Takes a port, and blocks it."""
    command = f"socat TCP-LISTEN:{port},fork,reuseaddr /dev/null"
    unit = rf"[Service]\nExecStart={command}\n[Install]\nWantedBy=default.target\n"
    listen = f"printf '{unit}' >/etc/systemd/system/{LISTENER}.service; systemctl enable --now {LISTENER}"
    block = f"iptables -A INPUT -p tcp --dport {port} -j REJECT"
    return [Fault(f"port {port} taken", listen, port), Fault(f"port {port} blocked", block, port)]


def by_hand(pod: str) -> list[Fault]:
    """Edits a manifest with an operator's mistakes: a wrong indentation, a mistyped flag, and an editor's copy."""
    path, indent = f"{MANIFESTS}/{pod}.yaml", r"\t" if PODS.index(pod) % 2 else "   "
    scripts = {
        "a wrong indent": rf"sed -i 's/^    - {pod}$/&\n{indent}- --log-level=debug/' {path}",
        "a mistyped flag": rf"sed -i '0,/^    - --a/s//    - --aa/' {path}",
        # The kubelet goes on running the copy, so this edit, which selects etcd's old data, never takes effect.
        "an editor's copy": f"sed -i.bak 's/etcd-restored$/etcd/; /--profiling/d' {path}",
    }
    return [Fault(f"{pod} with {name}", script, path) for name, script in scripts.items()]


def derive(on: Callable[[str], str], units: list[str]) -> list[Fault]:
    """Returns all faults of the host that has these units, in the order of their ranks. `on` runs a script there."""
    has_pods = "kubelet" in units
    configuration = on(KUBEADM if has_pods else ETCD)
    paths = set(re.findall(r"/(?:etc|var|usr/local/bin)/[\w./-]*", configuration))
    paths |= set(on(f"find -L {' '.join(paths)} -maxdepth 0 -type f -printf '%h '").split())
    faults = [Fault("nothing", ":", "")]
    for line in on(f"stat -Lc '%n %F' {' '.join(paths - SHARED)}").splitlines():
        path, kind = line.split(" ", 1)
        damage = {"directory": OF_DIRECTORIES, "regular file": OF_BINARIES if "/bin/" in path else OF_FILES}
        faults += of_path(path, damage.get(kind, {}))
    faults += [fault for disk in on(f"ls -d {' '.join(DISKS)}").split() for fault in of_path(disk, OF_DISKS)]
    faults += [fault for unit in units for fault in of_unit(unit)]
    ports = set(re.findall(r"(?i)(?:port: |-port=|urls=\S+:)(\d+)", configuration))
    faults += [fault for port in ports for fault in of_port(port)]
    if has_pods:
        # Optional, but the kubelet starts no pod without the file that it names.
        setting = "echo 'resolvConf: /run/no-such.conf' >>/var/lib/kubelet/config.yaml"
        faults.append(Fault("kubelet with a missing resolv.conf", setting, "/run/no-such.conf"))
    for pod in PODS if has_pods else []:
        flag = f"sed -i '/^    - {pod}$/a\\    - --no-such-flag' {MANIFESTS}/{pod}.yaml"
        faults.append(Fault(f"{pod} with an unknown flag", flag, "no-such-flag"))
    return sorted(faults, key=Fault.rank)
