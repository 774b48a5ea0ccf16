"""Finds the node of this machine, as the program `swarm` does: by variables, `config.json` and the user's folders."""

from __future__ import annotations

import hashlib
import json
import os
import re
from typing import Any

# The longest path of a socket that all systems accept, less room for what a node adds while it starts.
_MAX_SOCKET_BYTES = 103 - 12
_ROOT_SETTINGS = "host/settings.json"


def data_folder() -> str:
    given = os.environ.get("SWARM_DATA_DIR")
    if given:
        return os.path.abspath(os.path.expanduser(given))
    base = os.environ.get("XDG_DATA_HOME", "")
    return os.path.join(base if os.path.isabs(base) else os.path.expanduser("~/.local/share"), "swarm")


def is_confined() -> bool:
    """Whether the node is confined. Then only `host/` in its data directory can be trusted."""
    return os.path.exists(os.path.join(data_folder(), _ROOT_SETTINGS))


def settings() -> dict[str, Any]:
    """What `config.json` says. A broken one is reported by the node when it starts."""
    try:
        # In bytes, json detects UTF-16 and byte-order marks.
        with open(os.path.join(data_folder(), _ROOT_SETTINGS if is_confined() else "config.json"), "rb") as file:
            found = json.load(file)
    except (OSError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}


def socket_path() -> str:
    path = _configured_socket()
    if os.path.islink(path) and is_confined():
        raise PermissionError(f"{path} is a symlink, which the confined node may have planted: remove it, and restart the node")
    return path


def _configured_socket() -> str:
    given = os.environ.get("SWARM_API_SOCKET") or settings().get("apiSocket")
    if given:
        return os.path.abspath(os.path.expanduser(str(given)))
    folder = data_folder()
    path = os.path.join(folder, "swarm.sock")
    if len(os.fsencode(path)) <= _MAX_SOCKET_BYTES:
        return path
    temporary = next((os.environ[name] for name in ("TMPDIR", "TMP", "TEMP") if os.environ.get(name)), "/tmp")
    private = os.path.join(temporary, f"swarm-{os.getuid()}")
    # Somebody else could have made it first, to be asked instead of the node.
    if os.path.exists(private) and os.lstat(private).st_uid != os.getuid():
        raise PermissionError(f"{private} belongs to another user: choose another data directory with SWARM_DATA_DIR")
    return os.path.join(private, f"{hashlib.sha256(os.fsencode(folder)).hexdigest()[:16]}.sock")


def token_headers() -> dict[str, str]:
    """A node whose sandbox is not `full` demands the token that lies beside its socket. Each start makes a new one."""
    if is_confined():
        return {}
    try:
        with open(f"{socket_path()}.token", encoding="ascii") as file:
            token = file.read().strip()
    except (OSError, ValueError):
        return {}
    return {"authorization": f"Bearer {token}"} if re.fullmatch(r"swarm-api-[\w-]+", token) else {}
