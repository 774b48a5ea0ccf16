/**
 * Decides which test files share a worker of AVA, and which workers share a process. A worker loads and compiles its modules
 * anew, which takes more processor time than most test files need. See ava-worker.ts.
 */
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { secondsOf } from './durations.ts'
import type { SuiteName } from './suite.ts'

/** One process of AVA. */
export interface AvaRun {
  suite: SuiteName
  /** The files of each worker. */
  workers: string[][]
  /** AVA's flags. */
  flags: string[]
}

const CORES = availableParallelism()
/** What a testnet with Ray on several providers needs. */
const LANE_BYTES = 4 * 2 ** 30
/** Limits for the system files in one worker. If a test hangs, those after it do not run. */
const WORKER_FILES = 10
const WORKER_SECONDS = 240
/** With less time left for starting files, each gets its own worker, so that none starts too late. */
const SHARING_MS = 3 * WORKER_SECONDS * 1000

/** These would also act on the tests of other files: hooks before or between tests, `only`, module hooks, and the end or folder of the process. */
const ALONE = /\.(before|beforeEach|afterEach|only)(\.always)?\(|\bprocess\.(exit|chdir)\(|\bregisterHooks\(/
/** Changes to the process, its clock or the methods of a class. They disturb no other test if they are made in a serial one. */
const CHANGES =
  /\b(install\(|mock\.(timers|method)|process\.(on|once|emit)\(|syncBuiltinESMExports|(process\.env|globalThis|Date\.now)\S* = )/
const SERIAL = /\btest\.serial\b/
const LAST_HOOK = /\.after(\.always)?\(/
const STARTS = /\bnode:child_process\b/
const WAITS = /\b(async|await|Promise)\b/
const SHARED_STAGE = /\/_shared-stage\.ts'/

/**
 * The processes for the unit, Python or network suite, which run at the same time.
 *
 * The larger a process is, the longer it takes to start a program. So files that start some are apart from the others. Files that
 * wait come before those that calculate, which then keep all cores busy until the end and delay no timer of another file.
 */
export function sharedRuns(suite: SuiteName, files: string[], root: string): AvaRun[] {
  const kinds = Object.groupBy(files, (file) => kindOf(join(root, file)))
  const { alone = [], starting = [], waiting = [], calculating = [] } = kinds
  // Each process has one worker more than there are cores: while a worker waits for a socket or a child process, another one can use its core.
  const flags = ['--concurrency', `${CORES + 1}`]
  return [
    { suite, workers: [...split(starting, CORES), ...oneEach(alone)], flags },
    { suite, workers: [...split(waiting, CORES + 1), ...split(calculating, CORES)], flags }
  ].filter(({ workers }) => workers.length > 0)
}

function kindOf(file: string): 'alone' | 'starting' | 'waiting' | 'calculating' {
  const text = readFileSync(file, 'utf8')
  if (isAlone(text)) return 'alone'
  if (STARTS.test(text) || importsOf(file, text).some((one) => STARTS.test(one))) return 'starting'
  return WAITS.test(text) ? 'waiting' : 'calculating'
}

function isAlone(text: string): boolean {
  return ALONE.test(text) || (CHANGES.test(text) && !SERIAL.test(text))
}

/** The text of each file of the project that a file imports. */
function importsOf(file: string, text: string): string[] {
  const paths = [...text.matchAll(/ from '(\.[^']+)'/g)].map(([, path = '']) => join(dirname(file), path))
  return paths.filter((path) => existsSync(path)).map((path) => readFileSync(path, 'utf8'))
}

/** How many system files run at once. They wait about a third of their time, so there are more lanes than cores. */
export function laneCount(cores: number = CORES, bytes: number = usableBytes()): number {
  return Math.max(1, Math.floor(Math.min(1.5 * cores, bytes / LANE_BYTES)))
}

function usableBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity)
}

/** System files that have not started. A lane takes the next ones whenever it is free. */
export class SystemQueue {
  /** The files in their order, each with the kind of worker that it can share. */
  readonly #waiting: Map<string, string>

  constructor(files: string[], root: string) {
    this.#waiting = new Map(files.map((file) => [file, workerKind(file, readFileSync(join(root, file), 'utf8'))]))
  }

  /**
   * Removes the first file, and later ones that can share its worker.
   * @param leftMs how long files may still start
   */
  take(leftMs: number): AvaRun | undefined {
    const [firstKind] = this.#waiting.values()
    if (firstKind === undefined || leftMs <= 0) return undefined
    const most = leftMs < SHARING_MS ? 1 : WORKER_FILES
    const files: string[] = []
    let seconds = 0
    for (const [file, kind] of this.#waiting) {
      if (kind !== firstKind) continue
      seconds += secondsOf(file)
      if (files.length === most || (files.length > 0 && seconds > WORKER_SECONDS)) break
      files.push(file)
      this.#waiting.delete(file)
    }
    return { suite: 'system', workers: [files], flags: ['--config', 'scripts/runner/ava.system.config.ts'] }
  }
}

/** Files of the same kind can share a worker. There, a file's last hook would leave its processes running until all have ended. */
function workerKind(file: string, text: string): string {
  if (isAlone(text) || LAST_HOOK.test(text)) return file
  return SHARED_STAGE.test(text) ? 'with the shared stage' : 'plain'
}

function oneEach(files: string[]): string[][] {
  return files.map((file) => [file])
}

/** Splits files into at most `count` groups of two or more. Neighbours stay together, because they load the same modules. */
function split(files: string[], count: number): string[][] {
  const size = Math.max(2, Math.ceil(files.length / count))
  return [...Map.groupBy(files, (_, at) => Math.floor(at / size)).values()]
}
