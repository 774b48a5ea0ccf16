"""Gives the node this user's Hugging Face token. The node may run as another user, or with older variables."""

from __future__ import annotations

import contextlib
import os
import pathlib

from swarm._client import node


def send_token() -> None:
    token, hub = _token(), os.environ.get("HF_ENDPOINT", "").strip().rstrip("/")
    # A public model needs no token, and the node reports a gated one.
    with contextlib.suppress(ValueError):
        if token and all("!" <= character <= "~" for character in token):
            node.ask("PUT", "data/hub-token", {"token": token, **({"hub": hub} if hub else {})})


def _token() -> str:
    """Looks where huggingface_hub does, which need not be installed."""
    get = os.environ.get
    if get("HF_HUB_DISABLE_IMPLICIT_TOKEN", "").lower() in ("1", "true", "yes", "on"):
        return ""
    home = get("HF_HOME") or os.path.join(get("XDG_CACHE_HOME") or "~/.cache", "huggingface")
    file = pathlib.Path(os.path.expanduser(get("HF_TOKEN_PATH") or os.path.join(home, "token")))
    try:
        return (get("HF_TOKEN") or get("HUGGING_FACE_HUB_TOKEN") or file.read_text("utf-8-sig")).strip()
    except (OSError, UnicodeError):
        return ""
