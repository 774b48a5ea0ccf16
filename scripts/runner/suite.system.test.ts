import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import type { SuiteName, SuiteResult } from './suite.ts'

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

/** Runs test files, given by name and content, with AVA. */
function runFiles(files: Record<string, string>, suite: SuiteName = 'unit'): SuiteResult {
  // Below node_modules, so that the files can import AVA.
  const cache = join(ROOT, 'node_modules', '.cache')
  mkdirSync(cache, { recursive: true })
  const root = mkdtempSync(join(cache, 'suite-'))
  try {
    // In a serial run, some files have not started yet when the first is stopped.
    const settings = { serial: suite === 'unit', timeout: `${TIMEOUT}ms` }
    const ava = { files: ['*.test.js'], require: [join(import.meta.dirname, 'ava-worker.ts')], ...settings }
    writeFileSync(join(root, 'package.json'), JSON.stringify({ type: 'module', ava }))
    writeFileSync(join(root, 'clock.mjs'), CLOCK)
    for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text)
    const program = `import { runSuite } from ${JSON.stringify(join(import.meta.dirname, 'suite.ts'))}
      const result = await runSuite('${suite}', ${JSON.stringify(Object.keys(files))}, process.cwd())
      console.log(JSON.stringify(result))`
    const env = { ...process.env, NODE_OPTIONS: `--import=${join(root, 'clock.mjs')}` }
    const output = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: root, env })
    return JSON.parse(output.toString().trimEnd().split('\n').at(-1) ?? '') as SuiteResult
  } finally {
    rmSync(root, { recursive: true })
  }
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

const { totals, failures } = runFiles({
  'environment.test.js': CHANGES_ENVIRONMENT,
  'exits.test.js': EXITS,
  'hangs.test.js': HANGS,
  'one.test.js': shares('pass'),
  'two.test.js': shares('fail')
})
const linesOf = (title: string): string[] => failures.find((failure) => failure.title === title)?.lines ?? []

test('after a timeout a file fails once and names its pending tests', (t) => {
  const pending = ['#   pending: waits for nothing', '#   pending: comes after it']
  t.deepEqual(linesOf('hangs.test.js: timed out, since no test ended for 86400 s'), pending)
})

test('after a call of process.exit a file fails once and names its pending tests', (t) => {
  const pending = ['#   pending: ends everything', '#   pending: comes after it']
  t.deepEqual(linesOf('exits.test.js: called process.exit').slice(0, 2), pending)
})

test('other files still run after both, share a worker unless they change its environment, and are named with their tests', (t) => {
  t.deepEqual(totals, { passed: 5, failed: 3, skipped: 0, todo: 0 })
  t.true(failures.some(({ title }) => title === 'two › fails'))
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
  t.like(runFiles({ 'a.test.js': first, 'b.test.js': second }, 'network').totals, { passed: 3, failed: 0 })
})
