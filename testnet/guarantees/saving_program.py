"""Works until SIGTERM, takes $SAVE_SECONDS to save, and reports how many signals it got."""

from __future__ import annotations

import os
import signal
import threading
import time
import uuid
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

# Every row has `--grace 2m`, which torchrun would otherwise cut short.
assert os.environ["TORCH_ELASTIC_SHUTDOWN_TIMEOUT"] == "120"

# Python calls a handler once for signals that come close together, but writes a byte for each.
signals, wakeup = os.pipe()
os.set_blocking(wakeup, False)
signal.set_wakeup_fd(wakeup)
signal.signal(signal.SIGTERM, lambda *_: None)

if "PORT" in os.environ:
    server = ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), SimpleHTTPRequestHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()

# Tells this process from other members and from retries.
process = uuid.uuid4().hex
os.write(2, f"working as {process}\n".encode())
os.read(signals, 1)

print("saving", flush=True)
time.sleep(float(os.environ["SAVE_SECONDS"]))
Path(f"checkpoint-{process}").write_text("whole")

signal.set_wakeup_fd(-1)
os.close(wakeup)
print(f"{process} saved after {1 + len(os.read(signals, 100))} SIGTERM")
