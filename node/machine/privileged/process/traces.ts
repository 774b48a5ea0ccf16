/**
 * A trace is the record of a process sandbox's host resources. It is written before they are created, so that they can
 * be removed even after a crash.
 */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, lstatSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { PrivilegedError } from '../error.ts'
import { runUnchecked, TOOL_ENVIRONMENT } from '../host/command.ts'
import {
  allPids,
  childrenOf,
  identifyProcesses,
  isAlive,
  type ProcessId,
  signalProcess
} from '../host/process-table.ts'
import { namesIn, readText } from '../host/read.ts'
import { until } from '../host/wait.ts'
import { deleteFolder } from '../host/remove-folder.ts'
import { isMarkedAsKept, keepOnly } from '../sandbox/kept-files.ts'
import { type JobName, NAME_PATTERN } from '../names.ts'
import { findScratch } from './host.ts'
import { findFilesOf, userOf } from './users.ts'

const KILL_TIMEOUT_MS = 30_000
const MAX_DELETE_WAIT_MS = 100
const RM_FLAGS = ['-rf', '--one-file-system', '--']

/**
 * Deletes folders, making subfolders writable if necessary. It never changes the modes of files, since they can be hard
 * links into the node's caches.
 */
const DELETE_SCRIPT = `for folder; do
  rm ${RM_FLAGS.join(' ')} "$folder" && continue
  find "$folder" -type d ! -perm -700 -execdir chmod u+rwx {} ';'
  rm ${RM_FLAGS.join(' ')} "$folder" || exit
done`

export interface Trace {
  root: string
  /** Absent if the job runs as the node's user. */
  uid?: number | undefined
  supervisor?: ProcessId | undefined
}

/** A sandbox's own folder in shared memory. */
export function shmOf(root: string): string {
  return join('/dev/shm', basename(root))
}

export class Traces {
  readonly scratch = findScratch()
  readonly #folder: string
  readonly #deleting = new Set<string>()

  constructor(stateDir: string) {
    this.#folder = join(stateDir, 'sandboxes')
  }

  rootOf(name: JobName): string {
    return join(this.scratch ?? '/var/tmp', `swarm-${validateName(name)}`)
  }

  /** The node's private folder for a sandbox. */
  folderOf(name: JobName): string {
    return join(this.#folder, validateName(name))
  }

  names(): JobName[] {
    return namesIn(this.#folder).filter((name) => NAME_PATTERN.test(name) && !this.#deleting.has(name))
  }

  write(name: JobName, trace: Trace): void {
    const file = join(this.folderOf(name), 'trace.json')
    mkdirSync(this.folderOf(name), { recursive: true, mode: 0o700 })
    writeFileSync(`${file}.new`, JSON.stringify(trace))
    renameSync(`${file}.new`, file)
  }

  /** Whether an earlier sandbox with this name and `keepsFiles` has left its folder. */
  hasKeptFiles(name: JobName): boolean {
    const { root, supervisor, uid } = this.#read(name)
    // Without its trace, the job's user is unknown.
    const isKnown = uid === undefined ? supervisor !== undefined : holdsUid(root, uid)
    // Check ownership, because another user may have created this path.
    return isMarkedAsKept(this.folderOf(name)) && isKnown && root === this.rootOf(name) && isOwnedByNode(root)
  }

  /** The user of the files that `keepFiles` has left. The folder's group has reserved it. */
  keptUid(name: JobName): number | undefined {
    return this.#read(name).uid
  }

  /** Like `remove`, but leaves the trace and the folders that the job wrote. */
  async keepFiles(name: JobName): Promise<void> {
    const { root } = this.#read(name)
    await this.endProcesses(name)
    await this.#removeStrayFiles(name)
    if (isOwnedByNode(shmOf(root))) await deleteFolder(shmOf(root))
    await keepOnly(root, ['ray', 'work', 'tmp'])
    await keepOnly(this.folderOf(name), ['trace.json'])
  }

  async #removeStrayFiles(name: JobName): Promise<void> {
    const { root, uid } = this.#read(name)
    if (holdsUid(root, uid)) await runUnchecked([...findFilesOf(uid), '-exec', 'rm', ...RM_FLAGS, '{}', '+'])
  }

  #read(name: JobName): Trace {
    try {
      return JSON.parse(readText(join(this.folderOf(name), 'trace.json'))) as Trace
    } catch {
      return { root: this.rootOf(name) }
    }
  }

  /** Kills the processes that a stopped or killed supervisor has left behind. */
  async endProcesses(name: JobName): Promise<void> {
    const { root, uid, supervisor } = this.#read(name)
    if (supervisor === undefined) return
    const belongsToJob = (pid: number): boolean =>
      holdsUid(root, uid)
        ? userOf(pid) === uid
        : `\0${readText(`/proc/${pid}/environ`)}`.includes(`\0SWARM_ROOT=${root}\0`)
    const killRemaining = (): boolean => {
      const children = signalProcess(supervisor, 'SIGCONT') ? childrenOf(supervisor.pid) : []
      const remaining = [...children, ...identifyProcesses(allPids().filter(belongsToJob))]
      for (const id of remaining) signalProcess(id, 'SIGKILL')
      return remaining.length === 0 && !isAlive(supervisor)
    }
    if (!(await until(killRemaining, KILL_TIMEOUT_MS, 20)))
      throw new PrivilegedError('destroy-incomplete', `processes of job ${name} cannot be killed`)
  }

  async remove(name: JobName): Promise<void> {
    if (!existsSync(this.folderOf(name))) return
    const { root } = this.#read(name)
    await this.endProcesses(name)
    await this.#removeStrayFiles(name)
    // Deleting many files can take minutes, so rename them and delete in the background. The job's name is free at
    // once.
    const trashName = isSpare(name) ? name : spareName()
    const trashRoot = join(dirname(root), basename(this.rootOf(trashName)))
    // Use only renames, since the disk may be full.
    if (trashName !== name) renameSync(this.folderOf(name), this.folderOf(trashName))
    // Check ownership, because another user may have created these paths.
    if (isOwnedByNode(root) && !existsSync(trashRoot)) renameSync(root, trashRoot)
    if (isOwnedByNode(shmOf(root)) && !existsSync(shmOf(trashRoot))) renameSync(shmOf(root), shmOf(trashRoot))
    const folders = [...[shmOf(trashRoot), trashRoot].filter(isOwnedByNode), this.folderOf(trashName)]
    const options = { cwd: '/', env: TOOL_ENVIRONMENT, detached: true, stdio: 'ignore' } as const
    const child = spawn('/bin/sh', ['-c', DELETE_SCRIPT, 'sh', ...folders], options)
    child.unref()
    this.#deleting.add(trashName)
    const deleted = once(child, 'exit').catch(() => {})
    await Promise.race([deleted.then(() => this.#deleting.delete(trashName)), delay(MAX_DELETE_WAIT_MS)])
  }
}

/** Whether a job has files left. During deletion, its trace has a `spareName` but still records the original root. */
export function hasTrace(stateDir: string, name: JobName): boolean {
  const folder = join(stateDir, 'sandboxes')
  return namesIn(folder).some(
    (each) => each === name || readText(join(folder, each, 'trace.json')).includes(`/swarm-${name}"`)
  )
}

/** A random name for a folder that belongs to no job, such as one that is being deleted. */
export function spareName(): string {
  return `w${randomBytes(5).toString('hex').slice(1)}`
}

export function isSpare(name: string): boolean {
  return name.startsWith('w')
}

function validateName(name: JobName): JobName {
  if (NAME_PATTERN.test(name)) return name
  throw new PrivilegedError('bad-argument', `job name ${JSON.stringify(name)} is not 10 lower-case hex characters`)
}

/**
 * Whether the sandbox's folder still reserves this uid, by having it as its group. Once the folder is gone, the uid may
 * be another job's.
 */
function holdsUid(root: string, uid: number | undefined): uid is number {
  return uid !== undefined && lstatSync(root, { throwIfNoEntry: false })?.gid === uid
}

function isOwnedByNode(folder: string): boolean {
  const stats = lstatSync(folder, { throwIfNoEntry: false })
  return stats?.isDirectory() === true && stats.uid === process.getuid?.()
}
