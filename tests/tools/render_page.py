#!/usr/bin/env python3
"""Opens a report in Chromium and prints what it shows as JSON: render_page.py FILE WIDTH light|dark [SCREENSHOT.png]

It speaks the DevTools protocol over a pipe. Chromium resolves no host names, so it reaches no network.
"""

import base64
import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

SECONDS = 300
HEIGHT = 800
MEASURE = r"""(() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const shown = (selector) => all(selector).filter((it) => it.getBoundingClientRect().width > 0);
  const channels = (colour) => colour.match(/[\d.]+/g).map(Number);
  const luminance = (colour) => [0.2126, 0.7152, 0.0722].reduce((sum, weight, index) =>
    sum + weight * ((channels(colour)[index] / 255 + 0.055) / 1.055) ** 2.4, 0.05);
  const behind = (it) => {
    const colour = getComputedStyle(it).backgroundColor;
    return channels(colour).length === 3 ? colour : behind(it.parentElement);
  };
  const contrast = (it) => {
    const ratio = luminance(getComputedStyle(it).color) / luminance(behind(it));
    return Math.max(ratio, 1 / ratio);
  };
  return {
    background: behind(document.body),
    overflows: document.documentElement.scrollWidth > document.documentElement.clientWidth,
    requests: performance.getEntriesByType("resource").length,
    first_screen: all("h2").filter((it) => it.getBoundingClientRect().bottom < innerHeight).map((it) => it.textContent),
    circles: shown("circle").length,
    lanes: new Set(shown(".bar").map((it) => it.parentElement)).size,
    contrast: Math.min(...shown("body *").filter((it) => it.innerText).map(contrast)),
    active: all("script, img, iframe, link").length,
    text: document.body.innerText,
  };
})()"""


class Browser:
    """A headless Chromium with one tab."""

    def __init__(self, profile: str) -> None:
        options = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking"]
        options += ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND"]
        options += ["--remote-debugging-pipe", f"--user-data-dir={profile}"]
        # The protocol uses the descriptors 3 and 4.
        command = ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 </dev/null >&2', "sh", *options]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.received = b""
        self.session: dict[str, str] = {}
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = {"sessionId": self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]}

    def call(self, method: str, until: str = "", **params: object) -> dict[str, Any]:
        """Returns the result of a method, after the event `until` if one is named."""
        assert self.process.stdin and self.process.stdout
        request = {"id": 1, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        result = None
        while result is None or until:
            while b"\0" not in self.received:
                self.received += os.read(self.process.stdout.fileno(), 1 << 20) or sys.exit("Chromium has exited")
            text, self.received = self.received.split(b"\0", 1)
            message = json.loads(text)
            if "id" in message:
                result = message["result"]
            elif message["method"] == until:
                until = ""
        return dict(result)


def main(file: str, width: str, scheme: str, screenshot: str = "") -> None:
    """Prints the measurements, and saves the screenshot if one is asked for."""
    signal.alarm(SECONDS)
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        browser = Browser(profile)
        browser.call("Page.enable")
        browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        size = {"width": int(width), "height": HEIGHT, "deviceScaleFactor": 1, "mobile": False}
        browser.call("Emulation.setDeviceMetricsOverride", "", **size)
        browser.call("Page.navigate", until="Page.loadEventFired", url=Path(file).resolve().as_uri())
        print(json.dumps(browser.call("Runtime.evaluate", expression=MEASURE, returnByValue=True)["result"]["value"]))
        if screenshot:
            image = browser.call("Page.captureScreenshot", captureBeyondViewport=True)
            Path(screenshot).write_bytes(base64.b64decode(image["data"]))
        # Chromium exits when its pipe closes.
        browser.process.communicate()


if __name__ == "__main__":
    main(*sys.argv[1:])
