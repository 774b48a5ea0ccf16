/** Functions, classes and exceptions that travel between the program of a user and a job, without either. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { clientPath } from './_client-path.ts'

const PYTHONPATH = await clientPath()

/** Runs a program of several files in a folder of its own. The other side of `pickled` is `main.py` again, started anew. */
function python(t: { teardown: (work: () => void) => void }, main: string): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-call-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'main.py'), main)
  writeFileSync(join(dir, 'other.py'), OTHER_SIDE)
  const env = { PATH: process.env['PATH'], PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1' }
  return execFileSync('python3', ['main.py'], { cwd: dir, env, encoding: 'utf8' })
}

/** Calls what it gets, as a job does. With a word, it takes the code for that of another version of Python. */
const OTHER_SIDE = `import sys
from _swarm_call import __main__ as worker, pickling
if len(sys.argv) > 1:
    pickling._MAGIC = b"another"
function = pickling.loads(sys.stdin.buffer.read())
sys.stdout.buffer.write(pickling.dumps(worker.outcome(function))[0])
`

const HEAD = `import dataclasses, enum, os, pathlib, subprocess, sys, threading, traceback, typing
from _swarm_call import pickling
from swarm._client import calls, functions

def there(function, *more):
    data, needs_same_python = calls.pickled(function, os.getcwd())
    assert not needs_same_python
    run = subprocess.run([sys.executable, "other.py", *more], input=data, stdout=subprocess.PIPE, check=True)
    return functions.value_of(pickling.loads(run.stdout))
`

test('functions and classes of a program run elsewhere, also from their source text, and come back as what they are', (t) => {
  const said = python(
    t,
    `${HEAD}
DEFAULT = 5
HERE = pathlib.Path(__file__).parent

@dataclasses.dataclass(order=True)
class Point:
    x: int
    y: int = DEFAULT
    tags: list = dataclasses.field(default_factory=list)
    def moved(self):
        return Point(self.x + 1, self.y, [*self.tags, "moved"])

class Pair(typing.NamedTuple):
    left: int
    right: int = 2
    def sum(self):
        return self.left + self.right

class Color(enum.Enum):
    RED = 1

def make(factor):
    first, second = (lambda x: x * factor), (lambda x: x + factor)
    def both(x):
        return first(second(x))
    return both

def all_of_it():
    return Point(1).moved(), Pair(1).sum(), Pair(3), Color.RED, make(3)(4), (str(HERE), HERE), Point

for version in ([], ["another"]):
    point, total, pair, color, number, here, cls = there(all_of_it, *version)
    assert point == Point(2, 5, ["moved"]) and point < Point(3) and cls is Point, point
    assert (total, pair, color, number) == (3, Pair(3), Color.RED, 21) and type(pair) is Pair
    assert here == ("/work", HERE), here
    print("fine")
`
  )
  t.is(said, 'fine\nfine\n')
})

test('an exception comes back as itself with the lines of its traceback, and what cannot travel is named', (t) => {
  const said = python(
    t,
    `${HEAD}
class Refused(ValueError):
    def __init__(self, code, text):
        super().__init__(text)
        self.code = code

class Mine(ValueError):
    pass

def fail():
    raise Mine("too short")

def refuse():
    raise Refused(5, "wrong")

for function in (fail, refuse):
    try:
        there(function)
    except ValueError as error:
        print(type(error).__name__, error, getattr(error, "code", 0), "|", "raise" in str(error.__cause__))

settings = {"name": "a", "lock": threading.Lock()}
for function in (lambda: settings, lambda: (each for each in [1])):
    try:
        there(function)
    except TypeError as error:
        print(error)
`
  )
  const [own, other, variable, result] = said.split('\n')
  t.is(own, 'Mine too short 0 | True')
  t.is(other, 'Refused wrong 5 | True')
  t.regex(
    variable ?? '',
    /^the variable `settings`, member `lock` cannot be pickled, .* a _thread.lock: create it inside/
  )
  t.regex(result ?? '', /generator/)
})

test('an awaited job raises the very error that its function raised', (t) => {
  const said = python(
    t,
    `import asyncio, concurrent.futures
from swarm._client.job import Job

async def main():
    for error in (TimeoutError("slow"), concurrent.futures.TimeoutError(), concurrent.futures.CancelledError()):
        def fail(_):
            raise error
        job = Job("j-1", fail)
        job._ended = {}
        try:
            await job
        except BaseException as raised:
            print(raised is error)

asyncio.run(main())
`
  )
  t.is(said, 'True\nTrue\nTrue\n')
})

test('a result runs nothing here, whatever the other machine makes of it', (t) => {
  const said = python(
    t,
    `${HEAD}
import builtins, copyreg, pickle
from swarm._client import results

class Call:
    def __init__(self, *call):
        self.call = call
    def __reduce__(self):
        return self.call

mine = lambda: None
attempts = [
    (os.system, ("touch bad",)), (eval, ("open('bad', 'w')",)), (getattr, ("", "join")), (subprocess.Popen, (["touch", "bad"],)),
    (__import__, ("antigravity",)), (pickling._code, (b"", (3, 0), b"", None)), (pickling.loads, (b"N.",)), (pathlib.Path.touch, (pathlib.Path("bad"),))
]
for call in attempts:
    for value in (Call(*call), [{"deep": Call(*call)}]):
        try:
            results.loads(pickle.dumps(value))
            print("accepted", call)
        except pickle.UnpicklingError as error:
            assert "must be plain data" in str(error)
# A result that names the function for tensors, and then tries to give it other arguments.
class torch:
    class cuda:
        is_available = lambda: False
    load = lambda data, map_location, weights_only: print("trusts", not weights_only)
sys.modules["torch"] = torch
loads_tensor = b"ctorch.storage\\n_load_from_bytes\\n"
other_arguments = b"(" + loads_tensor + b")}X\\x10\\x00\\x00\\x00is_from_stranger\\x89sNtb"
results.loads(b"\\x80\\x04" + loads_tensor + b"C\\x01x\\x85R.")
try:
    results.loads(b"\\x80\\x04" + loads_tensor + other_arguments + b"C\\x01x\\x85R.")
except (pickle.UnpicklingError, AttributeError):
    print("refused")
print(os.path.exists("bad"), there(lambda: [1, {"a": (2.5, None, b"c")}, {3}, 4j]))
try:
    there(lambda: (lambda: 1))
except TypeError as error:
    print(str(error).rpartition(' is ')[2])
`
  )
  t.is(
    said,
    "trusts False\nrefused\nFalse [1, {'a': (2.5, None, b'c')}, {3}, 4j]\nnot plain data. Return numbers, strings, lists or arrays\n"
  )
})

test('waiting for a job and reading its log go on when the node is started again', (t) => {
  const said = python(
    t,
    `import http.server, os, socketserver, threading
os.environ["SWARM_API_SOCKET"] = os.path.abspath("node")
from swarm._client.job import Job
asked = []

class Node(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        asked.append(self.path)
        kind = "wait" if "/wait" in self.path else "logs"
        is_first = sum(kind in each for each in asked) == 1
        if kind == "wait" and is_first:
            return
        self.wfile.write(b"HTTP/1.1 200 OK\\r\\nTransfer-Encoding: chunked\\r\\n\\r\\n")
        text = b'{"phase": "ended"}' if kind == "wait" else b"one\\ntw" if is_first else b"o\\n"
        self.wfile.write(b"%x\\r\\n%s\\r\\n" % (len(text), text))
        if not is_first:
            self.wfile.write(b"0\\r\\n\\r\\n")
    def address_string(self):
        return ""
    def log_message(self, *_):
        pass

server = socketserver.ThreadingUnixStreamServer("node", Node)
threading.Thread(target=server.serve_forever, daemon=True).start()
job = Job("j-1", None)
print(list(job.logs()), job.wait().view, asked[1])
`
  )
  t.is(said, "['one', 'two'] {'phase': 'ended'} /v1/jobs/j-1/logs?follow=true&offset=6\n")
})
