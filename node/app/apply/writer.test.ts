import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { basename, join, relative } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import test, { type ExecutionContext } from 'ava'
import { copyToNewFolder } from '../../files/transfer/output-folder.ts'
import { stampOf, statOf, typeOf, versionOf } from '../../files/tree/disk.ts'
import { scanTree } from '../../files/data/scan.ts'
import { type Job, Machine, readTree, type Tree, writeTree } from './_machine.ts'
import { Journal, withJournal } from './journal.ts'
import { isSameFile, LARGE_BYTES } from './large-files.ts'
import type { Decision } from './plan.ts'
import { writePlan } from './writer.ts'

const HOUR_MS = 3_600_000

async function decisionFor(path: string, from: string): Promise<Decision> {
  const here = statOf(path)
  const returned = statOf(from)
  const local = here && { type: typeOf(here), version: await versionOf(path), stamp: stampOf(here), isChanged: false }
  const { mode = 0, mtimeMs = 0 } = returned ?? {}
  const action = from === '' ? 'delete' : local === undefined ? 'add' : 'replace'
  const type = returned === undefined ? local?.type : typeOf(returned)
  return { path, from, type, version: await versionOf(from), mode, mtimeMs, action, questions: [], local } as Decision
}

/** Returns a function that deletes and writes these names, as planned now. */
async function plan(machine: Machine, job: Job, deleted: string[], written: string[] = []) {
  const files = await Promise.all([
    ...written.map(async (name) => await decisionFor(join(machine.project, name), join(job.folders[0] ?? '', name))),
    ...deleted.map(async (name) => await decisionFor(join(machine.project, name), ''))
  ])
  const lock = { dataDir: machine.dataDir, job: job.record.job, onWait: () => {} }
  return async (): Promise<Decision[]> => await withJournal(lock, async (journal) => await writePlan(files, journal))
}

function outcomes(machine: Machine, files: ReadonlyArray<{ path: string; action: string; reason?: string }>): Tree {
  return Object.fromEntries(
    files.map(({ path, action, reason }) => [relative(machine.project, path), reason ?? action])
  )
}

const inResult = (job: Job, name: string): string => join(job.folders[0] ?? '', name)
const setTime = (path: string, ms: number): void => fs.utimesSync(path, ms / 1000, ms / 1000)

const DELETIONS: Record<string, { before: Tree; deleted: string[]; result: Tree }> = {
  'a file and a link': { before: { a: 'old', b: '-> a' }, deleted: ['a', 'b'], result: {} },
  'a tree': { before: { 'a/b/c': 'old', 'a/d': '/' }, deleted: ['a', 'a/b', 'a/b/c', 'a/d'], result: {} },
  'a file that becomes a directory': { before: { a: 'old' }, deleted: ['a'], result: { 'a/b/c': 'new' } },
  'a file that becomes an empty directory': { before: { a: 'old' }, deleted: ['a'], result: { a: '/' } },
  'a link that becomes a directory': { before: { a: '-> .' }, deleted: ['a'], result: { 'a/b': 'new' } },
  'a directory that becomes a file': { before: { 'a/b': 'old' }, deleted: ['a', 'a/b'], result: { a: 'new' } },
  'a directory that becomes a link': { before: { 'a/b': 'old' }, deleted: ['a', 'a/b'], result: { a: '-> .' } }
}

for (const [name, { before, deleted, result }] of Object.entries(DELETIONS))
  test(`a deletion is applied and undone: ${name}`, async (t) => {
    using machine = new Machine(before)
    const job = await machine.run([result])
    const files = await (await plan(machine, job, deleted, Object.keys(result)))()
    t.false(files.some(({ action }) => action === 'keep'))
    t.deepEqual(readTree(machine.project), result)
    t.deepEqual(await job.undo(true), await job.undo())
    t.deepEqual(readTree(machine.project), before)
    t.deepEqual(await job.undo(), [])
  })

test('a file that is edited after the plan is not deleted, and its directory stays', async (t) => {
  using machine = new Machine({ 'out/a': 'old', 'out/b': 'old' })
  const job = await machine.run([{}])
  const apply = await plan(machine, job, ['out', 'out/a', 'out/b'])
  writeTree(machine.project, { 'out/a': 'mine' })
  t.deepEqual(outcomes(machine, await apply()), { out: 'same', 'out/a': 'changed', 'out/b': 'delete' })
  t.deepEqual(outcomes(machine, await job.undo()), { 'out/b': 'restore' })
  t.deepEqual(readTree(machine.project), { 'out/a': 'mine', 'out/b': 'old' })
})

function createDatabase(path: string, table: string): void {
  using database = new DatabaseSync(path)
  database.exec(`create table ${table} (name)`)
}

/** Starts a program that has read the database and is idle, so that it holds no lock. Returns what ends it. */
async function holdOpen(t: ExecutionContext, path: string): Promise<() => Promise<unknown>> {
  const code = `globalThis.db = new (require('node:sqlite').DatabaseSync)(process.argv[1])
    db.exec('select * from sqlite_master'); console.log(); process.stdin.resume()`
  const child = spawn(process.execPath, ['-e', code, path])
  t.teardown(() => child.kill())
  await once(child.stdout, 'data')
  return async () => {
    child.stdin.end()
    await once(child, 'exit')
  }
}

test('a database that a program has open is not replaced, deleted or restored', async (t) => {
  using machine = new Machine()
  const path = join(machine.project, 'runs.db')
  createDatabase(path, 'old')
  const job = await machine.run([{ 'runs.db-wal': '', log: 'new' }])
  createDatabase(inResult(job, 'runs.db'), 'new')
  const old = fs.readFileSync(path)
  let close = await holdOpen(t, path)
  t.deepEqual(outcomes(machine, await (await plan(machine, job, ['runs.db']))()), { 'runs.db': 'open' })
  t.deepEqual(outcomes(machine, await job.apply()), { log: 'add', 'runs.db': 'open', 'runs.db-wal': 'open' })
  t.deepEqual(fs.readFileSync(path), old)
  await close()
  t.like(outcomes(machine, await job.apply()), { 'runs.db': 'replace' })
  close = await holdOpen(t, path)
  t.like(outcomes(machine, await job.undo()), { log: 'remove', 'runs.db': 'open' })
  await close()
  await job.undo()
  t.deepEqual(fs.readFileSync(path), old)
})

const MAKEFILE = 'a: source\n\tcp source a\nb: a\n\tcp a b\nlocal: b\n\tcp b local\n'
const hasMake = spawnSync('make', ['--version']).status === 0
const makeTest = hasMake ? test : test.skip
const needsMake = hasMake ? '' : '[needs make] '

/** The targets that `make` rebuilds. */
function make(machine: Machine, target: string): string[] {
  const { stdout } = spawnSync('make', [target], { cwd: machine.project, encoding: 'utf8' })
  return stdout.match(/(?<=^cp \w+ )\w+$/gm) ?? []
}

function built(): Machine {
  const machine = new Machine({ Makefile: MAKEFILE, a: 'old', b: 'old', source: 'new' })
  for (const [at, name] of ['a', 'b', 'source'].entries()) setTime(join(machine.project, name), 1e12 + at * 1000)
  return machine
}

for (const [clock, offsetMs] of Object.entries({ right: 0, behind: -20_000, ahead: HOUR_MS }))
  for (const [b, expected] of Object.entries({ new: [], old: [], stale: ['b'] }))
    makeTest(`${needsMake}make rebuilds what the job has not: the clock is ${clock}, and b is ${b}`, async (t) => {
      using machine = built()
      writeTree(machine.project, { source: 'edited' })
      const job = await machine.run([{ a: 'new', b }])
      setTime(inResult(job, 'a'), Date.now() + offsetMs)
      setTime(inResult(job, 'b'), Date.now() + offsetMs + (b === 'stale' ? -500 : 500))
      await job.apply()
      t.true(['a', 'b'].every((name) => fs.statSync(join(machine.project, name)).mtimeMs <= Date.now()))
      t.deepEqual(make(machine, 'b'), expected)
    })

makeTest(`${needsMake}after an undo, nothing stale looks fresh`, async (t) => {
  for (const buildsOnIt of [false, true]) {
    using machine = built()
    const job = await machine.run([{ a: 'new', b: 'new' }])
    await job.apply()
    machine.nextFileTime()
    if (buildsOnIt) t.deepEqual(make(machine, 'local'), ['local'])
    await job.undo()
    t.deepEqual(make(machine, 'local'), buildsOnIt ? ['local'] : ['a', 'b', 'local'])
  }
})

test('modes follow the umask, and directories keep their times', async (t) => {
  using machine = new Machine({ replaced: 'old' })
  fs.chmodSync(join(machine.project, 'replaced'), 0o640)
  const job = await machine.run([{ 'out/plain': '', 'out/tool': '#!', 'private/key': '', empty: '/', replaced: 'new' }])
  fs.chmodSync(inResult(job, 'private/key'), 0o600)
  fs.chmodSync(inResult(job, 'private'), 0o700)
  for (const name of ['out', 'empty']) setTime(inResult(job, name), 1e12)
  // A worker thread cannot change its umask.
  const code = `process.umask(0o002)
    const { applyResult } = await import(${JSON.stringify(new URL('apply.ts', import.meta.url).href)})
    await applyResult({ ...JSON.parse(process.argv[1]), doubts: [], providers: [], env: {}, findPinned: async () => [], confirm: async () => true })`
  const options = JSON.stringify({ dataDir: machine.dataDir, record: job.record, folders: job.folders })
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', code, options])
  t.is(status, 0, String(stderr))
  const modes = { out: 0o775, 'out/plain': 0o664, 'out/tool': 0o775, empty: 0o775, replaced: 0o640 }
  for (const [name, mode] of Object.entries({ ...modes, private: 0o700, 'private/key': 0o600 }))
    t.is(fs.statSync(join(machine.project, name)).mode & 0o777, mode, name)
  for (const name of ['out', 'empty']) t.is(fs.statSync(join(machine.project, name)).mtimeMs, 1e12, name)
})

/** The file is sparse. */
function writeLarge(path: string, start: string): void {
  fs.writeFileSync(path, start)
  fs.truncateSync(path, LARGE_BYTES)
}

function startOf(path: string): string {
  if (!fs.existsSync(path)) return 'nothing'
  const fd = fs.openSync(path, 'r')
  const start = Buffer.alloc(1)
  fs.readSync(fd, start)
  fs.closeSync(fd)
  return start.toString()
}

async function train(machine: Machine, start: string): Promise<Job> {
  const job = await machine.run([{}])
  writeLarge(inResult(job, 'model.pt'), start)
  return job
}

function canClone(): boolean {
  using machine = new Machine()
  try {
    fs.writeFileSync(join(machine.tmp, 'a'), 'a')
    fs.copyFileSync(join(machine.tmp, 'a'), join(machine.tmp, 'b'), fs.constants.COPYFILE_FICLONE_FORCE)
    return true
  } catch {
    return false
  }
}

const NEEDS_NO_CLONES = '[needs Linux and a file system without clones]'
const movingTest = process.platform === 'linux' && !canClone() ? test : test.skip

movingTest(
  `${NEEDS_NO_CLONES} a large file exists once, and each result leads to its own version through applies and undos`,
  async (t) => {
    t.timeout(120_000)
    using machine = new Machine()
    const model = join(machine.project, 'model.pt')
    writeLarge(model, '0')
    const jobs: Job[] = []
    const check = (expected: string, copies: number): void => {
      t.is(startOf(model), expected)
      t.is(fs.statSync(model).nlink, 1)
      t.deepEqual(
        jobs.map((job) => startOf(inResult(job, 'model.pt'))),
        jobs.map((_, at) => String(at + 1))
      )
      const files = fs
        .readdirSync(machine.root, { recursive: true })
        .map((name) => statOf(join(machine.root, String(name))))
      t.is(new Set(files.flatMap((info) => (info?.size === LARGE_BYTES ? info.ino : []))).size, copies)
    }
    const first = await train(machine, '1')
    const { ino } = fs.statSync(inResult(first, 'model.pt'))
    jobs.push(first)
    await first.apply()
    check('1', 2)
    t.is(fs.statSync(model).ino, ino)
    const copy = await copyToNewFolder(first.folders[0] ?? '', machine.tmp, 'copy', 1)
    t.is(statOf(join(copy, 'model.pt'))?.size, LARGE_BYTES, 'a copy of the result has the file itself')
    fs.rmSync(copy, { recursive: true })
    t.like(await first.apply(), [{ action: 'same' }])
    await first.undo()
    check('0', 2)
    await first.apply()
    const second = await train(machine, '2')
    jobs.push(second)
    t.like(await second.apply(), [{ action: 'replace' }])
    check('2', 2)
    await second.undo()
    check('1', 2)
    t.like(await first.undo(), [{ action: 'keep', reason: 'failed' }])
    check('1', 2)
  }
)

movingTest(
  `${NEEDS_NO_CLONES} a result's link does not lead to a later job's file after the user has overwritten its own`,
  async (t) => {
    t.timeout(120_000)
    using machine = new Machine()
    const first = await train(machine, '1')
    await first.apply()
    writeTree(machine.project, { 'model.pt': 'mine' })
    t.like(await first.apply(), [{ action: 'keep', reason: 'changed' }])
    await (await train(machine, '2')).apply()
    t.is(startOf(inResult(first, 'model.pt')), 'nothing')
  }
)

movingTest(`${NEEDS_NO_CLONES} an undo writes nothing through a result directory that has become a link`, async (t) => {
  t.timeout(120_000)
  using machine = new Machine()
  const job = await train(machine, '1')
  await job.apply()
  const [folder = ''] = job.folders
  const elsewhere = join(machine.root, basename(folder))
  fs.renameSync(folder, elsewhere)
  fs.symlinkSync(elsewhere, folder)
  t.like(await job.undo(), [{ action: 'keep', reason: 'failed' }])
  t.deepEqual(readTree(elsewhere), { 'model.pt': `-> ${machine.project}/model.pt` })
})

movingTest(`${NEEDS_NO_CLONES} a large file survives an apply that is interrupted at any step`, async (t) => {
  t.timeout(300_000)
  for (let steps = 0, isInterrupted = true; isInterrupted; steps++) {
    using machine = new Machine()
    const first = await train(machine, '1')
    await first.apply()
    const second = await train(machine, '2')
    const files = [await decisionFor(join(machine.project, 'model.pt'), inResult(second, 'model.pt'))]
    let left = steps
    const throwIfAborted = (): void => {
      if (left-- <= 0) throw new Error('interrupted')
    }
    const signal = { aborted: false, throwIfAborted } as AbortSignal
    await writePlan(files, new Journal(machine.dataDir, second.record.job), signal).catch(() => {})
    isInterrupted = left < 0
    t.deepEqual(
      [first, second].map((job) => startOf(inResult(job, 'model.pt'))),
      ['1', '2'],
      `after ${steps} steps`
    )
    for (const job of [first, second])
      t.false(isSameFile(join(machine.project, 'model.pt'), inResult(job, 'model.pt')), `after ${steps} steps`)
  }
})

movingTest(`${NEEDS_NO_CLONES} a result whose moved file was overwritten is no dataset`, async (t) => {
  using machine = new Machine()
  const job = await train(machine, '1')
  await job.apply()
  const scan = async () => await scanTree(job.folders[0] ?? '', false, true)
  t.is((await scan()).files.length, 1)
  fs.utimesSync(join(machine.project, 'model.pt'), 1000, 1000)
  await t.throwsAsync(scan, { message: /was changed or removed there/ })
})
