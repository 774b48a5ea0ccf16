"""Prints what it was given. As a trial it also reports a loss, and as a service it answers requests."""

import os
import sys
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

data = "+".join(path.read_text() for path in sorted(Path(os.environ["SWARM_DATA"], "d").glob("*.txt")))
print(f"ran code=submitted field={os.environ['FIELD']} env={os.environ['VARIABLE']} data={data}", flush=True)
if "SWARM_TRIAL" in os.environ:
    from swarm import trial

    trial.report(1, loss=1)
if "serve" in sys.argv:
    HTTPServer(("127.0.0.1", int(os.environ["PORT"])), SimpleHTTPRequestHandler).serve_forever()
