"""A lab in which one flag or setting of a static pod or the kubelet is wrong or removed. A new pod has to run."""

import json
import re
import shlex
from collections.abc import Iterator

from faults import MANIFESTS, PODS, Fault
from labs import Kubeadm

FILES = [*(f"{MANIFESTS}/{pod}.yaml" for pod in PODS), "/var/lib/kubelet/config.yaml"]
# A line with a flag, or with a field that has a scalar value.
SETTING = re.compile(r" *(?:- )?(?P<name>--[\w-]+(?==)|\w+(?=: ))(?:=|: )(?P<value>[^{\[].*)")
# For the first pattern that matches a value, substitutions of sed that make it wrong. None names an address of the lab.
WRONG = {
    "true": ["s/true$/false/"],
    "false": ["s/false$/true/"],
    "1": ["s/1$/1000/"],
    r"\d+m": ["s/m$//"],
    r"\d+": ["s/[0-9]+$/1/", "s/$/0/"],
    r"(\d+[hms])+": ["s/[0-9hms]+$/1ms/", "s/[0-9hms]+$/900h/"],
    r"(\d+\.){3}\d+": [r"s/([0-9]+\.){3}[0-9]+$/127.0.0.2/", "s/[0-9]+$/99/"],
    r".*:\d+": ["s/[0-9]+$/1&/", "s/[0-9]$/7/"],
    r".*,.*": ["s/,[^,]*$//", "s/=[^,]*,/=/"],
    r".*\.crt": [r"s#/etc/.*#/etc/kubernetes/pki/front-proxy-client.crt#", "s/.$//"],
    r".*\.key": [r"s#/etc/.*#/etc/kubernetes/pki/front-proxy-client.key#", "s/.$//"],
    r".*\.conf": [r"s#/etc/.*#/etc/kubernetes/kubelet.conf#", "s/.$//"],
    ".*": ["s/[[:alnum:]]([^[:alnum:]]*)$/\\1/"],
}


def edits(path: str, text: str) -> Iterator[Fault]:
    """Removes each setting of a file, and gives it a seeded wrong value."""
    for number, line in enumerate(text.splitlines(), 1):
        if not (found := SETTING.fullmatch(line)):
            continue
        name = f"{path}:{number} {found['name']}"
        choices = next(it for pattern, it in WRONG.items() if re.fullmatch(pattern, found["value"]))
        wrong = choices[Fault(name, "", "").rank() % len(choices)]
        for how, command in {"removed": "d", f"changed by {wrong}": wrong}.items():
            yield Fault(f"{name} {how}", f"sed -Ei {shlex.quote(f'{number}{command}')} {path}", found["name"])


class Settings(Kubeadm):
    """One node, so that its kubelet has to start the pod."""

    options = "--flavour kubeadm --control-plane 1 --workers 0"
    # Longer than a pod may wait for its kubelet without being noticed.
    client_deadline = 70

    def faults(self) -> list[Fault]:
        """Returns the edits in a seeded order."""
        return sorted((edit for path in FILES for edit in edits(path, self.on(f"cat {path}"))), key=Fault.rank)

    def judged(self, fault: Fault) -> str:
        """Returns the row of a staged edit: what a client finds, the verdict, and the words that name the edit."""
        outcome = self.observe()
        event = json.loads(self.run("diagnose", "--output", "json").stdout.splitlines()[-1])
        said = [text for it in event["causes"] for text in (it["summary"], *it["evidence"], *it["changes"])]
        print(fault.name, outcome, event["kubernetes"]["sentence"], said, event["kubernetes"]["next"], flush=True)
        # A pod that has started during the diagnosis was only slow.
        works = outcome.works or self.observe().works
        name = rf"(?<![\w/]){re.escape(fault.culprit.lstrip('-'))}(?![\w-])"
        naming = (found[0] for it in reversed(said) if (found := re.search(rf".{{0,50}}{name}.{{0,80}}", it)))
        running = len(self.on(f"ps -o pid= -C kubelet,{','.join(PODS)}").split())
        columns = [
            "held out" if fault.is_held_out() else "open",
            "survived" if running > len(PODS) else "fatal",
            "a pod runs" if works else "no pod runs",
            f"{event['kubernetes']['verdict']}, {event['kubernetes']['severity']}",
            next(naming, "not named"),
        ]
        return "\t".join([fault.name, *columns])

    def serves(self, host: str) -> bool:
        """Whether the old object is there, and the pod of a Deployment that is created after the start runs."""
        labels = {"new": "pod"}
        container = {"name": "new", "image": "docker.io/library/busybox:1.35.0"}
        pod = {"hostNetwork": True, "tolerations": [{"operator": "Exists"}], "containers": [container]}
        spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
        # Each fault starts from the saved data, and only the first of these requests succeeds.
        deployment = json.dumps({"metadata": {"name": "new"}, "spec": spec})
        self.request(host, 6443, "/apis/apps/v1/namespaces/default/deployments", deployment)
        running = self.request(host, 6443, "/api/v1/namespaces/default/pods?fieldSelector=status.phase=Running")
        return bool(running.get("items") and self.request(host, 6443, "/api/v1/namespaces/default/configmaps/old"))
