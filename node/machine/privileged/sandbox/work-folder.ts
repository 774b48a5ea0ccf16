/**
 * The folder `/work` of a sandbox, which the job can change as it likes. The files that were sent stay as they are, since
 * others may use them too: an overlay keeps what the job changes in the job's own folder. Where the kernel or the disk has
 * no such overlays, the job's own user copies the files inside the sandbox.
 */
import { chmodSync, mkdirSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { join } from 'node:path'
import type { Attacher } from '../mounts/attach.ts'
import { lastLines } from '../host/command.ts'
import { giveToJob } from '../host/user.ts'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import type { ProcessId } from '../host/process-table.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'

/** The sticky bit says to programs that begin early, such as Ray, that the files are still to come. */
const NOT_READY = 0o1755

const COPY = 'exec 2>&1; cp -a /sent/. /work && chmod 0755 /work'

/** Arguments of bwrap for an empty `/work` that belongs to root. */
export function workArguments(names: Names): string[] {
  const place = copyOf(names)
  mkdirSync(place, { recursive: true })
  chmodSync(place, NOT_READY)
  return ['--perms', '0755', '--dir', '/changes', '--bind', place, '/work']
}

/** What `fillWork` needs of a job. */
export interface WorkFolder {
  names: Names
  uid: number
  /** The sandbox's first process. */
  init: ProcessId
  /** Host folder with the files that were sent. */
  sent: string
  attacher: Attacher
  exec: (spec: ExecSpec) => Promise<SandboxProcess>
}

/** Puts the files that were sent into `/work`, and gives them to the job's user. */
export async function fillWork({ names, uid, init, sent, attacher, exec }: WorkFolder): Promise<void> {
  try {
    await attacher.call('attach_work', init, names.folder, sent, uid)
  } catch {
    // The job has not seen this folder yet but as root's, and cannot replace it.
    giveToJob(copyOf(names), uid)
    const copy = await exec({ argv: ['/bin/sh', '-c', COPY], env: { PATH: '/usr/bin:/bin' }, cwd: '/', stdout: 'pipe' })
    copy.stdin.end()
    const [said, { code }] = await Promise.all([copy.stdout === undefined ? '' : text(copy.stdout), copy.exited])
    if (code !== 0) throw new PrivilegedError('attach-failed', `cannot copy the job's files: ${lastLines(said)}`)
  }
}

function copyOf({ folder }: Names): string {
  return join(folder, 'work')
}
