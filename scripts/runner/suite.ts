/** Runs one suite of tests with AVA and prints the results line by line. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { ROOT } from '../root.ts'
import { type Lane, lanesOf } from './lanes.ts'
import { readTapLine, skipReason, type Totals } from './tap.ts'

/**
 * - `unit`: tests of single parts, in parallel.
 * - `python` (`*.python.test.ts`): like unit, for parts that are written in Python or start it.
 * - `network` (`*.network.test.ts`): like unit, but with whole networks in one process, either simulated or of real nodes on
 *   loopback. They take longer.
 * - `system` (`*.system.test.ts`): tests with real processes, Ray or root, one at a time. ava.system.config.ts has their
 *   settings. The other suites need no root.
 */
export type SuiteName = 'unit' | 'python' | 'network' | 'system'

/**
 * The result of a suite: totals, the exit status of AVA, the titles of skipped tests (which say what they need), and
 * the failures.
 */
export interface SuiteResult {
  totals: Totals
  status: number
  skips: string[]
  failures: Failure[]
  /** Duration of each worker, with the first of its test files and the number of the others. */
  times: Array<{ file: string; ms: number }>
}

/** A failed test and the first lines of AVA's output about it. */
export interface Failure {
  title: string
  lines: string[]
}

/**
 * Enough for a message, a difference and its place in the code. The complete output is further up, where the test ran.
 */
const FAILURE_LINES = 200

const FOLDERS = '{proto,protocol,node,testnet,scripts}'

export function suiteOf(file: string): SuiteName {
  return (/\.(python|network|system)\.test\.ts$/.exec(file)?.[1] ?? 'unit') as SuiteName
}

/**
 * Finds the test files of a suite, relative to the root. With `paths` (files or folders, relative to the root) only
 * those.
 */
export function findTests(suite: SuiteName, paths: string[]): string[] {
  const all = globSync(`${FOLDERS}/**/*.test.ts`, { cwd: ROOT, exclude: ['**/node_modules/**'] })
  const mine = all.filter((file) => suiteOf(file) === suite)
  const wanted = paths.map((path) => path.replace(/^\.\//, '').replace(/\/$/, ''))
  return mine
    .filter((file) => wanted.length === 0 || wanted.some((path) => file === path || file.startsWith(`${path}/`)))
    .sort()
}

/** The environment for tests. It leaves out the SWARM_* settings of the user, because they would change the results. */
function testEnvironment(suite: SuiteName): NodeJS.ProcessEnv {
  const mine = Object.entries(process.env).filter(([name]) => !name.startsWith('SWARM_'))
  const first = suite === 'unit' ? [join(import.meta.dirname, 'without-python')] : pythonFolder()
  return {
    ...Object.fromEntries(mine),
    NODE_COMPILE_CACHE: join(ROOT, 'node_modules', '.cache', 'node'),
    PATH: [...first, process.env['PATH']].join(delimiter)
  }
}

/** Where Python itself is. Version managers such as pyenv have a shell script in its place, which starts several times slower. */
function pythonFolder(): string[] {
  const python = spawnSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' })
  return python.status === 0 ? [dirname(python.stdout.trim())] : []
}

/**
 * Runs the files of a suite. The results are counted here, because AVA's summary counts `test.failing` twice and does
 * not mention leaked handles. If AVA fails although no test failed, that counts as a failure and is explained.
 * @param root folder with the files and with the package.json that has AVA's settings
 */
export async function runSuite(suite: SuiteName, files: string[], root: string = ROOT): Promise<SuiteResult> {
  const result: SuiteResult = {
    totals: { passed: 0, failed: 0, skipped: 0, todo: 0 },
    status: 0,
    skips: [],
    failures: [],
    times: []
  }
  await Promise.all(lanesOf(suite, files, root).map(async (lane) => await runLane(lane, result)))
  if (result.status === 0 && result.totals.failed > 0) result.status = 1
  return result
}

/** Runs the files of a lane and adds their results to `result`. */
async function runLane(lane: Lane, result: SuiteResult): Promise<void> {
  const notes = mkdtempSync(join(tmpdir(), 'swarm-suite-'))
  const ended = join(notes, 'ended')
  const failedBefore = result.totals.failed
  try {
    let failure: Failure | undefined
    const onLine = (line: string): void => {
      failure = report(line, result, failure)
    }
    const { workers } = lane
    const how = await runAva(lane, ended, onLine)
    const times = readTimes(ended)
    for (const [head = '', ...more] of workers) {
      const ms = times.get(join(lane.root, head)) ?? 0
      if (ms > 0) result.times.push({ file: more.length === 0 ? head : `${head} and ${more.length} more`, ms })
    }
    const hasEnded = ([head = '']: string[]): boolean => times.has(join(lane.root, head))
    const leaking = how === 0 ? [] : workers.filter((worker) => !hasEnded(worker)).flat()
    if (leaking.length > 0) explainLeak(leaking, result)
    else if (how !== 0 && result.totals.failed === failedBefore) explainStatus(how, result)
    if (how !== 0) result.status = typeof how === 'string' ? 1 : how
  } finally {
    rmSync(notes, { recursive: true })
  }
}

/** Runs AVA. Returns its exit status, or the signal that ended it. */
async function runAva(
  { suite, root, workers, flags }: Lane,
  ended: string,
  onLine: (line: string) => void
): Promise<number | NodeJS.Signals> {
  const cli = join(ROOT, 'node_modules', 'ava', 'entrypoints', 'cli.js')
  const preload = ['--preserve-symlinks', '--import', new URL('ava-main.ts', import.meta.url).href]
  const heads = workers.flatMap(([head = '']) => head)
  const forWorkers = {
    TEST_FILES_ENDED: ended,
    TEST_FILES_TOGETHER: JSON.stringify(workers.filter(({ length }) => length > 1)),
    TEST_FILES_AT_ONCE: suite === 'unit' ? '6' : '1'
  }
  // Unit tests fill many buffers, which takes less processor time with large pages.
  const pages = suite === 'unit' ? { GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1' } : {}
  const child = spawn(process.execPath, [...preload, cli, '--tap', ...flags, ...heads], {
    cwd: root,
    env: { ...testEnvironment(suite), ...pages, ...forWorkers },
    stdio: ['ignore', 'pipe', 'inherit']
  })
  const closed = once(child, 'close')
  for await (const line of createInterface({ input: child.stdout })) onLine(line)
  const [code, signal] = (await closed) as [number | null, NodeJS.Signals | null]
  return signal ?? code ?? 1
}

/**
 * Reads which files have ended, and after how many ms. ava-worker.ts writes this if a worker ends by itself, and
 * ava-main.ts (with 0 ms) if it has reported a timeout.
 */
function readTimes(ended: string): Map<string, number> {
  const lines = existsSync(ended) ? readFileSync(ended, 'utf8').trimEnd().split('\n') : []
  return new Map(lines.map((line) => line.split('\t')).map(([file = '', ms]) => [file, Number(ms ?? 0)]))
}

/** Prints a line. Returns the failed test that the next lines belong to, if any. */
function report(line: string, result: SuiteResult, failure: Failure | undefined): Failure | undefined {
  const read = readTapLine(line)
  if (read.type === 'frame') return failure
  if (read.type === 'detail') {
    console.log(`    ${read.text}`)
    if (failure !== undefined && failure.lines.length < FAILURE_LINES) failure.lines.push(read.text)
    return failure
  }
  if (read.type === 'skipped') return reportSkip(read.title, result)
  result.totals[read.type]++
  console.log(`  ${{ passed: '✓', failed: '✗', todo: '…' }[read.type]} ${read.title}`)
  return read.type === 'failed' ? noteFailure(result, read.title) : undefined
}

function noteFailure({ failures }: SuiteResult, title: string, lines: string[] = []): Failure {
  const failure = { title, lines }
  failures.push(failure)
  return failure
}

/**
 * The title of a skipped test must say what the test needs. Otherwise it was switched off, which counts as a failure.
 */
function reportSkip(title: string, result: SuiteResult): undefined {
  if (skipReason(title) === undefined) {
    result.totals.failed++
    const why = `${title}: skipped without a reason; its title must say what it needs, for example [needs root]`
    noteFailure(result, why)
    console.log(`  ✗ ${why}`)
    return
  }
  result.totals.skipped++
  result.skips.push(title)
  console.log(`  - ${title}`)
}

function explainLeak(files: string[], result: SuiteResult): void {
  result.totals.failed++
  noteFailure(result, 'files that did not end by themselves', files)
  console.log(`  ✗ these files did not end by themselves. Either they could not be loaded or called process.exit (see above),
    or they left a socket, timer, worker or child process open, which their teardown must close.`)
  for (const file of files) console.log(`      ${file}`)
}

function explainStatus(how: number | string, result: SuiteResult): void {
  result.totals.failed++
  noteFailure(result, `AVA ended with ${how}, but no test failed`)
  console.log(`  ✗ AVA ended with ${how}, but no test failed; see its output above`)
}
