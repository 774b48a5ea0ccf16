"""Does pieces of a map, one after the other, and keeps each result until the requester's node has it on its disk.

It is uploaded with the program, and a map keeps it until its command is run again, also across an update of Swarm. The
node asks over HTTP, through the port of the job:

- `POST /pieces` brings pieces: a line of JSON for each, followed by its standard input. Each has a name like `12-7`, which is
  another one if the same piece comes again.
- `POST /file?piece=N&file=I&at=BYTES` brings a part of an input file, before its piece.
- `GET /results?after=N&wait=S` waits for at most S seconds for results after the Nth: a line of JSON, followed by what the
  programs have printed. Those up to the Nth are forgotten, since the node has them.
- `GET /content?piece=N&file=I` sends a file that a piece has written. `file=out` is a long output.
- `POST /drop` names pieces that another provider has done. With `?recall=ID`, it gives back the pieces that wait.
- `POST /end` ends the loop of a program that asks for pieces itself, and reports what it did after it.

A program that asks for pieces itself (`swarm.pieces`) is started once, and gets them from `/next` and `/done`.
"""

import os
import sys

# The program's own `tokenize.py` or `inspect.py` lies beside this file, and must not replace the standard library's.
sys.path.sort(key=lambda path: os.path.realpath(path) in (os.getcwd(), os.path.dirname(os.path.realpath(__file__))))

import filecmp
import json
import shutil
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

from _swarm_map_files import Workspace
from _swarm_map_runner import Runner

# The working directory of the job, and the upload as it was sent.
WORK, SENT = os.getcwd(), os.environ.get("SWARM_ROOT", "") + "/sent"
# Everything of pieces that is not a result yet. The sign of a cache keeps it out of the results of the job.
ROOT = os.path.join(WORK, ".swarm-map")
PORT = int(os.environ["PORT"])
# A longer output is fetched by itself, so that no answer needs much memory.
MAX_INLINE = 256 << 10
MAX_ANSWER = 2 << 20
# Results of quick pieces leave together. One that comes alone waits no longer than this.
GATHER_S = 0.5
CHUNK = 1 << 20


def folder(piece, *more):
    return os.path.join(ROOT, str(piece), *more)


def number_of(name):
    return int(name.split("-")[0])


class Worker:
    def __init__(self, runner):
        self.runner = runner
        self.id = uuid.uuid4().hex
        self.news = threading.Condition()
        self.waiting = {}
        self.recalled = {}
        self.current = None
        self.since = 0.0
        self.results = []
        self.count = 0
        # Whether a piece has changed files that cannot be reset, so that the next one needs a new worker.
        self.is_spent = False

    # What the node asks for

    def add(self, pieces):
        with self.news:
            known = {result["piece"] for result in self.results} | set(self.waiting)
            if self.current is not None:
                known.add(self.current["piece"])
            for piece in pieces:
                # The node asks again if it has not heard the answer.
                if piece["piece"] not in known:
                    self.waiting[piece["piece"]] = piece
            self.news.notify_all()

    def drop(self, pieces):
        with self.news:
            for piece in [name for name in self.waiting if number_of(name) in pieces]:
                del self.waiting[piece]
                shutil.rmtree(folder(piece), ignore_errors=True)
            if self.current is not None and number_of(self.current["piece"]) in pieces:
                self.current["dropped"] = True
                self.runner.interrupt()

    def recall(self, request: str) -> "list[int]":
        """Gives back what waits behind the current piece. A repeated request gets the same answer."""
        with self.news:
            if request not in self.recalled:
                names = list(self.waiting)[0 if self.current else 1 :]
                self.recalled = {request: [number_of(name) for name in names]}
                self.drop(self.recalled[request])
            return self.recalled[request]

    def after(self, number, seconds):
        """The results after this one, once there are any, or the time is over."""
        with self.news:
            gone = [result for result in self.results if result["number"] <= number]
            self.results = [result for result in self.results if result["number"] > number]
            until = time.monotonic() + seconds
            while not self.results and time.monotonic() < until:
                self.news.wait(until - time.monotonic())
        for result in gone:
            shutil.rmtree(folder(result["piece"]), ignore_errors=True)
        if self.results and self.waiting and not self.is_spent:
            time.sleep(GATHER_S)
        with self.news:
            answer, size = [], 0
            for result in self.results:
                if size > MAX_ANSWER:
                    break
                answer.append(result)
                size += result["inline"] + len(json.dumps(result))
            running = None if self.current is None else self.current["piece"]
            state = {"worker": self.id, "waiting": list(self.waiting), "running": running, "results": answer}
            # There can be more results than fit into one answer.
            state["answered"] = [result["piece"] for result in self.results]
            state["spent"] = self.is_spent and len(answer) == len(self.results)
        return state

    # The program

    def work(self):
        while not self.is_spent:
            with self.news:
                while not self.waiting:
                    self.news.wait()
                number = next(iter(self.waiting))
                self.current = self.waiting.pop(number)
                self.since = time.monotonic()
                self.news.notify_all()
            try:
                result = self.runner.run(self.current, folder(number))
            except Exception as error:
                result = {"exit": 1, "log": f"this provider could not process the piece: {error!r}"}
            with self.news:
                piece, self.current = self.current, None
                self.is_spent = self.runner.is_spent
                if piece.get("dropped"):
                    shutil.rmtree(folder(number), ignore_errors=True)
                    continue
                self.count += 1
                result.update(number=self.count, piece=number, ms=round((time.monotonic() - self.since) * 1000))
                size = result.setdefault("bytes", 0)
                result["inline"] = size if size <= MAX_INLINE else 0
                self.results.append(result)
                self.news.notify_all()


def python_path():
    """Where programs find `swarm.pieces`, in the version that fits this worker, whichever Swarm this machine has."""
    before = os.environ.get("PYTHONPATH", "")
    packages = [path for path in before.split(":") if os.path.isfile(os.path.join(path, "swarm", "__init__.py"))]
    package = packages[0] if packages else ""
    sent, installed = os.path.join(SENT, "_swarm_pieces.py"), os.path.join(package, "swarm", "_pieces.py")
    if package and os.path.isfile(installed) and filecmp.cmp(sent, installed, shallow=False):
        return before
    own = os.path.join(ROOT, "python", "swarm")
    os.makedirs(own, exist_ok=True)
    shutil.copyfile(sent, os.path.join(own, "_pieces.py"))
    lines = ["from swarm._pieces import pieces"]
    if package:
        there = os.path.join(package, "swarm")
        lines = [
            f"__path__.append({there!r})",
            f"with open({os.path.join(there, '__init__.py')!r}) as _file:",
            "    exec(compile(_file.read(), _file.name, 'exec'))",
            *lines,
        ]
    with open(os.path.join(own, "__init__.py"), "w") as file:
        file.write("\n".join(lines))
    return f"{os.path.dirname(own)}:{before}"


def make_runner():
    env = {name: value for name, value in os.environ.items() if name != "PORT"}
    if "SWARM_GIVEN_PORT" in env:
        env["PORT"] = env.pop("SWARM_GIVEN_PORT")
    env["PYTHONPATH"] = python_path()
    # Each piece would wait at a breakpoint, and its log is not shown.
    env.setdefault("SWARM_DEBUG_WAIT", "0")
    output = env.setdefault("SWARM_OUTPUT", os.path.join(ROOT, "output"))
    os.makedirs(output, exist_ok=True)
    workspace = Workspace(WORK, SENT, output, env.get("SWARM_SUBDIR", ""), env.pop("SWARM_RETURNS_OUTSIDE", "") == "1")
    return Runner(WORK, workspace, env, f"http://127.0.0.1:{PORT}/next")


class Door(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = CHUNK

    def log_message(self, *_):
        pass

    def answer(self, body=b"", status=200):
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    @property
    def asked(self):
        return {name: values[0] for name, values in parse_qs(urlsplit(self.path).query).items()}

    def do_GET(self):
        self.explain_errors(self.get)

    def do_POST(self):
        self.explain_errors(self.post)

    def explain_errors(self, handle):
        """The node shows the reason, such as a full disk, when it gives this worker up."""
        try:
            handle()
        except ConnectionError:
            raise
        except OSError as error:
            self.close_connection = True
            self.answer(str(error).encode(errors="replace"), 500)

    def get(self):
        path = urlsplit(self.path).path
        if path == "/health":
            self.answer(b"ok")
        elif path == "/results":
            state = worker.after(int(self.asked["after"]), int(self.asked["wait"]))
            parts = [json.dumps(state).encode() + b"\n"]
            for result in state["results"]:
                if result["inline"]:
                    with open(folder(result["piece"], "out"), "rb") as file:
                        parts.append(file.read(result["inline"]))
            self.answer(b"".join(parts))
        elif path == "/content":
            file = self.asked["file"]
            self.send(folder(self.asked["piece"], "out" if file == "out" else f"out-{int(file)}"))
        elif path == "/input":
            self.send(folder(self.asked["piece"], "in"))
        else:
            self.answer(status=404)

    def send(self, path):
        with open(path, "rb") as file:
            size = os.fstat(file.fileno()).st_size
            self.send_response(200)
            self.send_header("content-length", str(size))
            self.end_headers()
            while size > 0:
                try:
                    part = file.read(min(CHUNK, size))
                except OSError:
                    part = b""
                if not part:
                    raise ConnectionAbortedError(f"{path} cannot be read completely")
                self.wfile.write(part)
                size -= len(part)

    def post(self):
        path = urlsplit(self.path).path
        size = int(self.headers["content-length"])
        if path == "/pieces":
            pieces = []
            while size > 0:
                line = self.rfile.readline()
                piece = json.loads(line)
                size -= len(line) + piece["bytes"]
                os.makedirs(folder(piece["piece"]), exist_ok=True)
                with open(folder(piece["piece"], "in"), "wb") as file:
                    file.write(self.rfile.read(piece["bytes"]))
                pieces.append(piece)
            worker.add(pieces)
            return self.answer()
        body = self.rfile.read(size)
        if path == "/file":
            at, name = int(self.asked["at"]), folder(self.asked["piece"], f"in-{int(self.asked['file'])}")
            os.makedirs(os.path.dirname(name), exist_ok=True)
            with open(name, "r+b" if at else "wb") as file:
                file.seek(at)
                file.write(body)
        elif path == "/drop" and "recall" in self.asked:
            return self.answer(json.dumps({"pieces": worker.recall(self.asked["recall"])}).encode())
        elif path == "/drop":
            worker.drop(json.loads(body))
        elif path == "/done":
            worker.runner.done(self.asked["piece"], int(self.asked["exit"]), body)
        elif path == "/late":
            worker.runner.note_late_result()
        elif path == "/next":
            return self.answer(json.dumps(worker.runner.next(int(self.asked["start"]), **json.loads(body))).encode())
        elif path == "/end":
            # The files of a piece that started now would seem to be written after the loop.
            with worker.news:
                worker.waiting.clear()
            return self.answer(json.dumps(worker.runner.end()).encode())
        else:
            return self.answer(status=404)
        self.answer()


class Server(ThreadingHTTPServer):
    request_queue_size = 64

    def handle_error(self, request, client_address):
        # A connection that broke off is asked for again.
        if not isinstance(sys.exc_info()[1], OSError):
            super().handle_error(request, client_address)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        SENT = sys.argv[1]
    os.makedirs(ROOT, exist_ok=True)
    worker = Worker(make_runner())
    threading.Thread(target=worker.work, daemon=True).start()
    Server(("127.0.0.1", PORT), Door).serve_forever()
