"""A client outside the lab that finds out when writes are accepted again."""

import contextlib
import http.client
import json
import re
import ssl
import threading
import time
from base64 import b64decode
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor

from lab import Lab

CONFIG_MAP = json.dumps({"metadata": {"generateName": "bench-"}})


class Client:
    """An administrator who writes through the first host's API server."""

    def __init__(self, lab: Lab) -> None:
        self.address = lab.address("node1")
        kubeconfig = lab.on("node1", "cat /etc/kubernetes/admin.conf")
        ca, *own = (b64decode(data).decode() for data in re.findall(r"-data: (\S+)", kubeconfig))
        (lab.work / "admin.pem").write_text("".join(own))
        self.tls = ssl.create_default_context(cadata=ca)
        self.tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self.tls.load_cert_chain(lab.work / "admin.pem")

    def write(self) -> bool:
        """Whether a write is accepted within two seconds."""
        connection = http.client.HTTPSConnection(self.address, 6443, timeout=2, context=self.tls)
        try:
            connection.request("POST", "/api/v1/namespaces/default/configmaps", CONFIG_MAP)
            return connection.getresponse().status < http.client.MULTIPLE_CHOICES
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    @contextlib.contextmanager
    def outage(self) -> Iterator[Future[float]]:
        """Measures the seconds until the write after which none fails, so a later restart counts as the outage."""
        ended, start = threading.Event(), time.monotonic()

        def measure() -> float:
            back, failing = 0.0, False
            while failing or not ended.is_set():
                if not self.write():
                    failing = not ended.is_set()
                elif failing:
                    back, failing = time.monotonic() - start, False
                    print(f"writes are accepted after {back:.1f} s", flush=True)
                ended.wait(0.25)
            return back

        with ThreadPoolExecutor() as pool:
            try:
                yield pool.submit(measure)
            finally:
                ended.set()
