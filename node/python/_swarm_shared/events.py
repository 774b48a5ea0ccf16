"""What this process tells the node, in `node/lease/shared/shared.ts`."""

from __future__ import annotations

import json
import os


def report(event: str, detail: str = "") -> None:
    os.write(1, json.dumps({"event": event, "detail": detail}).encode() + b"\n")
