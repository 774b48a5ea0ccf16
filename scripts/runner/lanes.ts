/**
 * Decides which test files share a worker of AVA, and which workers share a process. A worker loads and compiles its modules
 * anew, which takes more processor time than most test files need. See ava-worker.ts.
 */
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import type { SuiteName } from './suite.ts'

/** One process of AVA. All lanes of a suite run at the same time. */
export interface Lane {
  suite: SuiteName
  root: string
  /** The files of each worker. */
  workers: string[][]
  /** AVA's flags. */
  flags: string[]
}

type Plan = Pick<Lane, 'workers' | 'flags'>

const CORES = availableParallelism()
/** System files in one worker. If a test hangs, those after it do not run. */
const SYSTEM_FILES = 10

/** These would also act on the tests of other files: hooks before or between tests, `only`, and the end or folder of the process. */
const ALONE = /\.(before|beforeEach|afterEach|only)(\.always)?\(|\bprocess\.(exit|chdir)\(/
/** Changes to the process, its clock or the methods of a class. They disturb no other test if they are made in a serial one. */
const CHANGES =
  /\b(install\(|mock\.(timers|method)|process\.(on|once|emit)\(|syncBuiltinESMExports|(process\.env|globalThis|Date\.now)\S* = )/
const SERIAL = /\btest\.serial\b/
const LAST_HOOK = /\.after(\.always)?\(/
const STARTS = /\bnode:child_process\b/
const WAITS = /\b(async|await|Promise)\b/

export function lanesOf(suite: SuiteName, files: string[], root: string): Lane[] {
  const plans = suite === 'system' ? systemLanes(files, root) : sharedLanes(files, root)
  return plans.filter(({ workers }) => workers.length > 0).map((plan) => ({ suite, root, ...plan }))
}

/**
 * The larger a process is, the longer it takes to start a program. So files that start some are apart from the others. Files that
 * wait come before those that calculate, which then keep all cores busy until the end and delay no timer of another file.
 */
function sharedLanes(files: string[], root: string): Plan[] {
  const kinds = Object.groupBy(files, (file) => kindOf(join(root, file)))
  const { alone = [], starting = [], waiting = [], calculating = [] } = kinds
  // Each lane has one worker more than there are cores: while a worker waits for a socket or a child process, another one can use its core.
  const flags = ['--concurrency', `${CORES + 1}`]
  return [
    { workers: [...split(starting, CORES), ...oneEach(alone)], flags },
    { workers: [...split(waiting, CORES + 1), ...split(calculating, CORES)], flags }
  ]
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

/**
 * System tests in `testnet/local` start networks of processes. They take half of the total time but mostly wait. In a shared
 * worker, a file's last hook would leave its processes running until all files have ended.
 */
function systemLanes(files: string[], root: string): Plan[] {
  return [...Map.groupBy(files, (file) => file.startsWith('testnet/local/')).values()].map((lane) => {
    const { alone = [], shared = [] } = Object.groupBy(lane, (file) => {
      const text = readFileSync(join(root, file), 'utf8')
      return isAlone(text) || LAST_HOOK.test(text) ? 'alone' : 'shared'
    })
    const workers = [...split(shared, shared.length / SYSTEM_FILES), ...oneEach(alone)]
    return { workers, flags: ['--config', 'scripts/runner/ava.system.config.ts'] }
  })
}

function oneEach(files: string[]): string[][] {
  return files.map((file) => [file])
}

/** Splits files into at most `count` groups of two or more. Neighbours stay together, because they load the same modules. */
function split(files: string[], count: number): string[][] {
  const size = Math.max(2, Math.ceil(files.length / count))
  return [...Map.groupBy(files, (_, at) => Math.floor(at / size)).values()]
}
