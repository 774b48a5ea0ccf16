/** Jobs that start before each other's results are applied. */
import fs from 'node:fs'
import { join, relative } from 'node:path'
import test from 'ava'
import { Machine, readTree, type Tree, writeTree } from './_machine.ts'
import { isComplete, remainingOfRivals } from './apply.ts'
import { LARGE_BYTES } from './large-files.ts'
import { readWritten } from './ledger.ts'

const UNASKED = { isRequested: false }
const deleting = (name: string): Tree => ({ 'swarm-deleted.txt': `${name}\n` })

const PAIRS: Record<string, { earlier: Tree; later: Tree; expected: Tree; fits: boolean }> = {
  'other files': { earlier: { a: '1' }, later: { b: '2' }, expected: { log: 'head\n', a: '1', b: '2' }, fits: true },
  'equal rows': {
    earlier: { log: 'head\nok\n' },
    later: { log: 'head\nok\n' },
    expected: { log: 'head\nok\nok\n' },
    fits: true
  },
  'the same new content': { earlier: { log: 'new' }, later: { log: 'new' }, expected: { log: 'new' }, fits: true },
  'a cache': {
    earlier: { '.cache/a': '1' },
    later: { '.cache/a': '1' },
    expected: { log: 'head\n', '.cache/a': '1' },
    fits: true
  },
  'two versions': {
    earlier: { log: '1', a: '1' },
    later: { log: '2', b: '2' },
    expected: { log: '2', a: '1', b: '2' },
    fits: false
  },
  'equal rows of a new file': {
    earlier: { rows: 'ok\n' },
    later: { rows: 'ok\n' },
    expected: { log: 'head\n', rows: 'ok\n' },
    fits: false
  },
  'rows, and then a new version': {
    earlier: { log: 'head\n1' },
    later: { log: '2' },
    expected: { log: '2' },
    fits: false
  },
  'a new version, and then rows': {
    earlier: { log: '1' },
    later: { log: 'head\n2' },
    expected: { log: 'head\n2' },
    fits: false
  },
  'a deletion, and then a version': {
    earlier: deleting('log'),
    later: { log: '2' },
    expected: { log: '2' },
    fits: false
  },
  'a version, and then a deletion': { earlier: { log: '1' }, later: deleting('log'), expected: {}, fits: false },
  'one file moved to two places': {
    earlier: { ...deleting('log'), a: 'head\n' },
    later: { ...deleting('log'), b: 'head\n' },
    expected: { a: 'head\n', b: 'head\n' },
    fits: false
  }
}

for (const [title, { earlier, later, expected, fits }] of Object.entries(PAIRS))
  test(`two jobs give one project in any order of their applies: ${title}`, async (t) => {
    for (const order of ['as submitted', 'reversed', 'at once']) {
      using machine = new Machine({ log: 'head\n' })
      const jobs = [await machine.run([earlier]), await machine.run([later])]
      const applies = []
      for (const job of order === 'reversed' ? jobs.toReversed() : jobs) {
        applies.push(job.apply(UNASKED).then((files) => isComplete(files, job.record, false)))
        if (order !== 'at once') await applies.at(-1)
      }
      t.deepEqual((await Promise.all(applies)).toSorted(), [fits, true], order)
      t.deepEqual(readTree(machine.project), expected, order)
    }
  })

test("rows go into the user's open file after a yes, arrive once, and are undone from the end", async (t) => {
  using machine = new Machine({ log: 'head\n' })
  const log = fs.openSync(join(machine.project, 'log'), 'a')
  t.teardown(() => fs.closeSync(log))
  const a = await machine.run([{ log: 'head\na\n' }])
  const b = await machine.run([{ log: 'head\nb\n' }])
  t.like(await a.apply({ confirm: async () => false }), [{ reason: 'unconfirmed', questions: ['source'] }])
  const confirm = async (): Promise<boolean> => fs.writeSync(log, 'hers\n') > 0
  t.like(await a.apply({ confirm }), [{ action: 'append' }])
  t.like(await b.apply(), [{ action: 'append' }])
  t.like(await a.apply(), [{ action: 'same' }])
  t.like(await a.undo(), [{ action: 'keep', reason: 'changed' }])
  t.deepEqual(readTree(machine.project), { log: 'head\nhers\na\nb\n' })
  for (const job of [b, a]) t.like(await job.undo(), [{ action: 'restore' }])
  fs.writeSync(log, 'last\n')
  t.deepEqual(readTree(machine.project), { log: 'head\nhers\nlast\n' })
})

test("the user's rows beneath those of a job stay hers: no job replaces them, or gets them unasked", async (t) => {
  using machine = new Machine({ log: 'head\n' })
  const a = await machine.run([{ log: 'head\na\n' }])
  const b = await machine.run([{ log: 'new' }])
  fs.appendFileSync(join(machine.project, 'log'), 'hers\n')
  await a.apply(UNASKED)
  t.is(readWritten(machine.dataDir, machine.project).size, 0)
  t.like(await b.apply(UNASKED), [{ action: 'keep', reason: 'changed' }])
})

test('rows do not arrive again after the user has copied or sorted them', async (t) => {
  using machine = new Machine({ copied: 'head\n', sorted: 'head\n' })
  const job = await machine.run([{ copied: 'head\nb\na\n', sorted: 'head\nb\na\n' }])
  writeTree(machine.project, { copied: 'head\nb\na\n' })
  await job.apply()
  writeTree(machine.project, { sorted: 'head\na\nb\n' })
  await job.apply()
  t.deepEqual(readTree(machine.project), { copied: 'head\nb\na\n', sorted: 'head\na\nb\n' })
})

test("a job's result adds only the rows that its backup lacked", async (t) => {
  using machine = new Machine({ log: 'head\n' })
  const job = await machine.run([{ log: 'head\n1\n' }, { log: 'head\n1\n2\n' }])
  await job.apply({ folders: job.folders.slice(0, 1), doubts: ['incomplete'] })
  await job.apply({ folders: job.folders.slice(1) })
  t.deepEqual(readTree(machine.project), { log: 'head\n1\n2\n' })
  await job.undo()
  t.deepEqual(readTree(machine.project), { log: 'head\n' })
})

test('rows arrive in a large file, and the result that it came from keeps its own version', async (t) => {
  t.timeout(300_000)
  using machine = new Machine()
  const returning = async (rows: string) => {
    const job = await machine.run([{ table: '' }])
    const file = join(job.folders[0]!, 'table')
    fs.truncateSync(file, LARGE_BYTES)
    fs.appendFileSync(file, rows)
    return job
  }
  const first = await returning('')
  await first.apply()
  for (const job of [await returning('a'), await returning('b')]) await job.apply(UNASKED)
  t.is(fs.readFileSync(join(machine.project, 'table')).subarray(LARGE_BYTES).toString(), 'ab')
  t.is(fs.statSync(join(first.folders[0]!, 'table')).size, LARGE_BYTES)
})

test("an explicit apply asks for an overlapping job's file each time, and finds what remains of that job", async (t) => {
  using machine = new Machine()
  const a = await machine.run([{ 'out/model': 'a' }])
  const b = await machine.run([{ 'out/model': 'b', 'out/step-9': 'b', 'other/log': 'b' }])
  await b.apply()
  for (const _ of ['once', 'again']) {
    const files = await a.apply()
    t.like(files, [{ action: 'replace', questions: ['overlap'] }])
    const [remaining = []] = remainingOfRivals(machine.dataDir, a.record, files).values()
    t.deepEqual(
      remaining.map((path) => relative(machine.project, path)),
      ['out/step-9']
    )
    await b.apply()
  }
  writeTree(machine.project, { 'out/model': 'hers' })
  t.like(await a.apply(), [{ action: 'keep', reason: 'changed' }])
})

test('two jobs that have moved one file overlap, even if the user has deleted it', async (t) => {
  using machine = new Machine({ task: 'x' })
  const first = await machine.run([{ ...deleting('task'), first: 'x' }], { pending: { isYes: true, isStrict: true } })
  const second = await machine.run([{ ...deleting('task'), second: 'x' }])
  fs.rmSync(join(machine.project, 'task'))
  t.true(isComplete(await first.apply({ isRequested: false }), first.record, false))
  t.false(isComplete(await second.apply({ isRequested: false }), second.record, false))
})
