#!/usr/bin/env python3
"""Times the engine beside its peers and beside plain SSH, and writes docs/evidence/performance.md.

    benches/speed.py RRECOVER FLOOR            all peers, in turns
    benches/speed.py --short RRECOVER FLOOR    only plain SSH, once; writes nothing

The hosts are addresses of this machine, each behind an sshd of ours. After each run it is checked that every host has
what was asked for. FLOOR is benches/floor.rs.
"""

import argparse
import contextlib
import hashlib
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

import page

HERE = Path(__file__).resolve().parent
TOOLS = HERE.parent / "tests/tools"
ANSIBLE, MITOGEN, PYINFRA = "2.19.14", "0.3.54", "3.10.0"
PORT = 2200
# sshd listens on 16 addresses at the most.
MOST_ADDRESSES = 16
ROUNDS = 9
# Peers that take minutes are told apart by one.
FEW_ROUNDS = 1
DEADLINE = 900
# This variant is printed, and has no column.
IN_MEMORY = "the same, journal in memory"


@dataclass
class Job:
    """What every tool is given to do."""

    name: str
    hosts: int
    # For the floor: what it is called with.
    floor: list[str]
    # Tasks of a playbook, and operations of pyinfra.
    tasks: str
    operations: str
    # The SHA-256 of what each host has to have afterwards.
    wanted: bytes


def jobs(work):
    """The jobs, with the files that they need."""
    lines = "".join(f"line {number} of a file as services have them\n" for number in range(100))
    (work / "page.j2").write_text("# {{ title }}\n" + lines)
    (work / "page").write_text("# A title\n" + lines)
    with (work / "big").open("wb") as big:
        for _ in range(64):
            big.write(os.urandom(1 << 20))
    for hosts, tasks in [(10, 20), (50, 20), (3, 60)]:
        lines = [f"echo {task} >>{{{{ results }}}}/{{{{ inventory_hostname }}}}" for task in range(1, tasks + 1)]
        yield Job(
            f"{tasks} commands, {hosts} hosts",
            hosts,
            ["run", str(tasks)],
            "".join(f"    - shell: {line}\n" for line in lines),
            f"for task in range(1, {tasks + 1}):\n"
            '    server.shell(commands=[f"echo {task} >>{results}/{host.name}"])\n',
            hashlib.sha256("".join(f"{task}\n" for task in range(1, tasks + 1)).encode()).digest(),
        )
    for name, hosts, source, module, operation in [
        ("a template, 50 hosts", 50, "page", "template: src=page.j2", 'template(src="page.j2", title="A title"'),
        ("64 MiB, 3 hosts", 3, "big", "copy: src=big", 'put(src="big"'),
    ]:
        yield Job(
            name,
            hosts,
            ["write", str(work / source)],
            f'    - {module} dest="{{{{ results }}}}/{{{{ inventory_hostname }}}}"\n',
            f'files.{operation}, dest=f"{{results}}/{{host.name}}")\n',
            digest(work / source),
        )


def digest(path):
    """The SHA-256 of a file, read in pieces."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").digest()


def addresses(count):
    """Of this machine alone."""
    return [f"127.0.1.{number}" for number in range(1, count + 1)]


@contextlib.contextmanager
def servers(work, count):
    """An sshd behind each address."""
    for key in ["host_key", "key"]:
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", work / key], check=True)
    public = " ".join((work / "host_key.pub").read_text().split()[:2])
    known = [f"[{address}]:{PORT} {public}\n" for address in addresses(count)]
    (work / "known_hosts").write_text("".join(known))
    # What the user's shell reads at its start costs more than a task.
    (work / "home").mkdir()
    Path("/run/sshd").mkdir(exist_ok=True)
    started = []
    try:
        for first in range(0, count, MOST_ADDRESSES):
            config = work / f"sshd_config.{first}"
            listen = [f"ListenAddress {address}\n" for address in addresses(count)[first : first + MOST_ADDRESSES]]
            config.write_text(
                f"Port {PORT}\n{''.join(listen)}HostKey {work}/host_key\nAuthorizedKeysFile {work}/key.pub\n"
                f"StrictModes no\nPermitRootLogin prohibit-password\nPasswordAuthentication no\nUsePAM no\n"
                f"MaxStartups 500:30:1000\nPidFile none\nSetEnv HOME={work}/home\nSubsystem sftp internal-sftp\n"
            )
            started.append(subprocess.Popen([shutil.which("sshd") or "/usr/sbin/sshd", "-D", "-e", "-f", config], stderr=subprocess.DEVNULL))
        answer(count)
        yield
    finally:
        for server in started:
            server.terminate()
            server.wait()


def answer(count):
    """Comes back when every address takes connections."""
    end = time.monotonic() + 10
    for address in addresses(count):
        while subprocess.run(["bash", "-c", f": </dev/tcp/{address}/{PORT}"], stderr=subprocess.DEVNULL).returncode:
            if time.monotonic() > end:
                sys.exit(f"no sshd answers on {address}, port {PORT}: is the port taken?")
            time.sleep(0.05)


def venv(name, version, *packages):
    """The directory with the programs of these packages."""
    command = ["sh", TOOLS / "venv.sh", name, version, *packages]
    return Path(subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip())


def tools(arguments, work):
    """How each tool is called for a job: its name, its command line, its environment, and how often it runs."""
    results = work / "results"

    def playbook(job):
        (work / "inventory").write_text(
            "".join(f"{address}\n" for address in addresses(job.hosts))
            + f"[all:vars]\nansible_user=root\nansible_port={PORT}\nansible_ssh_private_key_file={work}/key\n"
            f"ansible_ssh_common_args='-o UserKnownHostsFile={work}/known_hosts'\n"
            f"ansible_python_interpreter={sys.executable}\nresults={results}\ntitle=A title\n"
        )
        (work / "play.yml").write_text(f"- hosts: all\n  gather_facts: false\n  tasks:\n{job.tasks}")

    def floor(job, how=""):
        what, argument = job.floor
        return [arguments.floor, str(PORT), work / "key", what + how, argument, results, *addresses(job.hosts)]

    def rrecover(job):
        playbook(job)
        return [arguments.rrecover, "play", "-i", "inventory", "play.yml", "--forks", "50"]

    yield "plain SSH", floor, {}, ROUNDS
    yield "safe SSH", lambda job: floor(job, "-safely"), {}, ROUNDS
    yield "rrecover", rrecover, {"XDG_STATE_HOME": str(work / "state")}, ROUNDS
    if arguments.short:
        return
    # What waiting for the disk costs.
    yield IN_MEMORY, rrecover, {"XDG_STATE_HOME": str(memory(work))}, ROUNDS
    pyinfra = venv("pyinfra", PYINFRA, f"pyinfra=={PYINFRA}")

    def deploy(job):
        settings = {"ssh_user": "root", "ssh_port": PORT, "ssh_key": f"{work}/key", "ssh_known_hosts_file": f"{work}/known_hosts"}
        (work / "inventory.py").write_text(f"hosts = ({addresses(job.hosts)}, {settings})\n")
        (work / "deploy.py").write_text(
            f"from pyinfra import host\nfrom pyinfra.operations import files, server\nresults = '{results}'\n{job.operations}"
        )
        return [pyinfra / "pyinfra", "-y", "inventory.py", "deploy.py"]

    yield f"pyinfra {PYINFRA}", deploy, {}, ROUNDS
    ansible = venv("ansible-mitogen", f"{ANSIBLE}-{MITOGEN}", f"ansible-core=={ANSIBLE}", f"mitogen=={MITOGEN}")
    find = "import ansible_mitogen, os; print(os.path.dirname(ansible_mitogen.__file__))"
    mitogen = subprocess.run([ansible / "python", "-c", find], check=True, capture_output=True, text=True).stdout.strip()

    def play(job):
        playbook(job)
        # No connection is left from the run before.
        sockets = tempfile.mkdtemp(prefix="s", dir=work)
        # Fifty interpreters that start on few cores take longer than Ansible's ten seconds.
        (work / "ansible.cfg").write_text(
            f"[defaults]\nforks = 50\ntimeout = 120\n[ssh_connection]\npipelining = true\ncontrol_path_dir = {sockets}\n"
            "ssh_args = -o ControlMaster=auto -o ControlPersist=30s\n"
        )
        return [ansible / "ansible-playbook", "-i", "inventory", "play.yml"]

    with_mitogen = {"ANSIBLE_STRATEGY": "mitogen_linear", "ANSIBLE_STRATEGY_PLUGINS": f"{mitogen}/plugins/strategy"}
    yield f"ansible-core {ANSIBLE}, mitogen {MITOGEN}", play, with_mitogen, FEW_ROUNDS
    yield f"ansible-core {ANSIBLE}, pipelining", play, {}, FEW_ROUNDS


def memory(work):
    """A directory that no disk has."""
    return Path("/dev/shm") / work.name


def memory_of(job, tool, work):
    """The most MiB that a tool has of its own, and of mapped files. In a run of its own: looking takes time."""
    _, command, environment, _ = tool
    most = {"RssAnon": 0, "RssFile": 0}
    with start(["timeout", DEADLINE, "sh", "-c", 'echo $$ >pid; exec "$@"', "sh", *command(job)], environment, work) as process:
        while process.poll() is None:
            # It has not begun yet, or has just ended.
            with contextlib.suppress(OSError, ValueError):
                status = Path(f"/proc/{int((work / 'pid').read_text())}/status").read_text()
                for kind, kibibytes in re.findall(r"(RssAnon|RssFile):\s*(\d+)", status):
                    most[kind] = max(most[kind], int(kibibytes) / 1024)
            time.sleep(0.005)
    (work / "pid").unlink()
    return most.values()


def start(command, environment, work):
    """A tool, on hosts that have nothing yet."""
    shutil.rmtree(work / "results", ignore_errors=True)
    (work / "results").mkdir()
    with (work / "said").open("wb") as said:
        return subprocess.Popen(map(str, command), cwd=work, stdout=said, stderr=said, env={**os.environ, **environment})


def measure(job, tool, work):
    """Seconds and processor seconds of one run, which has to have done its work."""
    name, command, environment, _ = tool
    process = start(["timeout", DEADLINE, *command(job)], environment, work)
    begun = time.monotonic()
    _, status, usage = os.wait4(process.pid, 0)
    took = time.monotonic() - begun
    found = {path.name: digest(path) for path in (work / "results").iterdir()}
    if status or found != dict.fromkeys(addresses(job.hosts), job.wanted):
        done = f"{len(found)} of {job.hosts} hosts have a result"
        sys.exit(f"{name} has not done its work ({job.name}, {done}):\n{(work / 'said').read_text(errors='replace')[-3000:]}")
    return took, usage.ru_utime + usage.ru_stime


def compare(job, known, work):
    """Runs every tool in turns. Prints their times and what rrecover itself takes, and returns the job's row."""
    times, processor = {name: [] for name, *_ in known}, {name: [] for name, *_ in known}
    for turn in range(max(rounds for *_, rounds in known)):
        for tool in known:
            name, *_, rounds = tool
            if turn < rounds:
                took, worked = measure(job, tool, work)
                times[name].append(took)
                processor[name].append(worked)

    def ratio(one, other):
        return statistics.median(ours / theirs for ours, theirs in zip(times[one], times[other]))

    floor, safe, ours, *_ = times
    cells = [f"{statistics.median(times[name]):.2f} ({ratio(name, floor):.2f})" for name in times]
    print(f"{job.name}: " + "; ".join(map(" ".join, zip(times, cells))), flush=True)
    cpu = "{:.2f} CPU seconds (plain SSH {:.2f})".format(*(statistics.median(processor[name]) for name in [ours, floor]))
    mebibytes = "{:.0f} MiB and {:.0f} of mapped code".format(*memory_of(job, known[2], work))
    print(f"  rrecover: {ratio(ours, safe):.2f} times safe SSH; {cpu}; {mebibytes}", flush=True)
    return [job.name, *(f"{statistics.median(times[name]):.2f}" for name in times if name != IN_MEMORY)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--short", action="store_true", help="only plain SSH, once; write nothing")
    parser.add_argument("rrecover", type=Path)
    parser.add_argument("floor", type=Path)
    arguments = parser.parse_args()
    arguments.rrecover, arguments.floor = arguments.rrecover.resolve(), arguments.floor.resolve()
    with tempfile.TemporaryDirectory(prefix="rrecover-bench.") as directory:
        work = Path(directory)
        rows = list(jobs(work))
        with servers(work, max(job.hosts for job in rows)):
            known = [(*tool, 1 if arguments.short else rounds) for *tool, rounds in tools(arguments, work)]
            times = [compare(job, known, work) for job in rows]
        shutil.rmtree(memory(work), ignore_errors=True)
    if arguments.short:
        return
    for row in times:
        page.write(*row)


main()
