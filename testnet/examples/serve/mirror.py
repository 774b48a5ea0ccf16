"""Answers as Hugging Face does for one model, whose files lie in a folder: nodes of a test cannot reach the real one.

    python mirror.py PORT OWNER/MODEL FOLDER

It ends when its input does.
"""

import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import re
import sys
import threading
import urllib.parse

port, name, folder = sys.argv[1:]
root = pathlib.Path(folder)
# The hub's own client leaves a hidden folder beside the model.
found = {path.relative_to(root).as_posix(): path for path in root.rglob("*") if path.is_file()}
files = {path: file for path, file in found.items() if not path.startswith(".")}


def describe(path, file):
    with open(file, "rb") as content:
        digest = hashlib.file_digest(content, "sha256").hexdigest()
    size = file.stat().st_size
    return {"rfilename": path, "size": size, "blobId": "0" * 40, "lfs": {"sha256": digest, "size": size}}


about = {"id": name, "sha": "c0" * 20, "siblings": [describe(path, file) for path, file in files.items()]}


class Mirror(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        # A client that needs only a file's header hangs up early.
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self):
        if self.path.startswith(f"/api/models/{name}/revision/"):
            return self.answer(200, json.dumps(about).encode())
        asked = re.fullmatch(rf"/{re.escape(name)}/resolve/[^/]+/([^?]+)(?:\?.*)?", self.path)
        path = files.get(urllib.parse.unquote(asked[1])) if asked else None
        if path is None:
            return self.answer(404, b"")
        size = path.stat().st_size
        part = re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("range", ""))
        start, end = (int(part[1]), min(int(part[2]) + 1, size)) if part else (0, size)
        with open(path, "rb") as file:
            file.seek(start)
            content = file.read(end - start)
        self.answer(206 if part else 200, content, f"bytes {start}-{end - 1}/{size}" if part else None)

    def answer(self, status, content, place=None):
        self.send_response(status)
        self.send_header("content-length", str(len(content)))
        if place:
            self.send_header("content-range", place)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_):
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", int(port)), Mirror)
threading.Thread(target=lambda: (sys.stdin.read(), os._exit(0)), daemon=True).start()
os.write(1, b"ready\n")  # One write, since the reader closes the pipe after the first.
server.serve_forever()
