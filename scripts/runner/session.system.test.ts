import { spawnSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { ROOT } from '../root.ts'
import { describeCommit } from './git.ts'
import { SavedResults } from './results.ts'
import type { Selection } from './selection.ts'

/**
 * The timeout in AVA's settings. In this test it does not depend on the time: it fires as soon as a test has written
 * the file `hangs-PID`, and only in that test's process.
 */
const TIMEOUT = 86_400_000
const CLOCK = `import { existsSync } from 'node:fs'
const { setTimeout } = globalThis
globalThis.setTimeout = (run, ms, ...rest) => {
  if (ms !== ${TIMEOUT}) return setTimeout(run, ms, ...rest)
  const watch = setInterval(() => {
    if (!existsSync('hangs-' + process.pid)) return
    clearInterval(watch)
    run()
  }, 20).unref()
  return { refresh() {} }
}`

/** A project with these test files. It lies below node_modules, so that the files can import AVA. */
function projectOf(t: ExecutionContext, files: Record<string, string>, serial = true) {
  const cache = join(ROOT, 'node_modules', '.cache')
  mkdirSync(cache, { recursive: true })
  const root = mkdtempSync(join(cache, 'suite-'))
  t.teardown(() => rmSync(root, { recursive: true }))
  const ava = {
    files: ['*.test.js'],
    require: [join(import.meta.dirname, 'ava-worker.ts')],
    serial,
    timeout: `${TIMEOUT}ms`
  }
  writeFileSync(join(root, 'package.json'), JSON.stringify({ type: 'module', ava }))
  writeFileSync(join(root, 'clock.mjs'), CLOCK)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text)
  const saved = new SavedResults(join(root, 'results'))
  const run = (flags: Omit<Selection, 'files'> = {}) => {
    const from = (name: string) => JSON.stringify(join(import.meta.dirname, name))
    const program = `import { SavedResults } from ${from('results.ts')}
      import { exitOnInterrupt } from ${from('run.ts')}
      import { runSelection } from ${from('session.ts')}
      exitOnInterrupt()
      process.env.RUNNER = process.pid
      const selection = ${JSON.stringify({ files: Object.keys(files), ...flags })}
      process.exitCode = (await runSelection(selection, new SavedResults('results'), { root: process.cwd() })) ? 0 : 1`
    const env = { ...process.env, TMPDIR: root, NODE_OPTIONS: `--import=${join(root, 'clock.mjs')}` }
    const { status, stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
      cwd: root,
      env,
      encoding: 'utf8'
    })
    return { status, stdout, closing: stdout.trimEnd().split('\n').at(-1) }
  }
  return { root, saved, run }
}

const HANGS = `import { writeFileSync } from 'node:fs'
  import test from 'ava'
  test.serial('is done', (t) => t.pass())
  test.serial('waits for nothing', async () => {
    setInterval(() => {}, 1000)
    writeFileSync('hangs-' + process.pid, '')
    await new Promise(() => {})
  })
  test.serial('comes after it', (t) => t.pass())`

const EXITS = `import test from 'ava'
  test.serial('ends everything', () => process.exit(3))
  test.serial('comes after it', (t) => t.pass())`

/** Files that share a worker also share the object `process`. */
const shares = (result: string): string => `import test from 'ava'
  process.loaded = (process.loaded ?? '') + 'x'
  test('one title', (t) => t.is(process.loaded, 'xx'))
  test('${result}s', (t) => t.${result}())`

/** Other files would run with the changed environment, so this one has its own worker. */
const CHANGES_ENVIRONMENT = `import test from 'ava'
  process.env.PATH = '/none'
  test('is alone', (t) => t.is(process.loaded, undefined))`

/** Notes that it ran, and then does `body`. */
const noting = (name: string, body = 't.pass()'): string => `import fs from 'node:fs'
  import test from 'ava'
  test('runs', async (t) => {
    fs.appendFileSync('ran', '${name} ')
    ${body}
  })`

test('a timeout and a call of process.exit each fail once and name the pending tests, and other files still run', (t) => {
  const { run, saved } = projectOf(t, {
    'environment.test.js': CHANGES_ENVIRONMENT,
    'exits.test.js': EXITS,
    'hangs.test.js': HANGS,
    'one.test.js': shares('pass'),
    'two.test.js': shares('fail')
  })
  t.like(run(), { status: 1, closing: '5 passed, 3 failed' })
  t.deepEqual(saved.get('hangs.test.js')?.failures, [
    {
      title: 'hangs.test.js: timed out, since no test ended for 86400 s',
      lines: ['#   pending: waits for nothing', '#   pending: comes after it']
    }
  ])
  t.like(saved.get('exits.test.js')?.failures, [
    {
      title: 'exits.test.js: called process.exit',
      lines: ['#   pending: ends everything', '#   pending: comes after it']
    }
  ])
  t.like(saved.get('two.test.js'), { ok: false, failures: [{ title: 'two › fails' }] })
  t.like(saved.get('one.test.js'), { ok: true, totals: { passed: 2 } })
})

test('an interrupted run continues, --failed repeats only what failed, and the totals cover all files', (t) => {
  const interrupts = `if (fs.existsSync('mended')) return t.pass()
    process.kill(Number(process.env.RUNNER), 'SIGTERM')
    await new Promise(() => setInterval(() => {}, 1000))`
  const { root, run, saved } = projectOf(t, {
    'a.test.js': `${noting('a')}\ntest.skip('[needs a GPU] trains', () => {})`,
    'b.python.test.js': noting('b', "t.true(fs.existsSync('mended'))"),
    'c.network.test.js': noting('c', interrupts)
  })
  t.like(run(), { status: 1, closing: 'interrupted; add --continue to run the test files that have no result yet' })
  writeFileSync(join(root, 'mended'), '')

  const repeated = run({ failed: true })
  t.like(repeated, { status: 1, closing: '2 passed, 0 failed, 1 skipped' })
  t.regex(repeated.stdout, /files without a result.*\n {2}c\.network\.test\.js\n/)

  const first = saved.get('a.test.js')
  t.is(first?.commit, describeCommit(ROOT))
  if (first !== undefined) saved.save({ ...first, commit: 'cff2485' })
  const continued = run({ continue: true })
  t.regex(continued.stdout, /the totals include earlier results:\n {2}1 file on cff2485\n {2}1 file on /)
  t.is(continued.status, 0)
  t.regex(continued.stdout, /skipped tests:\n {2}1 needs a GPU\n\n3 passed, 0 failed, 1 skipped\n$/)
  t.is(readFileSync(join(root, 'ran'), 'utf8'), 'a b c b c ')
})

for (const [fault, text] of Object.entries({
  'a failed hook': "test.after(() => { throw new Error('hook') })",
  'an uncaught exception': "test('throws', () => new Promise(() => setImmediate(() => { throw new Error('late') })))"
})) {
  test(`after ${fault}, every file of the worker counts as failed`, (t) => {
    const { run, saved } = projectOf(t, {
      'a.test.js': noting('a'),
      'b.test.js': `${noting('b')}\n${text}`,
      'c.test.js': CHANGES_ENVIRONMENT
    })
    t.is(run().status, 1)
    t.deepEqual(
      ['a', 'b', 'c'].map((name) => saved.get(`${name}.test.js`)?.ok),
      [false, false, true]
    )
  })
}

test('workers share no process, so that none inherits a script that another is writing', (t) => {
  const claimsProcess = `${noting('a', "t.notThrows(() => fs.mkdirSync('process-' + process.pid))")}
    test.before(() => {})`
  const { run } = projectOf(t, { 'a.test.js': claimsProcess, 'b.test.js': claimsProcess })
  t.like(run(), { status: 0, closing: '2 passed, 0 failed' })
})

test('a test that is skipped without a reason fails', (t) => {
  const { run } = projectOf(t, { 'a.test.js': `${noting('a')}\ntest.skip('later', () => {})` })
  t.like(run(), { status: 1, closing: '1 passed, 1 failed' })
})

test('a file without tests fails, although it shares a worker', (t) => {
  const { run, saved } = projectOf(t, { 'a.test.js': noting('a'), 'b.test.js': "import 'node:fs' // async" })
  t.like(run(), { status: 1, closing: '1 passed, 1 failed' })
  t.like(saved.get('b.test.js')?.failures, [{ title: 'b.test.js: no test ran' }])
})

test('a worker that stays busy after its tests is stopped, and so is the wait for a process that it left', (t) => {
  const { root, run, saved } = projectOf(t, {
    'busy.test.js': `${noting('a', 'const spin = () => setImmediate(spin); spin(); t.pass()')}
      test.before(() => {})`,
    'orphan.test.js': `import { spawn } from 'node:child_process'
      ${noting('b', "const child = spawn('sleep', ['600'], { stdio: 'inherit' }); child.unref(); fs.writeFileSync('orphan', String(child.pid)); t.pass()")}`
  })
  t.teardown(() => process.kill(Number(readFileSync(join(root, 'orphan'), 'utf8'))))
  t.is(run().status, 1)
  t.regex(JSON.stringify(saved.get('busy.test.js')?.failures), /busy\.test\.js.*after the last test.*Immediate/)
  t.like(saved.get('orphan.test.js')?.failures, [{ title: 'orphan.test.js: left a process running' }])
})

test('each worker has its own temporary directory, and fails if it leaves a file there', (t) => {
  const using = (name: string, body: string): string =>
    `${noting(name, `console.error('printed by ${name}'); fs.mkdirSync(process.env.TMPDIR + '/same'); ${body}; t.pass()`)}
    test.before(() => {})`
  const { root, run, saved } = projectOf(t, {
    'clean.test.js': using('clean', ''),
    'leaky.test.js': using('leaky', "fs.writeFileSync(process.env.TMPDIR + '/same/needs.txt', '')")
  })
  const { closing, stdout } = run()
  t.is(closing, '2 passed, 1 failed')
  const kept = globSync(join(root, 'ava-*'))
  t.like(saved.get('leaky.test.js')?.failures, [
    { title: `leaky.test.js: left files in ${kept.join()}`, lines: ['same'] }
  ])
  t.deepEqual(stdout.match(/printed by \w+/g), ['printed by leaky'])
})

test('in a shared worker a file waits until the one before it has ended, while its own tests run together', (t) => {
  const first = `import test from 'ava'
    const { promise, resolve } = Promise.withResolvers()
    test('waits for its neighbour', async (t) => {
      t.teardown(() => (process.isCleanedUp = true))
      await promise
      await new Promise(setImmediate)
      t.pass()
    })
    test('is the neighbour', (t) => t.is(resolve(), undefined))`
  const second = `import test from 'ava'
    test('comes after it', async (t) => t.true(process.isCleanedUp))`
  const { run } = projectOf(t, { 'a.network.test.js': first, 'b.network.test.js': second }, false)
  t.like(run(), { status: 0, closing: '3 passed, 0 failed' })
})
