/** Detects whether this process was started by a user or by one of Swarm's development tools, such as a test. */
import { execFileSync } from 'node:child_process'
import { existsSync, readlinkSync, realpathSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { commandLine, parentOf } from '../../machine/privileged/host/process-table.ts'
import { handover, isConfined } from '../../machine/privileged/monitor/confined.ts'

/** The user-facing entry points, relative to a clone or the npm package. Any other script in there counts as a tool. */
const USER_ENTRY_POINTS = /^((dist\/)?node\/app\/cli\/main\.[jt]s|scripts\/bootstrap\.mjs)$/
const SCRIPT = /\.[cm]?[jt]s$/
/** Identifies the root of a Swarm clone or package. */
const ROOT_MARKER = 'scripts/setup/launch'
/** How many ancestor processes are searched, and how many arguments of each. */
const MAX_ANCESTORS = 64
const MAX_ARGS = 16

/** A process's command line and working directory. */
export interface Ancestor {
  /** The command line arguments. */
  words: readonly string[]
  folder: string
}

/**
 * The path of the first Swarm tool among these processes. Every script in Swarm's tree except the user-facing entry
 * points is a tool, so future tests and benchmarks are covered too.
 */
export function toolAmong(ancestors: Iterable<Ancestor>): string | undefined {
  for (const { words, folder } of ancestors) {
    const program = programOf(words, folder)
    const root = program === undefined ? undefined : rootOf(program)
    if (program !== undefined && root !== undefined && !USER_ENTRY_POINTS.test(relative(root, program))) return program
  }
  return undefined
}

/**
 * The tool that has started this process. A confined node gets it from the data that was handed over at its start.
 * Fails closed: if the ancestors cannot be read, it assumes a tool.
 */
export function startingTool(ancestors: Iterable<Ancestor> = ownAncestors()): string | undefined {
  try {
    return isConfined() ? handover()?.tool : toolAmong(ancestors)
  } catch (error) {
    return `an unknown program (${(error as Error).message})`
  }
}

/** Whether one of Swarm's tools has started this process. True if that cannot be determined. */
export function mayBeTest(): boolean {
  return startingTool() !== undefined
}

/** The script that a command line runs. Symlinks are resolved first, since `node_modules/.bin/ava` has no extension. */
function programOf(args: readonly string[], folder: string): string | undefined {
  for (const arg of args.slice(0, MAX_ARGS)) {
    if (arg === '' || arg.startsWith('-')) continue
    try {
      const path = realpathSync(resolve(folder, arg.replace(/^file:\/\//, '')))
      if (SCRIPT.test(path)) return path
    } catch {
      // This argument is not a path.
    }
  }
  return undefined
}

/** The root of the Swarm clone or package that contains a file. */
function rootOf(file: string): string | undefined {
  for (let folder = dirname(file); folder !== dirname(folder); folder = dirname(folder))
    if (existsSync(join(folder, ROOT_MARKER))) return folder
  return undefined
}

/** This process, its parent, and so on. */
export function* ownAncestors(): Generator<Ancestor> {
  const table = process.platform === 'linux' ? undefined : processesByPs()
  let pid = process.pid
  for (let count = 0; pid > 0 && count < MAX_ANCESTORS; count++) {
    const psEntry = table?.get(pid)
    yield { words: psEntry?.words ?? commandLine(pid), folder: folderOf(pid) }
    pid = psEntry?.parent ?? parentOf(pid) ?? 0
  }
}

/**
 * The working directory of another user's process is unreadable. Ours is the best guess: tools usually run in the
 * clone.
 */
function folderOf(pid: number): string {
  try {
    return readlinkSync(`/proc/${pid}/cwd`)
  } catch {
    return process.cwd()
  }
}

/** macOS has no /proc. */
function processesByPs(): Map<number, { parent: number; words: string[] }> {
  const rows = execFileSync('/bin/ps', ['-axo', 'pid=,ppid=,args='], { encoding: 'utf8', maxBuffer: 64 << 20 })
  return new Map(
    rows.split('\n').map((row) => {
      const [pid, parent, ...words] = row.trim().split(/\s+/)
      return [Number(pid), { parent: Number(parent), words }]
    })
  )
}
