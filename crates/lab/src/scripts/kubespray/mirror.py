"""The files and images that Kubespray downloads, made from the lab's builds.

mirror.py pack DIRECTORY KUBERNETES ETCD IMAGES    packs them from these directories
mirror.py serve DIRECTORY ADDRESS:PORT COMMAND...  serves them while the command runs
"""

import hashlib
import json
import re
import subprocess
import sys
import tarfile
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

MEDIA = "application/vnd.oci.image"


def store(mirror: Path, content: bytes) -> dict[str, object]:
    """Stores content under its digest, and returns its OCI descriptor without a media type."""
    digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
    (mirror / digest).write_bytes(content)
    return {"digest": digest, "size": len(content)}


def pack_images(mirror: Path, archive: Path) -> None:
    """Stores the images of an archive in the form of `docker save`, each under the last part of its name."""
    with tarfile.open(archive) as tar:
        files = {Path(one.name).name: file.read() for one in tar if (file := tar.extractfile(one))}
    for image in json.loads(files["manifest.json"]):
        config = store(mirror, files[image["Config"]]) | {"mediaType": f"{MEDIA}.config.v1+json"}
        layers = [store(mirror, files[layer]) | {"mediaType": f"{MEDIA}.layer.v1.tar"} for layer in image["Layers"]]
        manifest = {"schemaVersion": 2, "mediaType": f"{MEDIA}.manifest.v1+json", "config": config, "layers": layers}
        name = Path(image["RepoTags"][0]).name.partition(":")[0]
        (mirror / f"{name}.manifest").write_text(json.dumps(manifest))


def version(*command: str | Path) -> str:
    """The first version number that a command prints."""
    return str(re.findall(r"\d+\.\d+\.\d+", subprocess.check_output(command, text=True, timeout=60))[0])


def pack(mirror: Path, kubernetes: Path, etcd: Path, images: Path) -> None:
    """Fills the mirror, and writes the variables that point Kubespray at its files to variables.json."""
    for name in ("control-plane", "pause", "etcd", "nginx", "busybox"):
        pack_images(mirror, images / f"{name}.tar")
    # Stand-ins for an image and a binary that Kubespray installs, and that the lab does not use.
    (mirror / "kube-proxy.manifest").symlink_to("pause.manifest")
    nerdctl = Path("/bin/true")

    variables = {
        "kube_version": version(kubernetes / "kubelet", "--version"),
        "etcd_version": version(etcd / "etcd", "--version"),
        "containerd_version": version(kubernetes / "containerd", "--version"),
    }

    def publish(name: str, kind: str, content: bytes) -> None:
        digest = variables[f"{name}_{kind}_checksum"] = str(store(mirror, content)["digest"])
        variables[f"{name}_download_url"] = "http://{{ lab_mirror }}/" + digest

    for name in ("kubeadm", "kubelet", "kubectl", "runc"):
        publish(name, "binary", (kubernetes / name).read_bytes())
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True, timeout=60).strip()
    containerd = [*kubernetes.glob("containerd*"), kubernetes / "ctr"]
    for name, kind, members in [
        ("etcd", "binary", {f"etcd-v{variables['etcd_version']}-linux-{architecture}": etcd}),
        ("cni", "binary", {one.name: one for one in (kubernetes / "cni").iterdir()}),
        ("crictl", "binary", {"crictl": kubernetes / "crictl"}),
        ("nerdctl", "archive", {"nerdctl": nerdctl}),
        ("containerd", "archive", {f"bin/{one.name}": one for one in containerd}),
    ]:
        archive = mirror / "archive"
        with tarfile.open(archive, "w") as tar:
            for member, source in members.items():
                tar.add(source, member)
        publish(name, kind, archive.read_bytes())
        archive.unlink()
    (mirror / "variables.json").write_text(json.dumps(variables, indent=2))


def serve(mirror: Path, address: str, command: list[str]) -> int:
    """Serves content by its digest, and an image under any tag, until the command ends. Returns its exit status."""

    class Handler(SimpleHTTPRequestHandler):
        extensions_map = {".manifest": f"{MEDIA}.manifest.v1+json"}  # noqa: RUF012

        def translate_path(self, path: str) -> str:
            if image := re.search(r"([\w-]+)/manifests/", path):
                return str(mirror / f"{image[1]}.manifest")
            digest = re.search(r"sha256:\w+", path)
            return str(mirror / (digest[0] if digest else "missing"))

        def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
            """Only errors are logged."""

    host, _, port = address.partition(":")
    threading.Thread(target=ThreadingHTTPServer((host, int(port)), Handler).serve_forever, daemon=True).start()
    return subprocess.call(command)


if __name__ == "__main__":
    if sys.argv[1] == "pack":
        pack(*map(Path, sys.argv[2:]))
    else:
        sys.exit(serve(Path(sys.argv[2]), sys.argv[3], sys.argv[4:]))
