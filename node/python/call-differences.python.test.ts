/** Where a remote call cannot equal the local one, the client names the difference and loses nothing. */
import { existsSync } from 'node:fs'
import test from 'ava'
import { callNode } from './_call-node.ts'

test('a job computes what modules compute at import, and neither secrets nor the state of libraries are sent', async (t) => {
  const node = await callNode(t)
  node.write({
    '../target/service.py': 'api_key = None\n',
    '../target/service-1.dist-info/RECORD': 'service.py,,\n',
    'config.py': `import os
DEVICE = "cuda" if "SWARM_API" in os.environ else "cpu"
PASSWORD = os.environ.get("PASSWORD")
TOKEN = None
RATE = 0.1
`,
    'main.py': `import os, random, sys
sys.path.append(os.path.abspath("../target"))
import config, service, swarm
from swarm._client import calls
service.api_key = os.environ["PASSWORD"] + " key"
config.TOKEN = os.environ["PASSWORD"] + " token"
config.RATE = 0.5
random.seed(1)

@swarm.job
def settings():
    random.random()
    return config.DEVICE, config.RATE, config.PASSWORD, os.environ.get("LEVEL")

print(settings())
print(os.environ["PASSWORD"].encode() in calls.pickled(lambda: (config.RATE, config.PASSWORD, service.api_key), os.getcwd())[0])
try:
    swarm.job(lambda: "{0.TOKEN}".format(config))()
except RuntimeError as error:
    print(error)
`
  })
  const { stdout, stderr } = await node.python(['main.py'], { PASSWORD: 'secret word', LEVEL: '3' })
  const [values, isSent, unnamed] = stdout.split('\n')
  t.is(values, "('cuda', 0.5, None, None)", stderr)
  t.is(isSent, 'False')
  t.regex(unnamed ?? '', /^`config\.TOKEN` was changed before the call, but not sent/)
  t.regex(stderr, /`config\.DEVICE` has a different value in the job/)
  t.regex(stderr, /`config\.PASSWORD` has a different value in the job/)
  t.regex(stderr, /environment variable LEVEL is set here, but not passed/)
  t.regex(stderr, /`random\.seed\(…\)` does not seed the job/)
  t.notRegex(stderr, /RATE|secret/)
})

test('a seed that the job does not get is named, however the script sets it', async (t) => {
  const node = await callNode(t)
  node.write({
    '../target/learn.py': 'import random\ndef split(): return random.random()\n',
    '../target/learn-1.dist-info/RECORD': 'learn.py,,\n',
    'utils.py': 'import random\ndef set_seed(n): random.seed(n)\ndef draw(): return random.random()\n'
  })
  const said = async (code: string): Promise<string> => {
    node.write({ 'main.py': `import swarm, utils\n${code}\n` })
    const { stderr, exitCode } = await node.python(['main.py'])
    t.is(exitCode, 0, stderr)
    return stderr
  }
  const call = 'swarm.job(lambda: utils.draw())()'
  t.regex(await said(`utils.set_seed(1)\n${call}`), /`utils\.set_seed\(…\)` does not seed the job/)
  const inLibrary = `def main():
    import random
    random.seed(1)
    swarm.job(split)()
def split():
    import sys
    sys.path.append("../target")
    import learn
    return learn.split()
main()`
  t.regex(await said(inLibrary), /`random\.seed\(…\)` does not seed the job/)
  const inside = 'def draw():\n    utils.set_seed(1)\n    return utils.draw()\nutils.set_seed(1)\nswarm.job(draw)()'
  t.notRegex(await said(inside), /seed/)
  t.notRegex(await said('import random\nown = random.Random()\nown.seed(1)\nswarm.job(lambda: own.random())()'), /seed/)
})

test('changes that stay in the job, values that cannot be sent and edited modules are named', async (t) => {
  const node = await callNode(t)
  node.write({
    'store.py': `import sqlite3
connection = None
source = "file"
def query():
    global connection
    connection = connection or sqlite3.connect(":memory:")
    return connection.execute("select 7").fetchone()[0]
`,
    'main.py': `import csv, swarm, store
found = []
csv.marker = 1

@swarm.job
def collect(numbers, same):
    numbers.sort()
    found.append(store.query())
    return numbers, found, csv.QUOTE_ALL

store.query()
store.source = (line for line in "ab")
print(collect([2, 1], same=[3]))
def append(rows):
    rows.append(1)
    return len(rows)
try:
    swarm.job(append)([])
except swarm.JobError as error:
    print(error, error.value, swarm.job(append, strict=False)([]), file=__import__("sys").stderr)
open("store.py", "a").write("# edited")
try:
    swarm.job(lambda: list(store.source))()
except RuntimeError as error:
    print(error)
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.regex(stdout, /^\(\[1, 2\], \[7\], 1\)\n`store\.source` was changed here, and cannot be sent/, stderr)
  t.regex(stderr, /collect modified argument 1 in the job, but not locally/)
  t.regex(stderr, /^append modified argument 1 .* 1 1$/m)
  t.regex(stderr, /collect modified the variable `found` in the job/)
  t.regex(stderr, /`store\.connection` was changed here, and cannot be sent/)
  t.regex(stderr, /`csv\.marker` belongs to a library/)
  t.regex(stderr, /store\.py was edited after its import/)
  t.notRegex(stderr, /`same`/)
})

/** Each call, and its value. `raises` stands before one that the error carries. */
const CHANGES = [
  ['job(Model().fit)()', 'raises None'],
  ['job(lambda model: model.fit() or {"loss": model.loss})(Model())', "raises {'loss': 0.5}"],
  ['job(functools.partial(lambda rows, row: rows.append(row), []))(True)', 'raises None'],
  ['job(lambda model, log: model.fit() or log.append(1) or model)(Model(), [])', 'raises Model'],
  ['job(lambda model: model.fit() or {"w": model.weight.cpu()})(Model())', "{'w': [1. 1.]}"],
  ['job(lambda model, optimizer: optimizer.step() or model)(net, Optimizer(net.weight))', 'Model'],
  ['job(Model(logging.getLogger("model")).evaluate)()', '0.0'],
  ['job(lambda row: row.pop("a") and {**row})({"a": 1, "b": 2})', "{'b': 2}"],
  ['job(lambda rows, *rngs: [each.random() for each in rngs] and sum(rows))(iter([1, 2]), *rngs)', '3']
] as const

test('a call raises only if it changes the data of an argument, and returns none of it', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import functools, logging, numpy, random
from swarm import JobError, job
class Tensor:
    dtype = "float32"
    def __init__(self, values): self.values, self.device = values, "cpu"
    def __array__(self): return self.values
    def __repr__(self): return str(self.values)
    def detach(self): return self
    def cpu(self): return Tensor(self.values.copy())
    def numpy(self): return self.values
class Model:
    def __init__(self, log=None): self.weight, self.training, self.log = Tensor(numpy.zeros(2)), True, log
    def __repr__(self): return "Model"
    def fit(self):
        self.weight.values += 1
        self.loss = 0.5
    def evaluate(self):
        self.training, self.weight.device = False, "cuda"
        self.log.info("evaluating")
        return float(self.weight.values.sum())
class Optimizer:
    def __init__(self, *weights): self.weights = weights
    def step(self):
        self.momentum = numpy.full(2, 0.9)
        self.weights[0].values += 1
net, rngs = Model(), [random.Random(1), numpy.random.default_rng(1), numpy.random.RandomState(1)]
for call in ${CHANGES.map(([call]) => `lambda: ${call}`).join(', ')}:
    try:
        print(call())
    except JobError as error:
        print("raises", error.value)
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.deepEqual(
    stdout.split('\n'),
    CHANGES.map(([, printed]) => printed),
    stderr
  )
  t.regex(stderr, /evaluate modified the argument `self`/)
})

test('a refused result is kept, and another process gets it once it has its class', async (t) => {
  const node = await callNode(t)
  const score = 'import swarm\nclass Score:\n    value = 0\n'
  node.write({
    'late.py': 'class Late:\n    pass\n',
    'main.py': `${score}
@swarm.job
def train():
    import late
    score = Score()
    score.value = 9
    return score, late.Late()
train()
`
  })
  const refused = await node.python(['main.py'])
  const [, kept = ''] = /late\.Late, .* The result is kept in (\S+)$/.exec(refused.stderr) ?? []
  t.true(existsSync(kept), refused.stderr)
  const find = 'score, _ = swarm.find("0").result(); print(type(score) is Score, score.value)'
  t.regex((await node.python(['-c', `import swarm, late\n${find}`])).stderr, /__main__\.Score, .* define it here too/)
  t.is((await node.python(['-c', `${score}import late\n${find}`])).stdout, 'True 9')
})

test('a module with @swarm.job can be imported and called in a job that has no cloudpickle', async (t) => {
  const node = await callNode(t)
  const program = 'import swarm; from swarm import *; print(swarm.job(cpus=1)(lambda: 7)())'
  const hidden = `import sys; sys.modules["cloudpickle"] = None; ${program}`
  t.is((await node.python(['-c', hidden], { SWARM_API: 'unused' })).stdout, '7')
  t.regex((await node.python(['-c', hidden])).stderr, /remote calls need the package cloudpickle: install it with/)
})

test('a module that only the job imports sees what was changed in others', async (t) => {
  const node = await callNode(t)
  node.write({
    'config.py': 'NAME = "old"\n',
    'kit/trainer.py': 'from config import NAME\n',
    'main.py': `import config, swarm
config.NAME = "new"
@swarm.job
def train():
    from kit import trainer
    return trainer.NAME
print(train())
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, 'new', stderr)
})

test('a function in a module brings its variables, and shares them with the helpers there', async (t) => {
  const node = await callNode(t)
  node.write({
    'local_only.py': `import os, swarm
LEVEL, NAMES = os.environ["LEVEL"], ["a"]
@swarm.job
def level():
    return LEVEL, NAMES
`,
    'counting.py': `import swarm
count = 0
def read():
    return count
@swarm.job
def step():
    global count
    count += 1
    return read()
`,
    'main.py': 'import counting, local_only\ncounting.count = 5\nprint(local_only.level(), counting.step())\n'
  })
  const { stdout, stderr } = await node.python(['main.py'], { LEVEL: '3' })
  t.is(stdout, "('3', ['a']) 6", stderr)
})

test('settings of a library are named however they are written, and a module outside the folder is no package', async (t) => {
  const node = await callNode(t)
  node.write({
    '../lab/lab.py': 'import fractions\n',
    'main.py': `import mimetypes, os, sys, swarm
from decimal import Decimal, getcontext
from swarm._client import calls
sys.path.append(os.path.abspath("../lab"))
import lab
getcontext().prec = 50
mimetypes.suffix_map[".x"] = ".gz"
table = {}
table["own"] = 1
swarm.job(lambda: (Decimal(1) / 3, mimetypes.guess_type("a.x"), table))()
print([name in calls.imports(os.getcwd()) for name in ("lab", "fractions")])
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout.trim(), '[False, True]', stderr)
  t.regex(stderr, /`getcontext\(\)\.prec` belongs to a library/)
  t.regex(stderr, /`mimetypes\.suffix_map\['\.x'\]` belongs to a library/)
  t.notRegex(stderr, /table/)
})

test('context variables and thread-local values are sent, and a cache with a changeable result is named', async (t) => {
  const node = await callNode(t)
  node.write({
    'modes.py': `import contextvars, functools, threading
mode = contextvars.ContextVar("mode", default="train")
unset = contextvars.ContextVar("unset", default=1)
class Flags(threading.local):
    grad = True
flags, local = Flags(), threading.local()
@functools.cache
def settings(): return {"rate": 0.1}
@functools.lru_cache(maxsize=8)
def square(x, y=0): return x * x
`,
    'main.py': `import asyncio, functools, swarm, modes
from modes import local
@functools.lru_cache(maxsize=1)
def options(): return []
@swarm.job
def read():
    modes.settings(), options(), modes.square(2, y=1)
    return modes.mode.get(), modes.unset.get(), modes.flags.grad, local.seed
modes.mode.set("eval")
modes.flags.grad, local.seed = False, 3
print(read.__wrapped__(), read(), asyncio.run(read.call_async()), sep="\\n")
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.deepEqual(
    stdout.trim().split('\n'),
    Array.from({ length: 3 }, () => "('eval', 1, False, 3)"),
    stderr
  )
  t.regex(stderr, /the cache of `settings` starts empty/)
  t.regex(stderr, /the cache of `options` starts empty/)
  t.notRegex(stderr, /square|a different value|modified the/)
})

test('unnamed subclasses and dicts with attributes arrive whole, and views and computed names of variables are named', async (t) => {
  const node = await callNode(t)
  node.write({
    'models.py': 'class Model: pass\ndef kinds(): return [each.__name__ for each in Model.__subclasses__()]\n',
    'plugin.py': 'import models\nclass Plugged(models.Model): pass\n',
    'main.py': `import abc, gc, numpy, swarm, models
class Early(models.Model): pass
import plugin
class Base(abc.ABC): pass
class First(Base): pass
class Second(Base): pass
class Deep(First): pass
def below(cls): return [(each.__name__, below(each)) for each in cls.__subclasses__()]
class Settings(dict):
    def __init__(self, **given):
        super().__init__(given)
        self.__dict__ = self
@swarm.job
def listed(settings):
    gc.collect()
    settings.rate = 2
    return Second.__name__, below(Base), models.kinds(), settings
for call in listed.__wrapped__, listed:
    found = call(Settings(rate=1))
    found[-1].depth = 3
    print(found)
flat = numpy.zeros(4)
@swarm.job
def reads(part): return flat.sum() + part.sum()
@swarm.job(strict=False)
def apart(left, right): left += 1
@swarm.job(strict=False)
def writes(part): part += flat[0] + 1
@swarm.job
def pick(name): return [each in globals() for each in [name]]
reads(flat[:2]), apart(flat[::2], flat[1::2]), writes(flat[:2]), pick("flat")
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  const [local, remote] = stdout.split('\n')
  t.regex(local ?? '', /Deep.*Early.*Plugged/, stderr)
  t.is(remote, local)
  t.deepEqual(stderr.match(/(?<=make the views inside )\w+/g), ['writes'])
  t.regex(stderr, /`globals\(\)` in `pick` contains only/)
})

test('a call names the files here that keep their old content', async (t) => {
  const node = await callNode(t)
  node.write({
    'out/model.txt': 'old',
    'same.txt': 'same',
    'main.py': `import os, pathlib, swarm
@swarm.job
def train():
    # The double of the node returns only this folder.
    os.chdir(os.environ["SWARM_OUTPUT"])
    os.mkdir("out")
    for name, text in {"out/model.txt": "new", "same.txt": "same", "other.txt": ""}.items():
        pathlib.Path(name).write_text(text)
train()
`
  })
  const { stderr, exitCode } = await node.python(['main.py'])
  t.is(exitCode, 0)
  t.regex(stderr, /train has written out\/model\.txt in the job, but not here: the new version is in \S+/)
})

test('reading a pandas object is no change, although that changes its pickle', async (t) => {
  const node = await callNode(t)
  node.write({
    // As in pandas, a frame merges its blocks when it is read, and an array of dates fills a cache.
    'pandas.py': `import types
class DatetimeArray:
    _ndarray, dtype = None, "datetime64[us]"
    def __init__(self, items):
        self._ndarray = list(items)
    def copy(self):
        return DatetimeArray(self._ndarray)
class DataFrame:
    def __init__(self, *arrays):
        self.arrays, self.index, self.columns, self.attrs = arrays, arrays[0].copy(), ["a"], {}
        self.shape = (len(arrays[0]._ndarray), len(arrays))
    iloc = property(lambda self: self)
    def __getitem__(self, key):
        return types.SimpleNamespace(array=self.arrays[key[1]])
    def iterrows(self):
        self.is_consolidated, self.index._cache = True, {"unit": "us"}
`,
    'main.py': `import pandas, swarm
from _swarm_call import fingerprints
frame = pandas.DataFrame(pandas.DatetimeArray([1, 2]))
before = fingerprints.of({"rows": frame})
frame.iterrows()
print(fingerprints.of({"rows": frame}) == before, end=" ")
frame.arrays[0]._ndarray[1] = 3
print(fingerprints.of({"rows": frame}) == before, end=" ")
sizes = pandas.DatetimeArray([0, 1])
before = fingerprints.of(sizes)
sizes.ordered = True
print(fingerprints.of(sizes) == before)
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.is(stdout, 'True False False', stderr)
})
