/** Runs one suite of tests with AVA and prints the results line by line. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { delimiter, dirname, join, relative } from 'node:path'
import { createInterface } from 'node:readline'
import { readTapLine, skipReason, type Totals } from './tap.ts'

/** Folder of the repository. */
export const ROOT = join(import.meta.dirname, '..')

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
  /** Duration of each worker, with the first of its test files. */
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

/**
 * One more than there are cores: while a file waits for a socket or a child process, another one can use its core. In tests of
 * Python it is the child that needs the core.
 */
const FILES_AT_ONCE = {
  unit: availableParallelism() + 1,
  python: availableParallelism(),
  network: availableParallelism() + 1
}

const FOLDERS = '{proto,protocol,node,testnet,scripts}'

/**
 * Finds the test files of a suite, relative to the root. With `paths` (files or folders, relative to the root) only
 * those.
 */
export function findTests(suite: SuiteName, paths: string[]): string[] {
  const all = globSync(`${FOLDERS}/**/*.test.ts`, { cwd: ROOT, exclude: ['**/node_modules/**'] })
  const mine = all.filter((file) => (/\.(python|network|system)\.test\.ts$/.exec(file)?.[1] ?? 'unit') === suite)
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
  await Promise.all(lanesOf(suite, files, root).map(async (workers) => await runLane({ suite, root, workers }, result)))
  if (result.status === 0 && result.totals.failed > 0) result.status = 1
  return result
}

/** The files of each worker, which run in the same AVA process. */
interface Lane {
  suite: SuiteName
  root: string
  workers: string[][]
}

/**
 * Matches files that need their own worker, because they have serial tests or hooks before or between tests, change the process, its environment, its
 * timers or the methods of a class, or wait before they declare their tests. All others share workers: it takes 0.2 s of
 * processor time to start one, more than most test files need. See ava-worker.ts.
 */
const ALONE =
  /\b(test\.(serial|before|afterEach|beforeEach)|fake-timers|mock\.(timers|method)|globalThis|process\.(on|once|emit|exit|kill|chdir))\b|\bprocess\.env\S* = |^const .* = \(?await /m
const STARTS = /\bnode:child_process\b/
const WAITS = /\b(async|await|Promise)\b/

/** Groups the files by worker, and these by the AVA process in which they run. The processes run at the same time. */
function lanesOf(suite: SuiteName, files: string[], root: string): string[][][] {
  const lanes = suite === 'unit' || suite === 'python' ? unitLanes(files, root) : otherLanes(files)
  return lanes.filter(({ length }) => length > 0)
}

/**
 * The larger a process is, the longer it takes to start a program. So files that start some are apart from the others, of which
 * those that wait come first: those that calculate then keep all cores busy until the end.
 */
function unitLanes(files: string[], root: string): string[][][] {
  const {
    alone = [],
    starting = [],
    waiting = [],
    calculating = []
  } = Object.groupBy(files, (file) => {
    const text = readFileSync(join(root, file), 'utf8')
    if (ALONE.test(text)) return 'alone'
    if (STARTS.test(text) || importsOf(join(root, file), text).some((one) => STARTS.test(one))) return 'starting'
    return WAITS.test(text) ? 'waiting' : 'calculating'
  })
  return [
    [...neighbours(starting, 12), ...alone.map((file) => [file])],
    [...neighbours(waiting, 40), ...neighbours(calculating, 48)]
  ]
}

/** The text of each file of the project that a file imports. */
function importsOf(file: string, text: string): string[] {
  const paths = [...text.matchAll(/ from '(\.[^']+)'/g)].map(([, path = '']) => join(dirname(file), path))
  return paths.filter((path) => existsSync(path)).map((path) => readFileSync(path, 'utf8'))
}

/** System tests in `testnet/local` start networks of processes. They take half of the total time but mostly wait. */
function otherLanes(files: string[]): string[][][] {
  const lanes = Map.groupBy(files, (file) => file.startsWith('testnet/local/') && file.endsWith('.system.test.ts'))
  return [...lanes.values()].map((lane) => lane.map((file) => [file]))
}

/** Splits files into groups of at most `count`. Neighbours stay together, because they load the same modules. */
function neighbours(files: string[], count: number): string[][] {
  return Array.from({ length: Math.ceil(files.length / count) }, (_, at) => files.slice(at * count, (at + 1) * count))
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
    for (const [file, ms] of times) if (ms > 0) result.times.push({ file: relative(lane.root, file), ms })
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
  { suite, root, workers }: Lane,
  ended: string,
  onLine: (line: string) => void
): Promise<number | NodeJS.Signals> {
  const config =
    suite === 'system' ? ['--config', 'scripts/ava.system.config.ts'] : ['--concurrency', `${FILES_AT_ONCE[suite]}`]
  const cli = join(ROOT, 'node_modules', 'ava', 'entrypoints', 'cli.js')
  const preload = ['--preserve-symlinks', '--import', new URL('ava-main.ts', import.meta.url).href]
  const heads = workers.flatMap(([head = '']) => head)
  const together = JSON.stringify(workers.filter(({ length }) => length > 1))
  // Workers of unit tests start and end often, and with small pages for buffers they need a tenth more processor time.
  const pages = suite === 'unit' ? { GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1' } : {}
  const child = spawn(process.execPath, [...preload, cli, '--tap', ...config, ...heads], {
    cwd: root,
    env: { ...testEnvironment(suite), ...pages, TEST_FILES_ENDED: ended, TEST_FILES_TOGETHER: together },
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
