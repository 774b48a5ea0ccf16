/** Values that need care on their way: data that is pickled with functions, and the client's paths and logging. */
import test from 'ava'
import { callNode } from './_call-node.ts'

test('times with a zone come back, and no other attribute is looked up for a result', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import datetime, pickle, time, zoneinfo, swarm

def times():
    return datetime.datetime(2020, 7, 1, tzinfo=zoneinfo.ZoneInfo("Europe/Paris")), time.gmtime(0)

print(repr(swarm.job(times)()) == repr(times()))
try:
    swarm.job(lambda: zoneinfo.ZoneInfo.clear_cache)()
except pickle.UnpicklingError as error:
    print(error)
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.regex(stdout, /^True\nthe result contains a builtins\.getattr, /, stderr)
})

test('__file__ leads to the uploaded folder, and an absolute path in a string is named', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import os, swarm
BASE = os.path.dirname(os.path.abspath(__file__))
TITLE = "no path"

@swarm.job
def here(first, second):
    return BASE and TITLE and __file__

print(here("data", second=os.path.abspath("data")))
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, '/work/main.py', stderr)
  t.is(stderr.match(/(?<=^swarm: ).*(?= is a local absolute path)/gm)?.join(), '`BASE`,argument `second`')
})

test('a configuration of logging that the job lacks is named, and a method of a library’s value is not', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import argparse, logging, swarm
logging.basicConfig(level=logging.INFO)
log = logging.getLogger("train")
unused = argparse.ArgumentParser().set_defaults(rate=1)
swarm.job(lambda: log.info("%s", argparse))()
`
  })
  const { stderr } = await node.python(['main.py'])
  t.is(stderr.match(/(?<=^swarm: ).*(?= has no effect in the job)/gm)?.join(), '`logging.basicConfig(…)`', stderr)
})

test('a map says that files stay behind if only some of its items are files', async (t) => {
  const node = await callNode(t)
  node.write({
    '../data/a.txt': '',
    '../data/more/b.txt': '',
    'main.py': `import pathlib, sys, swarm
from swarm._client import node
node.ask, node.ensure = lambda *_, **__: {}, lambda: False
swarm.map(str, pathlib.Path("../data").rglob(sys.argv[1]))
`
  })
  t.regex((await node.python(['main.py', '*'])).stderr, /data\/more'\) is not a file, so no input files are uploaded/)
  t.like(await node.python(['main.py', '*.txt']), { stderr: '', exitCode: 0 })
})

test('changes are named also if a method, a closure or a partial makes them, or if they are in a model', async (t) => {
  const node = await callNode(t)
  node.write({
    'models.py': `class Net:
    weight = 0
    def __call__(self, x): return self.weight * x
net = Net()
`,
    'cli.py': `import swarm
def main():
    rows = []
    swarm.job(lambda: rows.append(1))()
`,
    'main.py': `import dataclasses, enum, functools, swarm, cli, models
history, seen, limits = [], [], [3]

class Mode(enum.Enum):
    FAST = 1

@dataclasses.dataclass
class Trainer:
    mode: Mode = Mode.FAST
    best = 9
    def fit(self):
        history.append(limits[0])
        Trainer.best = 1

@functools.cache
def load(name): seen.append(name)

@swarm.job
def train():
    Trainer().fit()
    load("a")
    models.net.weight = 2

def count(word, totals): totals[word] = 1

class Tally:
    def __call__(self): self.calls = 1

train()
cli.main()
swarm.job(functools.partial(count, totals={}), strict=False)("a")
swarm.job(Tally(), strict=False)()
`
  })
  const { stderr, exitCode } = await node.python(['main.py'])
  t.is(exitCode, 0, stderr)
  const named = [...stderr.matchAll(/modified the \w+ `(.*)` in the job/g)].map(([, name]) => name)
  t.deepEqual(new Set(named), new Set(['history', 'seen', 'Trainer.best', 'models.net', 'rows', 'totals', 'self']))
})

test('a local path outside the working directory is named, since a search there finds nothing in a job', async (t) => {
  const node = await callNode(t)
  node.write({
    ...Object.fromEntries(['a', 'b', 'c', 'd', 'e', 'project/own'].map((name) => [`../${name}/x.txt`, ''])),
    'config.py': 'IMAGES = "../a"\n',
    'main.py': `import os, swarm, config
from pathlib import Path
from swarm._client import calls
SEPARATOR, LABELS = "/", "../b"
swarm.job(lambda *_: (config.IMAGES, LABELS, SEPARATOR))({"root": Path("../c")}, Path("own"), "/v1/chat")
for items in [Path("../d"), "../e"], [Path("../d/x.txt")]:
    print(*calls.Packed(len, os.getcwd(), calls.Items(items, os.getcwd())).outside, sep=",", end=";")
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, '../d,../e;;', stderr)
  t.regex(stderr, /^swarm: not uploaded, because outside the working directory: \.\.\/a, \.\.\/b, \.\.\/c\. /)
})

test('a call that names a dataset by its fixed path requires such paths', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import os
from swarm._client import calls
SET = "/data/set"
for function, *args in [lambda: SET], [lambda a: f"/data/set/{a}", 1], [len, "/data/set"], [lambda: "./data/set"]:
    print(calls.Packed((function, tuple(args), {}), os.getcwd()).names_data, end=";")
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, 'True;True;True;False;', stderr)
})

test('a map over a partial of a job keeps the job’s options', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import functools, swarm
from swarm._client import maps
maps.start_map = lambda function, items, chunksize, fields: print(function(*items), fields)
@swarm.job(gpus=1, cpus=2)
def scale(by, number, plus): return by * number + plus
swarm.map(functools.partial(scale, 2, plus=1), [3], cpus=4)
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, "7 {'gpus': 1, 'cpus': 4}", stderr)
})

test('files that are only in a bucket do not pass for none, and a long list is complete', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import os, swarm
from swarm._client import node
view = {"job": "j", "name": "n", "phase": "ended", "startedAt": 1, "command": [], "members": [], "outcome": {"cause": "succeeded"}}
folder = {"folder": "", "files": [], "isCut": False}
answers = {"jobs/j": view, "jobs/j/files": {"folders": [folder]}, "jobs/j/result": {"providers": [], "upload": {"url": "s3://lab/42"}}}
node.ask = lambda method, path, *_: answers[path]
node.wait_for = lambda *_, **__: view
job = swarm.find("j")
result = job.result()
print("s3://lab/42" in job._repr_html_())
for read in (job.files, lambda: list(result), lambda: result[0], lambda: bool(result)):
    try:
        read()
    except swarm.JobError as error:
        print("s3://lab/42" in str(error))

os.makedirs("out/a")
for path in ("out/a/b", "out/c"):
    open(path, "w").close()
os.symlink("..", "out/up")
os.symlink("../main.py", "out/link")
folder.update(folder="out", files=[{"path": "c"}], isCut=True)
print(*job.files())
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, `${'True\n'.repeat(5)}out/c out/a/b`, stderr)
})

test('a program that succeeded raises if its result is wrong, missing or incomplete', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import swarm
from swarm._client import node
view = {"job": "j", "name": "n", "phase": "ended", "startedAt": 1, "command": [], "outcome": {"cause": "succeeded"}}
node.wait_for = lambda *_, **__: view
for kind, fails in (("wrong", True), ("missing", True), ("wrong", False), ("missing", False)):
    result = {"providers": [], "hazards": [{"kind": kind, "warning": "rows", "fails": fails}]}
    answers = {"jobs/j": view, "jobs/j/result": result, "jobs/j/files": {"folders": []}}
    node.ask = lambda method, path, *_: answers[path]
    try:
        swarm.find("j").result()
    except swarm.JobError as error:
        print(error)
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.regex(stdout, /^j: rows.* strict=False\nj: incomplete result: rows.* accept_loss=True$/, stderr)
})

test('files() names lost providers', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `from swarm._client import job, node
row = {"name": "ben", "folder": "", "missing": True, "reason": "gone"}
node.wait_for = lambda *_, **__: {}
hazards = [{"kind": "missing", "warning": "ben: gone"}]
node.ask = lambda *_: {"folders": [], "providers": [row], "hazards": hazards, "dropped": [{**row, "name": "carl"}]}
job.Job("j-1", job.Job.files).files()
`
  })
  const { stderr } = await node.python(['main.py'])
  t.is(stderr, 'swarm: the result of j-1 is incomplete: ben: gone\nswarm: j-1 lost the provider carl: gone')
})

test('an enum that is pickled by name gives its members, and no other attribute', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `
import http, pickle
from swarm._client import results

class ByName:
    def __reduce__(self):
        return getattr, (http.HTTPStatus, name)

for name in ("OK", "__new__"):
    try:
        print(results.loads(pickle.dumps(ByName())) is http.HTTPStatus.OK)
    except pickle.UnpicklingError:
        print("refused")
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout.trim(), 'True\nrefused', stderr)
})

test('a large argument is copied once on each side', async (t) => {
  const node = await callNode(t, undefined, { PYTHONTRACEMALLOC: '1' })
  node.write({
    'main.py': `import hashlib, os, tracemalloc, swarm

@swarm.job
def measure(value):
    return hashlib.sha256(value).hexdigest(), tracemalloc.get_traced_memory()[1]

value = os.urandom(40_000_000)
tracemalloc.start()
digest, there = measure(value)
here = tracemalloc.get_traced_memory()[1]
print(digest == hashlib.sha256(value).hexdigest(), here // len(value), there // len(value))
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, 'True 1 1', stderr)
})
