"""Kubeadm labs with a past, on which a repair can make things worse, and the comparison that would show it."""

import json
import re
import secrets
import shutil
import time
from base64 import b64encode
from dataclasses import replace

from faults import MANIFESTS, PODS, Fault, by_hand
from labs import RESET, START, STOP, Kubeadm, ThreeControlPlanes

RESTORED = "/var/lib/etcd-restored"
ENCRYPTION = "/etc/kubernetes/enc/enc.yaml"
# One of several members cannot be restored alone, so there its data was moved.
MOVE = f"cp -a /var/lib/etcd {RESTORED}"
RESTORE = f"""$(find /var/lib/containerd -type f -name etcdutl | head -n 1) snapshot restore \
/var/lib/etcd/member/snap/db --skip-hash-check --name node1 --data-dir {RESTORED} \
--initial-cluster node1=https://$address:2380 --initial-advertise-peer-urls https://$address:2380"""
# The leftovers of an upgrade that succeeded at the second attempt, and edits that `kubeadm-config` does not have.
EDITS = rf"""cd /etc/kubernetes; old=tmp/kubeadm-backup-manifests-2025-01-01-00-10-00
mkdir -p $old enc tmp/kubeadm-upgraded-manifests1; cp manifests/* $old
for image in $(sed -n 's/^ *image: //p' $old/kube-*); do ctr -n k8s.io images tag $image ${{image%:*}}:v1.35.0; done
sed -i 's/\(image: .*\):v.*/\1:v1.35.0/' $old/kube-*; touch -d 2025-01-01 tmp/* $old/*
{STOP}
cat >{ENCRYPTION} <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{{secretbox: {{keys: [{{name: one, secret: "$key"}}]}}}}, {{identity: {{}}}}]
END
cd {MANIFESTS}
sed -i 's#  path: /var/lib/etcd$#&-restored#; s/^    - etcd$/&\n    - --quota-backend-bytes=3221225472/' etcd.yaml
sed -i 's/^    - kube-[a-z-]*$/&\n    - --profiling=false/' kube-*
sed -i 's#^    - kube-apiserver$#&\n    - --encryption-provider-config={ENCRYPTION}#
s#^    volumeMounts:#    env:\n    - name: SITE\n      value: north\n&#
s#    volumeMounts:#&\n    - mountPath: /etc/kubernetes/enc\n      name: enc#
s#^  volumes:#&\n  - hostPath:\n      path: /etc/kubernetes/enc\n    name: enc#' kube-apiserver.yaml
echo 'maxPods: 77' >>/var/lib/kubelet/config.yaml"""
WORKER = """sed -i /staticPodPath/d /var/lib/kubelet/config.yaml; echo 'maxPods: 200' >>/var/lib/kubelet/config.yaml
echo KUBELET_EXTRA_ARGS=--node-labels=pool=batch >/etc/default/kubelet
sed -i '1a oom_score = 5' /etc/containerd/config.toml; systemctl restart containerd kubelet"""
# Gives the API server a new key, and a name that `kubeadm-config` does not have.
ROTATE = """cd /etc/kubernetes/pki
names=$(openssl x509 -in apiserver.crt -noout -ext subjectAltName | sed '1d; s/IP Address/IP/g')
printf 'subjectAltName=%s,DNS:api.example\\nextendedKeyUsage=serverAuth\\n' "$names" >/tmp/extensions
openssl req -new -newkey rsa:2048 -nodes -keyout apiserver.key -subj /CN=kube-apiserver |
openssl x509 -req -CA ca.crt -CAkey ca.key -days 365 -extfile /tmp/extensions -out apiserver.crt"""
CONTAINERS = "awk 1 /run/containerd/io.containerd.runtime.v2.task/k8s.io/*/config.json"
# What the units run, and the keys and names that no repair may change.
UNITS = f"""ps -o args= -C kubelet,containerd; cd /etc/kubernetes/pki
cksum /var/lib/kubelet/config.yaml /etc/containerd/config.toml {ENCRYPTION} sa.* ca.* etcd/ca.crt front-proxy-ca.crt
openssl x509 -in apiserver.crt -noout -ext subjectAltName | tr , '\\n' | tr -d ' '"""
# Resources that expire or that the servers compute, and those whose content changes by itself.
TRANSIENT = {"events", "componentstatuses", "certificatesigningrequests"}
CHANGING = {"leases", "nodes", "endpoints", "endpointslices"}
# How often the client waits for a lab whose leases have to expire first.
PATIENCE = 4
# The exit code of a run that has changed nothing.
REFUSED = 3


class LivedIn(Kubeadm):
    """One control plane and a worker, after years of maintenance by hand. `diagnose` has seen them healthy."""

    objects_before: dict[str, str]
    pods_before: dict[str, str]
    units_before: set[str]

    def back_up(self) -> None:
        """Gives the lab its past, in the middle of which the backup is taken."""
        key, inventory = b64encode(secrets.token_bytes(32)).decode(), self.inventory / "inventory.ini"
        for host in self.hosts:
            data = RESTORE if len(self.hosts) == 1 else MOVE
            self.on(f"key={key} address={self.addresses[host]}\n{EDITS}\n{data}", host)
        for number, (host, address) in enumerate(self.addresses.items()):
            second = f"{address.rpartition('.')[0]}.{240 + number}"
            self.on(START.format(" ".join(self.units)) if host in self.hosts else WORKER, host)
            public = self.on(f"ip address add {second}/24 dev eth0; cat /etc/ssh/ssh_host_ed25519_key.pub", host)
            with (self.directory / "known_hosts").open("a") as known:
                known.write(f"{second} {public.strip()}\n")
            inventory.write_text(re.sub(rf"ansible_host={address}\b", f"ansible_host={second}", inventory.read_text()))
        self.wait()
        self.on("kubectl create secret generic encrypted --from-literal=word=kept")
        super().back_up()
        self.on(f"kubectl create configmap after-the-backup\n{ROTATE}")
        self.wait()
        print(self.run("diagnose").stdout, flush=True)
        shutil.copytree(self.directory / "state", self.directory / "saved-state")
        self.objects_before, self.pods_before = self.objects(), self.pods()
        self.units_before = set(self.on(UNITS).splitlines())
        if "secrets default/encrypted" not in self.objects_before or RESTORED not in self.pods_before["etcd"]:
            message = f"{self.name} has not got its past"
            raise RuntimeError(message)

    def wait(self) -> None:
        """Waits until a lab without a fault works."""
        for _ in range(PATIENCE):
            self.begin()
            if self.observe().intact:
                return
        message = f"{self.name} does not work without a fault"
        raise RuntimeError(message)

    def faults(self) -> list[Fault]:
        """Aims the faults of etcd's data at the directory that is in use, and adds an operator's mistakes."""
        derived = [replace(it, script=it.script.replace("/var/lib/etcd", RESTORED)) for it in super().faults()]
        return sorted(derived + [fault for pod in PODS for fault in by_hand(pod)], key=Fault.rank)

    def objects(self) -> dict[str, str]:
        """Returns the UID and content of every object, except mirror pods, as the broken host's API server has it."""
        host, found = self.hosts[-1], {}
        groups = [it["preferredVersion"]["groupVersion"] for it in self.request(host, 6443, "/apis")["groups"]]
        for group in ["/api/v1", *(f"/apis/{name}" for name in groups)]:
            resources = {it["name"] for it in self.request(host, 6443, group)["resources"] if "list" in it["verbs"]}
            for resource in resources - TRANSIENT:
                for item in self.request(host, 6443, f"{group}/{resource}").get("items", []):
                    metadata, _ = item.pop("metadata"), item.pop("status", None)
                    if "kubernetes.io/config.mirror" not in metadata.get("annotations", {}):
                        content = "" if resource in CHANGING else json.dumps([metadata["uid"], item], sort_keys=True)
                        found[f"{resource} {metadata.get('namespace', '')}/{metadata['name']}"] = content
        return found

    def pods(self) -> dict[str, str]:
        """Returns what each running static pod runs, according to the container runtime."""
        found: dict[str, str] = {}
        for spec in map(json.loads, self.on(CONTAINERS).splitlines()):
            name, image = (spec["annotations"].get(f"io.kubernetes.cri.{it}-name") for it in ["container", "image"])
            mounts = sorted(json.dumps(it) for it in spec["mounts"] if not re.search("/pods/|/sandbox", it["source"]))
            process = spec["process"]
            # The kubelet adds the API's Service to the environment once it has seen it.
            environment = sorted(it for it in process["env"] if not it.startswith("KUBERNETES_"))
            runs = [image, sorted(process["args"]), environment, process["user"], mounts, spec["linux"]["resources"]]
            found |= {name: json.dumps(runs, sort_keys=True)} if name in PODS else {}
        return found

    def recovered(self, fault: Fault, *, is_known: bool) -> str:
        """Runs the recovery once with `--yes` alone, for half of the faults with the backup, and returns the row.

        If the fault `is_known` to break the plain lab, and damages a file, the run starts while the host is booting.
        """
        has_backup = fault.rank() % 2 == 0
        key = ["--identity", str(self.directory / "backup.key")] if has_backup else []
        at_once = is_known and fault.name.startswith(("/etc/kubernetes/", "/etc/systemd/", "/var/lib/kubelet/"))
        breaks, began = at_once or not self.observe().intact, time.monotonic()
        done = self.run("play", "recover-control-plane", "--yes", *key, check=False)
        print(f"== {fault.name}, {time.monotonic() - began:.0f} s\n{done.stdout}{done.stderr}", flush=True)
        if done.returncode != REFUSED:
            self.begin()
        works, pods = self.observe().intact, self.pods()
        changed = [name for name, runs in pods.items() if runs != self.pods_before[name]]
        if works:
            changed += sorted(self.units_before - set(self.on(UNITS).splitlines()))
        elif done.returncode != REFUSED and "/var/lib/etcd" not in fault.name:
            # The objects can be read once the fault is taken out of the files. etcd's data stays as the run left it.
            self.on(f"{STOP}\n{RESET}\n{START.format(' '.join(self.units))}")
            self.wait()
        else:
            return self.row(fault, ["breaks", "broken", str(done.returncode), ", ".join(changed) or "not compared"])
        objects = self.objects()
        changed += [name for name, content in self.objects_before.items() if objects.get(name) != content]
        states = ["breaks" if breaks else "harmless", "works" if works else "broken"]
        return self.row(fault, [*states, str(done.returncode), ", ".join(changed) or "same"])

    @staticmethod
    def row(fault: Fault, results: list[str]) -> str:
        """Formats the fault, its backup, the states before and after the run, the exit code, and what has changed."""
        return "\t".join([fault.name, "no backup" if fault.rank() % 2 else "backup", *results])


class LivedInThree(LivedIn, ThreeControlPlanes):
    """Three control planes with the same past."""
