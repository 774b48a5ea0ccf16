/**
 * Decides which test files share an AVA worker. Each worker loads and compiles its modules from scratch, which takes
 * more CPU time than most test files do. See ava-worker.ts. A lane is one of the parallel slots in which workers run.
 */
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { secondsOf } from './durations.ts'
import type { SuiteName } from './suite.ts'

/**
 * One AVA process with a single worker. Workers are threads, so several would share their file descriptors: if one
 * forks while another writes a script, the child holds the script open, and running it fails with ETXTBSY.
 */
export interface AvaRun {
  suite: SuiteName
  files: string[]
  /** AVA's flags. */
  flags: string[]
}

const CORES = availableParallelism()
/** One more than there are cores: while a worker waits for a socket or a child process, another can use its core. */
const LANES_PER_QUEUE = CORES + 1

/** The nodes of a network test run in real time. With too little of a core, their timeouts expire. */
export function lanesPerQueue(suite: SuiteName): number {
  return suite === 'network' ? CORES : LANES_PER_QUEUE
}

/** Memory per lane: enough for a testnet with Ray on several providers. */
const LANE_BYTES = 4 * 2 ** 30
/** Limits on the system test files in one worker, because a hung test blocks all later ones. */
const MAX_FILES_PER_WORKER = 10
const MAX_SECONDS_PER_WORKER = 240

/**
 * Code that would affect other files' tests in the same worker: hooks before or between tests, `only`, module hooks,
 * `process.exit` and `process.chdir`.
 */
const NEEDS_OWN_WORKER = /\.(before|beforeEach|afterEach|only)(\.always)?\(|\bprocess\.(exit|chdir)\(|\bregisterHooks\(/
/**
 * Code that mutates global state: the process, its clock or a class's methods. This is safe in a shared worker if it
 * happens in a serial test.
 */
const MUTATES_GLOBALS =
  /\b(install\(|mock\.(timers|method)|process\.(on|once|emit)\(|syncBuiltinESMExports|(process\.env|globalThis|Date\.now)\S* = )/
const SETS_VARIABLE_ON_IMPORT = /^process\.env\S* = /m
const SERIAL = /\btest\.serial\b/
const AFTER_HOOK = /\.after(\.always)?\(/
const SPAWNS_PROCESSES = /\bnode:child_process\b/
const USES_ASYNC = /\b(async|await|Promise)\b/
/** Matches an import of the testnet fixture that several files can share. */
const USES_SHARED_FIXTURE = /\/_shared-stage\.ts'/

/**
 * The queues of AVA processes for the unit, Python or network suite. They run side by side.
 * Spawning is slower from a large process, so files that spawn subprocesses are kept apart from the others.
 * Asynchronous files run before CPU-bound ones, which then keep all cores busy until the end without delaying other
 * files' timers.
 */
export function planConcurrentRuns(suite: SuiteName, files: string[], root: string): AvaRun[][] {
  const kinds = Object.groupBy(files, (file) => kindOf(join(root, file)))
  const { alone = [], starting = [], waiting = [], calculating = [] } = kinds
  return [
    [...split(starting, lanesPerQueue(suite)), ...oneWorkerPerFile(alone)],
    [...split(waiting, lanesPerQueue(suite)), ...split(calculating, CORES)]
  ].map((groups) => groups.map((group) => ({ suite, files: group, flags: [] })))
}

/**
 * Classifies a test file: `alone` needs its own worker, `starting` spawns subprocesses, `waiting` is asynchronous, and
 * `calculating` is CPU-bound.
 */
function kindOf(file: string): 'alone' | 'starting' | 'waiting' | 'calculating' {
  const text = readFileSync(file, 'utf8')
  if (needsOwnWorker(text)) return 'alone'
  if (SPAWNS_PROCESSES.test(text) || importedSources(file, text).some((one) => SPAWNS_PROCESSES.test(one)))
    return 'starting'
  return USES_ASYNC.test(text) ? 'waiting' : 'calculating'
}

function needsOwnWorker(text: string): boolean {
  return NEEDS_OWN_WORKER.test(text) || (MUTATES_GLOBALS.test(text) && !SERIAL.test(text))
}

/** The source text of each project file that a file imports. */
function importedSources(file: string, text: string): string[] {
  const paths = [...text.matchAll(/ from '(\.[^']+)'/g)].map(([, path = '']) => join(dirname(file), path))
  return paths.filter((path) => existsSync(path)).map((path) => readFileSync(path, 'utf8'))
}

/**
 * How many system test files run in parallel. They are idle about a third of the time, so there are more lanes than
 * cores.
 */
export function laneCount(cores: number = CORES, bytes: number = usableBytes()): number {
  return Math.max(1, Math.floor(Math.min(1.5 * cores, bytes / LANE_BYTES)))
}

function usableBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity)
}

/** The queue of system test files that have not started. A lane takes the next batch whenever it is free. */
export class SystemQueue {
  /** The queued files in order, each with its `workerKind`. */
  readonly #waiting: Map<string, string>

  constructor(files: string[], root: string) {
    this.#waiting = new Map(files.map((file) => [file, workerKind(file, join(root, file))]))
  }

  /** Dequeues the first file, and later ones that can share its worker. */
  take(): AvaRun | undefined {
    const [firstKind] = this.#waiting.values()
    if (firstKind === undefined) return undefined
    const files: string[] = []
    let seconds = 0
    for (const [file, kind] of this.#waiting) {
      if (kind !== firstKind) continue
      seconds += secondsOf(file)
      if (files.length === MAX_FILES_PER_WORKER || (files.length > 0 && seconds > MAX_SECONDS_PER_WORKER)) break
      files.push(file)
      this.#waiting.delete(file)
    }
    return { suite: 'system', files, flags: ['--config', 'scripts/runner/ava.system.config.ts'] }
  }
}

/**
 * Files of the same kind can share a worker. A file with an `after` hook gets its own, because in a shared worker the
 * hook would leave its processes running until all files have finished.
 */
function workerKind(file: string, path: string): string {
  const text = readFileSync(path, 'utf8')
  const setsVariables = importedSources(path, text).some((source) => SETS_VARIABLE_ON_IMPORT.test(source))
  if (needsOwnWorker(text) || AFTER_HOOK.test(text) || setsVariables) return file
  return USES_SHARED_FIXTURE.test(text) ? 'with the shared stage' : 'plain'
}

function oneWorkerPerFile(files: string[]): string[][] {
  return files.map((file) => [file])
}

/**
 * Splits files into at most `count` groups of two or more. Adjacent files stay together, because they load the same
 * modules.
 */
function split(files: string[], count: number): string[][] {
  const size = Math.max(2, Math.ceil(files.length / count))
  return [...Map.groupBy(files, (_, at) => Math.floor(at / size)).values()]
}
