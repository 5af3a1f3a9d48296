"""A cluster on this machine to measure on, and the ways into it."""

import contextlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

DEADLINE = 3600
# The round-trip time of the slow network, in milliseconds.
LATENCY = 30
DELAY = Path(__file__).resolve().parent / "delay.py"
FILL = Path(__file__).resolve().parent / "fill-etcd.sh"
# Lets etcdctl talk to the host's member. With kubeadm's etcd, the binaries are those of its pod.
ETCD = (
    "set -eu; set -a; if [ -f /etc/etcd.env ]; then . /etc/etcd.env; else pki=/etc/kubernetes/pki/etcd; "
    "PATH=$PATH:/proc/$(pgrep -x etcd)/root/usr/local/bin ETCD_NAME=$(hostname) ETCD_DATA_DIR=/var/lib/etcd "
    "ETCD_INITIAL_ADVERTISE_PEER_URLS=https://$(hostname -I | cut -d' ' -f1):2380 ETCDCTL_CACERT=$pki/ca.crt "
    "ETCDCTL_CERT=$pki/healthcheck-client.crt ETCDCTL_KEY=$pki/healthcheck-client.key; fi; set +a; "
)


class Lab:
    """Of the tool's last call, `memory` is the most that it took, in MiB, and `processor` its own seconds."""

    def __init__(self, rrecover, work):
        self.rrecover, self.work, self.memory, self.processor = Path(rrecover).resolve(), work, 0, 0
        self.name = f"bench-{os.getpid()}"
        self.inventory, self.password = work / "lab/inventory", work / "lab/become-password"
        self.latency = ""
        self.connect_anew()

    def call(self, *arguments):
        """What the tool prints; it has to succeed."""
        command = ["timeout", str(DEADLINE), *map(str, [self.rrecover, *arguments])]
        environment = {**os.environ, "XDG_STATE_HOME": str(self.work / "state"), "RRECOVER_INVENTORY": str(self.inventory)}
        if self.password.exists():
            environment["ANSIBLE_BECOME_PASSWORD_FILE"] = str(self.password)
        if self.latency and arguments[0] in ("play", "exec"):
            command.insert(4, f"--extra-vars=ansible_ssh_extra_args='-F {self.work}/latency'")
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment)
        said = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
        self.memory, self.processor = usage.ru_maxrss / 1024, usage.ru_utime + usage.ru_stime
        if status:
            sys.exit(f"{shlex.join(command)} has failed:\n{said}")
        return said

    def on(self, host, script, source=os.devnull, target=None):
        """Runs a script as root on a host, and gives what it prints; files are read and written here."""
        # The cipher that rrecover prefers: OpenSSH's own choice is slower.
        config = self.work / f"ssh_config.{host}"
        config.write_text("Ciphers aes128-gcm@openssh.com\n" + self.latency + (self.work / "lab/ssh_config").read_text())
        ssh = ["ssh", "-F", config, "-o", "ControlMaster=auto", "-o", "ControlPersist=20"]
        ssh += ["-o", f"ControlPath={self.sockets}/%n", host, f"sudo -kS -p '' sh -c {shlex.quote(script)}"]
        said = self.work / f"said.{host}"
        cat = ["cat", self.password if self.password.exists() else os.devnull, source]
        with subprocess.Popen(cat, stdout=subprocess.PIPE) as stdin, open(target or said, "wb") as stdout:
            subprocess.run(ssh, stdin=stdin.stdout, stdout=stdout, check=True, timeout=DEADLINE)
        return None if target else said.read_text()

    def address(self, host):
        """A host's address."""
        return re.search(rf"^Host {host}\b.*\s+HostName (\S+)", (self.work / "lab/ssh_config").read_text(), re.MULTILINE)[1]

    def add_latency(self, milliseconds, megabits="inf"):
        """Adds this round-trip time to all SSH connections, and limits the bandwidth of each to the bastion."""
        (bastion,) = re.findall(r"Host bastion\s+HostName (\S+)", (self.work / "lab/ssh_config").read_text())
        # The lab rewrites its own files when a host is replaced.
        self.latency = f"Host bastion {bastion}\n    ProxyCommand {DELAY} %h %p {milliseconds} {megabits}\n"
        (self.work / "latency").write_text(self.latency)

    def connect_anew(self):
        """No connection is left from the run before."""
        self.sockets = tempfile.mkdtemp(prefix="s", dir=self.work)

    def fill(self, mebibytes):
        """Writes to etcd until its database is that large."""
        self.on("node1", f"mebibytes={mebibytes}\n{FILL.read_text()}")

    def keys(self, host):
        """How many keys a host's member has."""
        return self.on(host, f"{ETCD} etcdctl get --prefix /registry --limit 1 --keys-only -w fields | grep Count")

    def tidy(self):
        """Removes what runs have kept, and waits for the disk: the next one is not to pay for it."""
        self.on("node1", "rm -rf /var/lib/etcd.rrecover-* /var/lib/rrecover/*/*.db /root/by-hand.db")
        shutil.rmtree(self.work / "state", ignore_errors=True)
        (self.work / "by-hand.db").unlink(missing_ok=True)
        os.sync()
        self.connect_anew()


@contextlib.contextmanager
def up(rrecover, *options):
    """A lab with these options of `rrecover lab up`."""
    with tempfile.TemporaryDirectory(prefix="bench.", dir="/var/tmp") as work:
        lab = Lab(rrecover, Path(work))
        try:
            lab.call("lab", "up", "--name", lab.name, "--dir", lab.work / "lab", *options)
            yield lab
        finally:
            lab.call("lab", "down", "--name", lab.name)


def timed(do, *arguments):
    """Seconds."""
    start = time.monotonic()
    do(*arguments)
    return time.monotonic() - start


def busy():
    """The seconds that all processors of this machine have worked so far."""
    user, nice, system, _, _, *interrupts = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + sum(interrupts)) / os.sysconf("SC_CLK_TCK")
