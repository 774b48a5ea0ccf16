"""Starts a node in the background with the program `swarm`, where none runs."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from urllib.parse import urlsplit
from urllib.request import url2pathname

from swarm._client import place

# The name of the Python package that `pip` knows. The module is `swarm`.
_PACKAGE = "swarm-client"
# A start waits for a node that is just ending.
_START_S = 120


def start_node() -> None:
    """Starts a node that only requests jobs. It goes on when this program ends, and `swarm stop` ends it."""
    print("swarm: no node is running; starting one in the background (stop it with `swarm stop`)", file=sys.stderr)
    command = [*_program(), "start", "--detach", "--no-offer"]
    if not os.environ.get("SWARM_LISTEN") and "listen" not in place.settings():
        # A provider on this machine may want the default port.
        command += ["--listen", "/ip4/0.0.0.0/tcp/0"]
    started = subprocess.run(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=_START_S, text=True
    )
    if started.returncode != 0:
        raise ConnectionError(f"the node did not start: {started.stdout.strip()}")
    for line in started.stdout.splitlines():
        if "root's node is running" in line:
            print(f"swarm: {line}", file=sys.stderr)


def log_in(urls: list[str]) -> None:
    """Gives the node this program's AWS settings for these buckets."""
    command = [*_program(), "data", "login", *urls]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=_START_S, text=True)
    if done.returncode != 0:
        raise ValueError(done.stderr.strip())


def send_granting(method: str, path: str, body: str, timeout: float | None) -> tuple[int, str]:
    """Sends a request through the CLI, which grants a confined node the paths in it. Returns the status and the answer."""
    node = ["--data-dir", place.data_folder(), "--api-socket", place.socket_path()]
    command = [*_program(), "grant", "add", *node, "--request", method, path]
    try:
        done = subprocess.run(command, input=body, capture_output=True, timeout=timeout, encoding="utf-8")
    except subprocess.TimeoutExpired:
        raise TimeoutError from None
    if done.returncode != 0:
        raise ConnectionError(done.stderr.strip())
    answer = json.loads(done.stdout)
    return answer["status"], answer["body"]


def _program() -> list[str]:
    """The command `swarm`, or that of the clone from which this package was installed."""
    found = shutil.which("swarm")
    if found is not None:
        return [found]
    address, clone = _installed_from()
    if clone is not None and os.path.isdir(os.path.join(clone, "node_modules")):
        return [os.path.join(clone, "scripts", "swarm")]
    if clone is not None:
        how = f"cd {clone} && npm ci"
    elif address is not None:
        how = f'npm install --global "$(npm pack --silent {address})"'
    else:
        how = "npm install --global ./swarm-VERSION.tgz, or npm ci in a clone whose scripts/ directory is in PATH"
    node = "" if shutil.which("npm") else "Node.js 20 or newer with npm (https://nodejs.org), and then "
    raise FileNotFoundError(
        f"the `swarm` CLI, which connects this machine to the network, was not found. Install {node}it:\n  {how}"
    )


def _installed_from() -> tuple[str | None, str | None]:
    """The address of git from which pip has installed this package, or the folder of the clone."""
    from importlib import metadata

    try:
        origin = json.loads(metadata.distribution(_PACKAGE).read_text("direct_url.json") or "{}")
    except (metadata.PackageNotFoundError, ValueError):
        return None, None
    url = origin.get("url", "")
    if "vcs_info" in origin:
        revision = origin["vcs_info"].get("requested_revision")
        return f"git+{url}{f'#{revision}' if revision else ''}", None
    path = url2pathname(urlsplit(url).path) if url.startswith("file:") else ""
    return None, path if os.path.isfile(os.path.join(path, "scripts", "swarm")) else None
