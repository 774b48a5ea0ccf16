/** A loop over `swarm.pieces()` gives each piece its own result, or the user is told. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { setUp } from '../_maps.ts'

test('the end of an iteration of the loop does not replace the result that a thread is sending', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({
    'main.py': `
import threading, swarm
for piece in swarm.pieces():
    sent, finish = threading.Event(), piece._finish
    def slowly(status, data, sent=sent, finish=finish):
        finish(status, data)
        if data:
            sent.set()
            threading.Event().wait(0.2)
    piece._finish = slowly
    threading.Thread(target=piece.done, args=(piece.word,)).start()
    sent.wait()
`
  })
  await begin(['1..2'], ['python3', 'main.py'])
  t.is((await ended()).state, 'completed')
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), '1\n2\n')
})

test('a forked process can answer, $SWARM_PIECE follows the loop, and {} and a pipe get a warning', async (t) => {
  const { node, write, begin, ended, output } = setUp(t)
  node.room = 1
  write({
    'main.py': `
import os, swarm
for piece in swarm.pieces():
    if os.fork() == 0:
        piece.done(piece.word + os.environ['SWARM_PIECE'])
        os._exit(0)
    os.wait()
`
  })
  await begin(['x', 'y'], ['sh', '-c', 'python3 main.py {} | cat'])
  const { state, warnings } = await ended()
  t.is(state, 'completed')
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'x1\ny2\n')
  for (const part of [/\{\} stays its first piece/, /does not pass through the \|/]) t.regex(String(warnings), part)
})

test('a result that would lose its labels as a list is rejected', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({
    'main.py': `
import swarm
class Series:
    def __init__(self, values): self.values = values
    def __len__(self): return len(self.values)
    def keys(self): return self.values.keys()
    def tolist(self): return list(self.values.values())
for piece in swarm.pieces():
    try:
        piece.done(Series({0 if piece.word == 'plain' else 'cat': 7}))
    except TypeError as error:
        piece.done(str(error))
`
  })
  await begin(['plain', 'labelled'], ['python3', 'main.py'])
  t.is((await ended()).state, 'completed')
  t.regex(readFileSync(join(output, 'results.txt'), 'utf8'), /^\[7\]\n.* Series with labels: .*to_dict/)
})

test('piece.lines has the rows of a CSV file, as the csv module reads the whole file', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({
    'table.csv': '\uFEFFid,text\r\n1,"two\nlines"\r\n2,5" disk\r\n3,"a ""b""\r\n\r\nc"\r\n4,""',
    'main.py': `
import csv, swarm
for piece in swarm.pieces():
    piece.done([row['text'] for row in csv.DictReader(piece.lines)])
`
  })
  for (const more of [{}, { chunk: 3, header: true }]) {
    await begin(['table.csv'], ['python3', 'main.py'], more)
    t.is((await ended()).state, 'completed')
    const lines = readFileSync(join(output, 'results.txt'), 'utf8').trim().split('\n')
    const texts = lines.flatMap((line) => JSON.parse(line) as string[])
    t.deepEqual(texts, ['two\nlines', '5" disk', 'a "b"\r\n\r\nc', ''])
  }
})

test('piece.text reads UTF-16 with a byte-order mark, and refuses it without one', async (t) => {
  const { dir, write, begin, ended, output } = setUp(t)
  writeFileSync(join(dir, 'marked.txt'), '\uFEFFZürich', 'utf16le')
  writeFileSync(join(dir, 'unmarked.txt'), 'Bern', 'utf16le')
  write({
    'main.py': `
import swarm
for piece in swarm.pieces():
    try:
        piece.done(piece.text)
    except ValueError as error:
        piece.done(str(error))
`
  })
  await begin(['marked.txt', 'unmarked.txt'], ['python3', 'main.py'])
  t.is((await ended()).state, 'completed')
  t.regex(readFileSync(join(output, 'results.txt'), 'utf8'), /^Zürich\n.*unmarked\.txt is not UTF-8 text/)
})

test('piece.lines has the rows of a TSV file, with and without quoting', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({
    'quoted.tsv': 'id\ttext\n1\t"two\nlines"\n',
    'plain.tsv': 'id\ttext\n1\t"Come in.\n2\tSit down."\n',
    'main.py': 'import swarm\nfor piece in swarm.pieces():\n    piece.done(piece.lines[1:])\n'
  })
  for (const more of [{}, { chunk: 3, header: true }]) {
    await begin(['quoted.tsv', 'plain.tsv'], ['python3', 'main.py'], more)
    t.is((await ended()).state, 'completed')
    const lines = readFileSync(join(output, 'results.txt'), 'utf8').trim().split('\n')
    const rows = lines.flatMap((line) => JSON.parse(line) as string[])
    t.deepEqual(rows, ['1\t"two\nlines"', '1\t"Come in.', '2\tSit down."'])
  }
})

test('a worker that is lost in its loop gets a warning, since it may have held back results', async (t) => {
  const { write, begin, until, ended, node, dir } = setUp(t)
  node.room = 1
  write({
    'main.py': `
import os, time, swarm
for piece in swarm.pieces():
    while piece.word == '2' and not os.path.exists(os.environ['GO']):
        time.sleep(0.02)
    piece.done(piece.word)
`
  })
  await begin(['1..2'], ['python3', 'main.py'], { env: { GO: join(dir, 'go') } })
  const { workers, warnings } = await until(({ done }) => done === 1)
  t.deepEqual(warnings, [])
  node.end(workers.find(({ done, state }) => done > 0 || state === 'ready')?.job ?? '', 'driver-lost')
  await until((view) => (view.warnings ?? []).length > 0)
  write({ go: '' })
  const end = await ended()
  t.is(end.state, 'completed')
  t.regex(end.warnings?.join() ?? '', /a worker was lost before its loop/)
})

test('a second loop, which would get no pieces, fails the map', async (t) => {
  const { write, begin, ended } = setUp(t)
  write({
    'main.py': `
import swarm
for model in ('small', 'large'):
    for piece in swarm.pieces():
        piece.done(model)
`
  })
  await begin(['one'], ['python3', 'main.py'])
  const { state, reason } = await ended()
  t.is(state, 'failed')
  t.regex(reason, /a second loop over swarm\.pieces\(\)/)
})

test('a piece that is left unfinished for a new loop fails, and the other pieces go on', async (t) => {
  const { node, write, begin, ended, output } = setUp(t)
  node.room = 1
  write({
    'main.py': `
import swarm
def work():
    for piece in swarm.pieces():
        piece.done(6 // int(piece.word))
while True:
    try:
        work()
        break
    except ZeroDivisionError:
        pass
`
  })
  await begin(['2', '0', '3'], ['python3', 'main.py'])
  const { done, failed, failures } = await ended()
  t.deepEqual({ done, failed }, { done: 2, failed: 1 })
  t.regex(JSON.stringify(failures), /left its loop/)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), '3\n2\n')
})

test('the warnings of workers are repeated as long as results are reused', async (t) => {
  const { write, begin, ended } = setUp(t)
  write({
    'main.py': `
import swarm
for piece in swarm.pieces():
    print(piece.word) if piece.word == 'printed' else piece.done(piece.word)
`
  })
  const isWarned = []
  for (const word of ['printed', 'printed', 'printed', 'returned', 'returned']) {
    await begin([word], ['python3', 'main.py'])
    isWarned.push(/a piece has no result/.test(String((await ended()).warnings)))
  }
  t.deepEqual(isWarned, [true, true, true, false, false])
})

test('files from before the loop stay for all pieces, and are returned once', async (t) => {
  const { node, write, begin, ended, output } = setUp(t)
  node.room = 1
  write({
    'sent.txt': 'sent',
    'main.py': `
import glob, os, pathlib, swarm
os.makedirs('refs')
for name in ('refs/a', 'refs/b', 'sent.txt', 'last'):
    pathlib.Path(name).write_text('0')
for piece in swarm.pieces():
    if piece.word != '1':
        pathlib.Path('last').write_text(piece.word)
    piece.done(f"{len(glob.glob('refs/*'))} {pathlib.Path('sent.txt').read_text()}")
`
  })
  await begin(['1..3'], ['python3', 'main.py'])
  t.is((await ended()).state, 'completed')
  const read = (name: string) => readFileSync(join(output, name), 'utf8')
  t.is(read('results.txt'), '2 0\n2 0\n2 0\n')
  t.deepEqual(['files/refs/a', 'files/last', 'files/piece-2/last', 'files/piece-3/last'].map(read), [
    '0',
    '0',
    '2',
    '3'
  ])
  t.deepEqual(readdirSync(join(output, 'files/piece-3')), ['last'])
})

test('a program that starts again does not find the files from before its earlier loop', async (t) => {
  const { node, write, begin, ended, output } = setUp(t)
  node.room = 1
  write({
    'main.py': `
import pathlib, swarm
with open('setup', 'a') as file:
    file.write('x')
for piece in swarm.pieces():
    piece.done(pathlib.Path('setup').read_text())
    if piece.word == '2':
        break
`
  })
  await begin(['1..4'], ['python3', 'main.py'])
  t.is((await ended()).state, 'completed')
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'x\nx\nx\nx\n')
})

test('files from before the loop are returned although the first attempt of a piece fails', async (t) => {
  const { node, write, begin, ended, output } = setUp(t)
  node.room = 1
  write({
    'main.py': `
import pathlib, swarm
pathlib.Path('labels').write_text('cat')
for at, piece in enumerate(swarm.pieces()):
    piece.done(piece.word) if at else piece.failed('timeout')
`
  })
  await begin(['1..3'], ['python3', 'main.py'])
  t.like(await ended(), { state: 'completed', failed: 0 })
  t.deepEqual(readdirSync(join(output, 'files')), ['labels'])
})

test('files from before the loop outlast the input of the piece that returned them', async (t) => {
  const { node, write, begin, ended, output } = setUp(t)
  node.room = 1
  write({
    'main.py': `
import pathlib, swarm, uuid
pathlib.Path('labels').write_text('cat')
for piece in swarm.pieces():
    piece.done(f'{piece.word} {uuid.uuid4()}')
`
  })
  const run = async (inputs: string): Promise<string[]> => {
    await begin([inputs], ['python3', 'main.py'])
    t.is((await ended()).state, 'completed')
    t.deepEqual(readdirSync(join(output, 'files')), ['labels'])
    return readFileSync(join(output, 'results.txt'), 'utf8').trimEnd().split('\n')
  }
  const first = await run('1..4')
  const second = await run('2..4')
  t.regex(second[0] ?? '', /^2 /)
  t.deepEqual(second.slice(1), first.slice(2))
  t.deepEqual(await run('2..4'), second)
  t.deepEqual(await run('2..3'), second.slice(0, 2))
})

test('after SIGTERM to its worker, a program leaves its loop and can save, and its piece is not done', async (t) => {
  const { write, begin, maps, dir } = setUp(t)
  const saved = join(dir, '../saved')
  write({
    'main.py': `
import os, signal, sys, time, swarm
worker = os.getppid()
for piece in swarm.pieces():
    os.kill(worker, signal.SIGTERM)
    while os.getppid() == worker:
        time.sleep(0.01)
    piece.done("half a result")
open(sys.argv[1], "w").close()
`
  })
  await begin(['one'], ['python3', 'main.py', saved])
  for (let tries = 0; tries < 2000 && !existsSync(saved); tries++) await delay(50)
  t.true(existsSync(saved))
  t.like(await maps.view('test'), { done: 0, failed: 0 })
})
