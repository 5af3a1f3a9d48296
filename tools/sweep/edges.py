"""Breaks each connection of a kubeadm control plane at each stage, while every part stays intact."""

import shlex

from faults import MANIFESTS, Fault
from labs import Kubeadm, Outcome

CLIENTS = ["kubelet", "controller-manager", "scheduler", "admin"]
NEW_KEY = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
# One certificate that nobody trusts, and one of a user without permissions.
CREDENTIALS = f"""cd /etc/kubernetes/pki; {NEW_KEY} -subj /CN=kubernetes -keyout other.key -out other.crt
{NEW_KEY} -subj /CN=nobody -CA ca.crt -CAkey ca.key -keyout nobody.key -out nobody.crt"""
# Turns etcd's authentication on as soon as it runs, without a user for the API server.
ONLY_ROOT = """auth() { curl -fs --retry 30 --retry-delay 1 --retry-all-errors --http1.1 --cacert etcd/ca.crt \
--cert etcd/peer.crt --key etcd/peer.key https://127.0.0.1:2379/v3/auth/$1 -d $2; }
auth user/add '{"name":"root","password":"lab"}'; auth user/grant '{"user":"root","role":"root"}'; auth enable {}"""
PROXY = "http://127.0.0.1:9"
# What a diagnosis says for each stage.
STAGES = {
    "name": "name does not resolve",
    "proxy": "proxy",
    "port": "port is closed",
    "CA": "from another CA",
    "certificate": "certificate is refused",
    "permission": "permission",
}


def embed(key: str, file: str) -> str:
    """Returns the command of sed that embeds a file in a kubeconfig."""
    return f"s#{key}.*#{key}-data: $(base64 -w0 {file})#;"


def proxied(pod: str) -> str:
    """Returns the script that gives a static pod a proxy that is down."""
    return f"sed -i '/^    image: /a\\    env: [{{name: HTTPS_PROXY, value: \"{PROXY}\"}}]' {MANIFESTS}/{pod}.yaml"


def to_api(client: str) -> dict[str, str]:
    """Returns the scripts that break a client's connection to the API, by stage."""
    edits = {"name": "s#https://[^:]*#https://api.invalid#", "port": "s/:6443/:9/"}
    edits["CA"] = embed("certificate-authority", "other.crt")
    for stage, name in [("certificate", "other"), ("permission", "nobody")]:
        edits[stage] = embed("client-certificate", f"{name}.crt") + embed("client-key", f"{name}.key")
    # The kubelet prefers the certificate that it has rotated.
    rotated = "; cat {0}.crt {0}.key >/var/lib/kubelet/pki/kubelet-client-current.pem"
    scripts = {stage: f'sed -i "{edit}" ../{client}.conf' for stage, edit in edits.items()}
    if client == "kubelet":
        scripts["certificate"] += rotated.format("other")
        scripts["permission"] += rotated.format("nobody")
        scripts["proxy"] = f"echo HTTPS_PROXY={PROXY} >>/var/lib/kubelet/kubeadm-flags.env"
    elif client != "admin":
        scripts["proxy"] = proxied(f"kube-{client}")
    return scripts


def to_etcd() -> dict[str, str]:
    """Returns the scripts that break the API server's connection to etcd, by stage."""
    edits = {
        "name": "/etcd-servers/s#//[^:]*#//etcd.invalid#",
        # Loopback never goes through a proxy.
        "proxy": "/etcd-servers/s#//[^:]*#//'$(hostname -i)'#",
        "port": "/etcd-servers/s/:2379/:9/",
        "CA": "s#etcd/ca.crt#other.crt#",
        "certificate": "s/apiserver-etcd-client/other/",
    }
    scripts = {stage: f"sed -i '{edit}' {MANIFESTS}/kube-apiserver.yaml" for stage, edit in edits.items()}
    scripts["proxy"] += f"; {proxied('kube-apiserver')}"
    return scripts | {"permission": f"systemd-run --same-dir sh -c {shlex.quote(ONLY_ROOT)}"}


class Edges(Kubeadm):
    """One control plane and one worker."""

    def save(self) -> None:
        """Keeps lookups of the wrong names on the host."""
        self.on("echo 'nameserver 127.0.0.1' >/etc/resolv.conf")
        super().save()

    def faults(self) -> list[Fault]:
        """Returns a fault for each client and stage."""
        clients = {client: to_api(client) for client in CLIENTS} | {"apiserver": to_etcd()}
        faults = [
            Fault(f"{client} with a wrong {stage}", f"{CREDENTIALS}\n{script}", STAGES[stage])
            for client, scripts in clients.items()
            for stage, script in scripts.items()
        ]
        return sorted(faults, key=Fault.rank)

    def observe(self) -> Outcome:
        """Also tries `admin.conf`. Each fault breaks its own client, even where the cluster works without that."""
        admin = "kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout 9s get configmap old"
        return Outcome(works=super().observe().works and bool(self.on(admin)), intact=False)
