/** Where `swarm.map` cannot equal a local loop, the client names the difference, and a script that fails stops its map. */
import { existsSync } from 'node:fs'
import test from 'ava'
import { callNode } from './_call-node.ts'

/** The node is a double here, whose map has 3 items, of which the first two are done. */
const MAP = `import base64, os, swarm
from _swarm_call import __main__ as worker, pickling
from swarm._client import node

def ask(method, path, body=None, **_):
    if path == "run/map":
        with open(os.path.join(body["job"]["output"], "results.txt"), "wb") as file:
            for number, work in enumerate((lambda: 1, second), 1):
                notes = {"unreturned": ["argument 1"]} if worker.outcome(work) == worker.outcome(lambda: "changed") else {}
                file.write(b"%d %s\\n" % (number, base64.b64encode(pickling.result([worker.outcome(work) | notes]))))
    elif path.endswith("/stop"):
        print("stopped", flush=True)
    return {"version": 1, "state": "running", "pieces": 3, "done": 2, "strict": True}
node.ask, node.ensure = ask, lambda: False
`

for (const [how, second, program, said] of [
  ['the function raises', '1 / 0', 'list(results)', /ZeroDivisionError/],
  ['the function raises StopIteration', 'next(iter([]))', 'list(results)', /RuntimeError: .* raised StopIteration/],
  ['the body of the loop raises', '2', 'for each in results: {}[each]', /KeyError/],
  ['the script fails before the loop', '2', '{}[1]', /KeyError/],
  ['an item is changed and not returned', '"changed"', 'list(results)', /JobError: abs modified argument 1/],
  ['a result is refused', 'os.stat(".")', 'list(results)', /The result is kept in \S+/]
] as const) {
  test(`a map is stopped if ${how}`, async (t) => {
    const node = await callNode(t)
    node.write({ 'main.py': `${MAP}second = lambda: ${second}\nresults = swarm.map(abs, [1, 2, 3])\n${program}\n` })
    const { stdout, stderr, exitCode } = await node.python(['main.py'])
    t.is(exitCode, 1)
    t.regex(stderr, said)
    t.is(stdout, 'stopped')
    const kept = /kept in (\S+)/.exec(stderr)?.[1]
    if (kept !== undefined) t.true(existsSync(`${kept}/results.txt`))
  })
}

test('the items of a map are what a generator held when it yielded them', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import os, pickle
from swarm._client.calls import Items
def configs():
    config = {}
    for rate in (1, 2, 3):
        config["rate"] = rate
        yield config
print([pickle.loads(each)["rate"] for each in Items(configs(), os.getcwd()).pickles])
`
  })
  t.is((await node.python(['main.py'])).stdout, '[1, 2, 3]')
})

test('a map warns about an item that would not match the same object in its function', async (t) => {
  const node = await callNode(t)
  node.write({
    'tasks.py': `class Task: pass
FIRST, SECOND = Task(), Task()
HEADS = {FIRST: "softmax"}
def head(task):
    return HEADS.get(task, "linear")
`,
    'main.py': `import enum, os, swarm, tasks
from swarm._client import calls
class Model: pass
class Mode(enum.Enum):
    FAST = 1
baseline, tuned, words = Model(), Model(), ["a", "b"]
for function, items in [
    (lambda model: model is baseline, [tuned, baseline]),
    (lambda pair: pair[0] == baseline, [(baseline, 1)]),
    (tasks.head, [tasks.SECOND, tasks.FIRST]),
    (lambda model: repr(model), [baseline, tuned]),
    (lambda each: each in (words, Mode.FAST, Model, len, None), [words, "a", Mode.FAST, Model, len, None]),
]:
    said = calls.Packed(function, os.getcwd(), calls.Items(items, os.getcwd())).notices({})
    print([each[:6] for each in said if "arrives as a copy" in each])
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.deepEqual(stdout.split('\n'), ["['item 2']", "['item 1']", "['item 2']", '[]', '[]'], stderr)
})

test('a map names what only its later items change', async (t) => {
  const node = await callNode(t)
  node.write({
    'stats.py': 'COUNTS = {"empty": 0}\nLIMITS = {"rows": [1000]}\n',
    'worker.py': `import sys, types, swarm
from _swarm_call import __main__ as worker
def piece(number, line):
    return types.SimpleNamespace(number=number, path=None, lines=line.split(), done=lambda text: print(text, file=results))
with open("results.txt", "w") as results:
    swarm.pieces = lambda: (piece(number, line) for number, line in enumerate(sys.stdin, 1))
    worker.main()
`,
    'main.py': `import base64, functools, os, subprocess, sys, tempfile, stats, swarm
from swarm._client import calls, functions, notices, results
skipped, words = [], ["a"]

def clean(log, row):
    if row["text"] is None:
        row["text"] = ""
        log.append(row["id"])
        skipped.append(row["id"])
        stats.COUNTS["empty"] += 1
    return len(row["text"]) + len(words) + len(stats.LIMITS)

items = calls.Items([{"id": at, "text": text} for at, text in enumerate(["a", "bc", None, "d"])], os.getcwd())
with tempfile.TemporaryDirectory() as folder:
    env = calls.Packed(functools.partial(clean, []), os.getcwd(), items).write(folder)
lines = [base64.b64encode(each).decode() for each in items.pickles]
given = f"{lines[0]} {lines[1]}\\n{lines[2]} {lines[3]}\\n"
subprocess.run([sys.executable, "worker.py"], input=given, text=True, env={**os.environ, **env}, check=True)
for line in open("results.txt"):
    for ended in results.loads(base64.b64decode(line.split()[1])):
        print(functions.value_of(ended), *notices.after(ended, "clean", {}), *ended.get("unreturned", ()), sep="|")
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  const rows = stdout.split('\n').map((line) => line.replaceAll(/clean modified | in the job[^|]*/g, '').split('|'))
  const bound = 'argument 1 of the partial'
  const last = ['3', bound, 'the variable `skipped`', 'the variable `stats.COUNTS`', bound]
  t.deepEqual(rows, [['3'], ['4'], ['2', 'argument 1', 'argument 1'], last], stderr)
})

test('a checked map has the same bytes for equal items, and yields nothing before it is complete', async (t) => {
  const node = await callNode(t)
  node.write({
    'worker.py': `import base64, os, tempfile, types, swarm
from _swarm_call import __main__ as worker
from swarm._client import calls
items, texts = calls.Items([-1], os.getcwd()), []
piece = types.SimpleNamespace(number=1, path=None, lines=[base64.b64encode(items.pickles[0])], done=texts.append)
swarm.pieces = lambda: [piece, piece]
with tempfile.TemporaryDirectory() as folder:
    os.environ |= calls.Packed(abs, os.getcwd(), items, is_checked=True).write(folder)
worker.main()
assert texts[0] == texts[1]
`,
    'main.py': `${MAP}second = lambda: 2
states = iter(["running", "stopped"])
node.wait_for = lambda path, **_: {**ask("GET", path), "state": next(states), "reason": ""}
print(next(swarm.map(abs, [1, 2, 3], check=0.5)))
`
  })
  t.like(await node.python(['worker.py']), { exitCode: 0, stderr: '' })
  t.regex((await node.python(['main.py'])).stderr, /ended before its results were checked: stopped/)
})
