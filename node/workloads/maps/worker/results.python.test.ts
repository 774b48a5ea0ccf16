/** A map returns everything that its pieces produce, and nothing else. */
import { existsSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs'
import type { RequestListener } from 'node:http'
import { basename, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import test from 'ava'
import { execa } from 'execa'
import { CHANGES_NOTE } from '../../../lease/environment/layer-names.ts'
import { setUp } from '../_maps.ts'

const PYTHON = ['python3', 'main.py']
const WORKER_PATH = `${import.meta.dirname}:${join(import.meta.dirname, '../../../python')}`

/** The contents of all returned files with this name. */
function contents(output: string, name: string): Buffer[] {
  const all = readdirSync(join(output, 'files'), { recursive: true, encoding: 'utf8' })
  return all.filter((path) => basename(path) === name).map((path) => readFileSync(join(output, 'files', path)))
}

test('printed text is in no result, and a failed piece has its own text and traceback in its log', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({
    'main.py': `
import logging, swarm
logging.basicConfig(filename='run.log', format='%(message)s')
print('loaded', flush=True)
for piece in swarm.pieces():
    print('begin', piece.word)
    piece.done(12 // (int(piece.word) - 3))
    print('end', flush=True)
    open('after-done', 'w').write(piece.word)
    logging.error(piece.word)
logging.error('over')
`
  })
  await begin(['1..5'], PYTHON)
  const view = await ended()
  t.like(view, { state: 'completed', done: 4, failed: 1 })
  t.regex(String(view.warnings), /^several pieces wrote (after-done|run\.log): .* files\/piece-N\/ has the others$/)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), '-6\n-12\n12\n6\n')
  const log = readFileSync(join(output, 'failed/piece-3.log'), 'utf8')
  for (const part of [/begin 3/, /Traceback/, /ZeroDivisionError/]) t.regex(log, part)
  t.notRegex(log, /begin [^3]/)
  t.deepEqual(contents(output, 'after-done').map(String).sort(), ['1', '2', '4', '5'])
  t.deepEqual(contents(output, 'run.log').map(String).sort(), ['1\n', '2\n', '4\n', '5\n'])
})

test('files that stay open come back whole, with what was in their buffers', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({
    'main.py': `
import gzip, swarm
with gzip.open('rows.gz', 'wt') as rows:
    for piece in swarm.pieces():
        rows.write(piece.word)
`
  })
  await begin(['1..4'], PYTHON)
  const view = await ended()
  t.like(view, { state: 'completed', done: 4 })
  t.regex(String(view.warnings), /keeps a file open/)
  const rows = contents(output, 'rows.gz').map((packed) => String(gunzipSync(packed)))
  t.deepEqual(rows.sort(), ['1', '2', '3', '4'])
})

for (const [what, program, reason] of [
  ['writes a file after its loop', `for p in swarm.pieces(): p.done(1)\nopen('sum', 'w')`, /wrote sum after its loop/],
  ['raises after its loop', 'for p in swarm.pieces(): p.done(1)\n1 / 0', /ZeroDivisionError/],
  ['takes all pieces first', 'for p in list(swarm.pieces()): p.done(1)', /called done\(\) after its loop/]
] as const)
  test(`a program that ${what} fails the map, also the second time`, async (t) => {
    const { write, begin, ended } = setUp(t)
    write({ 'main.py': `import swarm\n${program}` })
    for (const time of ['first', 'second']) {
      await begin(['1..2'], PYTHON)
      const view = await ended()
      t.is(view.state, 'failed', time)
      t.regex(view.reason, reason)
    }
  })

test('a file written after the loop fails the map, also if its worker leaves before the others', async (t) => {
  let isFirstHeld = true
  // Its pieces take so long that no other worker starts one a second time.
  const worker = (): RequestListener => {
    const given: string[] = []
    const answerTo = (url: string): object => {
      if (url === '/end') return { files: given[0]?.startsWith('0-') ? [] : ['skipped.json'] }
      const all = given.map((piece, at) => ({ piece, number: at + 1, exit: 0, ms: 1e9 }))
      const isHeld = isFirstHeld && given[0]?.startsWith('0-') === true
      return { worker: 'w', waiting: [], running: null, results: isHeld ? [] : all.slice(Number(/\d+/.exec(url))) }
    }
    return (req, res) =>
      void text(req).then((body) => {
        given.push(...(body.match(/(?<="piece":")[\d-]+/g) ?? []))
        setTimeout(() => res.end(`${JSON.stringify(answerTo(req.url ?? ''))}\n`), 50)
      })
  }
  const { node, begin, until, ended } = setUp(t, worker(), worker())
  await begin(['1..3'], ['true'])
  await until(({ done }) => done === 2 && node.running.length === 1)
  isFirstHeld = false
  t.regex((await ended()).reason, /wrote skipped.json after its loop/)
})

test('a file written after the loop fails the map, also if its worker is overtaken at the last piece', async (t) => {
  const { dir, write, begin, ended } = setUp(t)
  write({
    'main.py': `
import os, time, swarm
flag, is_slow = '${join(dir, '..', 'flag')}', False
for piece in swarm.pieces():
    if piece.number == 1 and os.path.exists(flag):
        os.remove(flag)
    elif piece.number == 1:
        is_slow = True
        os.mknod(flag)
        while os.path.exists(flag): time.sleep(0.02)
        time.sleep(2)
    piece.done(1)
if is_slow: open('skipped.json', 'w')
`
  })
  await begin(['1..3'], PYTHON)
  t.regex((await ended()).reason, /wrote skipped.json after its loop/)
})

test('the end of a map names changed packages, and a result that was only printed after the loop', async (t) => {
  const { node, write, begin, ended } = setUp(t)
  const bytes = Buffer.from(`${CHANGES_NOTE}six 1.17.0 instead of 1.16.0\nloaded\n`)
  Object.assign(node, { logs: () => [{ offset: 0, bytes }] })
  write({ 'main.py': 'import swarm\nprint(sum(int(piece.word) for piece in swarm.pieces()))' })
  await begin(['1..2'], PYTHON)
  const { warnings = [] } = await ended()
  t.regex(warnings[0] ?? '', /printed text, but a piece has no result/)
  t.deepEqual(warnings.slice(1), ['packages differ from those of the project: six 1.17.0 instead of 1.16.0'])
})

test('$SWARM_OUTPUT, links, odd names, background writers and /dev/stdout lose nothing', async (t) => {
  const { begin, ended, output } = setUp(t)
  const line = `echo a; echo b > /dev/stdout; echo 1 > "$SWARM_OUTPUT/same"; echo 2 > same; ln -s same link; ln -s gone dangling
    echo 3 > $'\\xfe'; echo 4 > $'\\xff'; (sleep 0.2; echo 5 > late) &`
  await begin(['x'], ['bash', '-c', line])
  t.regex(String((await ended()).warnings), /dangling is not returned/)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'a\nb\n')
  const names = ['same', 'work/same', 'link', '%FE', '%FF', 'late']
  t.is(names.map((name) => readFileSync(join(output, 'files', name), 'utf8')).join(''), '1\n2\n2\n3\n4\n5\n')
})

test('a piece ends with its last process, also one that has left its session and its output', async (t) => {
  const { begin, ended, output } = setUp(t)
  await begin(['x'], ['sh', '-c', `setsid sh -c 'sleep 1; echo done > late' > /dev/null 2>&1 &`])
  t.like(await ended(), { done: 1, warnings: [] })
  t.is(readFileSync(join(output, 'files/late'), 'utf8'), 'done\n')
})

test("a piece's empty directories and caches return, and a run that makes none removes them", async (t) => {
  const { node, write, begin, ended, output } = setUp(t)
  node.room = 1
  write({ 'in/a': '', 'in/b': '' })
  const returned = (): string[] => readdirSync(join(output, 'files'), { recursive: true, encoding: 'utf8' }).sort()
  const line = 'mkdir -p .cache plots/{/} "$SWARM_OUTPUT/logs"; touch .cache/{/}; rm {}'
  await begin(['in/*'], ['sh', '-c', line])
  t.like(await ended(), { done: 2, warnings: [] })
  t.deepEqual(returned(), ['.cache', '.cache/a', '.cache/b', 'logs', 'plots', 'plots/a', 'plots/b'])
  await begin(['in/*'], ['touch', '{/}'])
  await ended()
  t.deepEqual(returned(), ['a', 'b'])
})

test("a piece's files and directories keep their times, and its files their modes", async (t) => {
  const { begin, ended, output } = setUp(t)
  await begin(['x'], ['sh', '-c', 'mkdir d; touch -d @1700000000.5 d/f; chmod 640 d/f; touch -d @1700000001.25 d'])
  await ended()
  t.like(statSync(join(output, 'files/d/f')), { mtimeMs: 1_700_000_000_500, mode: 0o100640 })
  t.is(statSync(join(output, 'files/d')).mtimeMs, 1_700_000_001_250)
})

/** Answers each piece with a file that is longer than announced. */
function brokenWorker(): RequestListener {
  const results: object[] = []
  return (req, res) => {
    const { url = '' } = req
    if (url.startsWith('/content')) res.end('longer than announced')
    else if (url.startsWith('/results'))
      res.end(`${JSON.stringify({ worker: 'w', waiting: [], running: null, results })}\n`)
    else
      void text(req).then((body) => {
        const piece = /"piece":"([\d-]+)"/.exec(body)?.[1]
        if (url === '/pieces') results.push({ piece, number: 1, exit: 0, files: [{ path: 'a', bytes: 1 }] })
        res.end()
      })
  }
}

test('after three workers in a row whose results cannot be collected, the map ends with the reason', async (t) => {
  // Replacements are broken too: a sound one could finish the map before the third worker is given up.
  const { node, begin, ended } = setUp(t, ...Array.from({ length: 12 }, brokenWorker))
  node.room = 3
  await begin(['1..6'], ['echo', '{}'])
  const view = await ended()
  t.like(view, { state: 'failed', done: 0 })
  t.regex(view.reason, /^3 workers in a row were dropped, .* cannot be collected: the worker sent more/)
})

test('a worker whose results cannot be collected is given up with the reason, and another does its pieces', async (t) => {
  const { node, begin, ended, output } = setUp(t, brokenWorker())
  node.room = 1
  await begin(['7..7'], ['echo', '{}'])
  const view = await ended()
  t.like(view, { state: 'completed', done: 1 })
  t.regex(String(view.warnings), /dropped, because its results cannot be collected: the worker sent more/)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), '7\n')
})

test('more than 10,000 files are collected, and beyond the limit none, with the reason', async (t) => {
  const { dir } = setUp(t)
  const program = `
import os, _swarm_map_files as files
for folder in ('work', 'sent', 'output', 'kept'): os.mkdir(folder)
workspace = files.Workspace(*map(os.path.abspath, ('work', 'sent', 'output')))
def collect(count):
    for number in range(count): open(f'output/{number}', 'w').close()
    print(len(workspace.collect('kept', [], [])['files']))
collect(10_050)
files.MAX_FILES = 2
collect(3)
`
  const env = { PYTHONPATH: WORKER_PATH, PYTHONDONTWRITEBYTECODE: '1' }
  const { stdout, stderr } = await execa('python3', ['-c', program], { cwd: dir, env, reject: false })
  t.is(stdout, '10050')
  t.regex(stderr, /it wrote 3 files, and the limit is 2/)
  t.deepEqual(readdirSync(join(dir, 'output')), [])
})

test("all that a program prints reaches its job's log, however much it is", async (t) => {
  const program = `
import threading
from _swarm_map_program import Program
ended = threading.Event()
line = "head -c 20000000 /dev/zero >&2; echo end >&2"
program = Program(["sh", "-c", line], {"PATH": "/usr/bin:/bin"}, open("/dev/null", "rb"), "/dev/null", ended.set)
assert ended.wait(60)
program.close()
`
  const env = { PYTHONPATH: WORKER_PATH, PYTHONDONTWRITEBYTECODE: '1' }
  const { stderr } = await execa('python3', ['-c', program], { env })
  t.deepEqual([stderr.length, stderr.slice(-3)], [20_000_003, 'end'])
})

test('files of the program that are named like modules of Python do not break the worker', async (t) => {
  const { write, begin, ended } = setUp(t)
  write({ 'inspect.py': 'raise SystemExit(1)', 'tokenize.py': 'raise SystemExit(1)' })
  await begin(['a'], ['true'])
  t.like(await ended(), { state: 'completed', done: 1 })
})

test("pieces get the user's PORT, although their worker has its own", async (t) => {
  const { begin, ended, output } = setUp(t)
  await begin(['a'], ['sh', '-c', 'echo "{} $PORT"'], { env: { PORT: '5432' } })
  await ended()
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'a 5432\n')
})

test('an input in a linked folder is no result', async (t) => {
  const { write, begin, ended, dir, output } = setUp(t)
  write({ 'v2/a.txt': 'a\n', '.swarmignore': 'v2/a.txt' })
  symlinkSync('v2', join(dir, 'latest'))
  await begin(['latest/*.txt'], ['cat', '{}'])
  t.like(await ended(), { state: 'completed', done: 1 })
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'a\n')
  t.false(existsSync(join(output, 'files')))
})

test("a piece that changes a file of the job's setup ends its worker, so that no other piece sees the change", async (t) => {
  const { node, write, begin, ended, dir, output } = setUp(t)
  const root = join(dir, '..')
  // One worker gets both pieces. Its replacement must find room at once, since a fake job that waits never starts.
  Object.defineProperty(node, 'room', { get: () => (existsSync(join(root, 'ran')) ? Infinity : 1) })
  const marks = Object.fromEntries([1, 2, 3, 4, 5, 6].map((job) => [join(root, `j-${job}`, 'state'), [1]]))
  write({ state: 'setup', '../dev/shm/.swarm-prepared': JSON.stringify(marks) })
  const program = 'echo " $0" >> state; cat state; touch "$SWARM_ROOT/ran"'
  await begin(['1..2'], ['sh', '-c', program, '{}'], { env: { SWARM_ROOT: root } })
  t.like(await ended(), { state: 'completed', done: 2 })
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'setup 1\nsetup 2\n')
  t.true(node.submitted.length > 1)
})
