/**
 * A sandbox's writable `/work` folder. The uploaded files stay unchanged, since other jobs may use them too: an overlay
 * stores the job's changes in the job's own folder. If the kernel or disk does not support that, the job's user copies
 * the files inside the sandbox.
 */
import { chmodSync, constants, mkdirSync, statSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import { join } from 'node:path'
import type { Attacher } from '../mounts/attach.ts'
import { lastLines } from '../host/command.ts'
import { namesIn } from '../host/read.ts'
import { giveToJob } from '../host/user.ts'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import type { ProcessId } from '../host/process-table.ts'
import { Queue } from '../queues.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'

/**
 * The mode of `/work` until the job's files arrive. The sticky bit tells programs that start early, such as Ray, that
 * the files are not there yet.
 */
const NOT_READY_MODE = 0o1755

/** By `.work-copied`, `changes.py` tells the copy's directories from those that the job makes or moves. */
const COPY_SCRIPT = String.raw`exec 2>&1; cp -a /sent/. /work && find /work -type d -fprintf /ray/.work-copied '%i %P\0' && chmod 0755 /work`

/** By then a small result has been sent and the job's files have been deleted, so the sync competes with neither. */
const UNMOUNT_DELAY_MS = 1000
/** Each unmount blocks a thread of Node's small pool. */
const unmounts = new Queue()

/** Arguments of bwrap for an empty `/work` that belongs to root. */
export function workArguments(names: Names): string[] {
  const hostDir = hostWorkDirOf(names)
  const isNew = mkdirSync(hostDir, { recursive: true }) !== undefined
  if (isNew) chmodSync(hostDir, NOT_READY_MODE)
  return ['--perms', '0755', '--dir', '/changes', '--bind', hostDir, '/work']
}

/** What `fillWork` needs of a job. */
export interface WorkFolder {
  names: Names
  uid: number
  /** The sandbox's first process. */
  init: ProcessId
  /** Host folder with the uploaded files. */
  sent: string
  attacher: Attacher
  exec: (spec: ExecSpec) => Promise<SandboxProcess>
}

/**
 * Puts the uploaded files into `/work`, owned by the job's user. Unmounting an overlay syncs the host's whole disk, and
 * the sandbox's exit would wait for that. So this returns a handle that keeps the overlay alive until `releaseWork`.
 */
export async function fillWork(folder: WorkFolder): Promise<FileHandle | undefined> {
  const { names, uid, init, sent, attacher, exec } = folder
  // An interrupted job has left its copy.
  if ((statSync(hostWorkDirOf(names)).mode & 0o7777) !== NOT_READY_MODE) return undefined
  try {
    await attacher.call('attach_work', init, names.folder, sent, uid)
    return await open(`/proc/${init.pid}/root/work`, constants.O_DIRECTORY | constants.O_NOFOLLOW).catch(
      () => undefined
    )
  } catch (error) {
    // A copy would lack what an interrupted job wrote to its overlay.
    if (namesIn(join(names.folder, 'changes')).length > 0) throw error
    // Fall back to copying. This chown is safe: the folder has been root's until now, and the job cannot replace it.
    giveToJob(hostWorkDirOf(names), uid)
    const copy = await exec({
      argv: ['/bin/sh', '-c', COPY_SCRIPT],
      env: { PATH: '/usr/bin:/bin' },
      cwd: '/',
      stdout: 'pipe'
    })
    copy.stdin.end()
    const [output, { code }] = await Promise.all([copy.stdout === undefined ? '' : text(copy.stdout), copy.exited])
    if (code !== 0) throw new PrivilegedError('attach-failed', `cannot copy the job's files: ${lastLines(output)}`)
    return undefined
  }
}

/** Unmounts the overlay of an ended sandbox in the background. */
export function releaseWork(overlay: FileHandle): void {
  setTimeout(() => void unmounts.run(() => overlay.close()).catch(() => {}), UNMOUNT_DELAY_MS).unref()
}

function hostWorkDirOf({ folder }: Names): string {
  return join(folder, 'work')
}
