/** Finds out whether a person's command or one of Swarm's own tools, such as its tests, has started this process. */
import { execFileSync } from 'node:child_process'
import { existsSync, readlinkSync, realpathSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { commandLine, parentOf } from '../../machine/privileged/host/process-table.ts'

/** The programs of Swarm that people start, by their path in a clone or in the npm package. Everything else there is a tool. */
const FOR_PEOPLE = /^((dist\/)?node\/app\/cli\/main\.[jt]s|scripts\/bootstrap\.mjs)$/
const SCRIPT = /\.[cm]?[jt]s$/
/** This file is in every clone and in every package. */
const SIGN_OF_SWARM = 'scripts/setup/launch'
/** More generations than any process has, and the most words of a command line before its program. */
const MAX_GENERATIONS = 64
const MAX_WORDS = 16

/** A running process: its command line, and the folder that relative paths in it start from. */
export interface Ancestor {
  words: readonly string[]
  folder: string
}

/**
 * The tool of Swarm that is among these processes, as a path. Tools are all programs in a folder of Swarm that are not listed as
 * for people: tests, benches, examples and testnets that exist, and those that are written later.
 */
export function toolAmong(ancestors: Iterable<Ancestor>): string | undefined {
  for (const { words, folder } of ancestors) {
    const program = programOf(words, folder)
    const root = program === undefined ? undefined : rootOf(program)
    if (program !== undefined && root !== undefined && !FOR_PEOPLE.test(relative(root, program))) return program
  }
  return undefined
}

/** Whether one of Swarm's tools has started this process. True if that cannot be found out. */
export function mayBeTest(): boolean {
  try {
    return toolAmong(ownAncestors()) !== undefined
  } catch {
    return true
  }
}

/** The script that a command line runs. Its name need not have an ending: `node_modules/.bin/ava` is a link. */
function programOf(words: readonly string[], folder: string): string | undefined {
  for (const word of words.slice(0, MAX_WORDS)) {
    if (word === '' || word.startsWith('-')) continue
    try {
      const path = realpathSync(resolve(folder, word.replace(/^file:\/\//, '')))
      if (SCRIPT.test(path)) return path
    } catch {
      // This word is no path.
    }
  }
  return undefined
}

/** The folder of Swarm in which a file lies. */
function rootOf(file: string): string | undefined {
  for (let folder = dirname(file); folder !== dirname(folder); folder = dirname(folder))
    if (existsSync(join(folder, SIGN_OF_SWARM))) return folder
  return undefined
}

/** This process and those above it, youngest first. */
export function* ownAncestors(): Generator<Ancestor> {
  const table = process.platform === 'linux' ? undefined : processesByPs()
  for (let [pid, count] = [process.pid, 0]; pid > 0 && count < MAX_GENERATIONS; count++) {
    const known = table?.get(pid)
    yield { words: known?.words ?? commandLine(pid), folder: folderOf(pid) }
    pid = known?.parent ?? parentOf(pid) ?? 0
  }
}

/** Other users' processes do not tell theirs. The tools of a clone are mostly started in it, as this process was. */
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
