/**
 * Mounts folders into a running sandbox. A lease needs this because its environment and files arrive only after its
 * sandbox is created. It requires Linux 5.12 or newer (mount_setattr), and 5.19 for `/work` (idmapped overlays). Node
 * cannot make these system calls, so a small Python helper does.
 */
import { mkdir, mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { findTool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { Helper, helperProblem } from '../host/helper.ts'
import type { ProcessId } from '../host/process-table.ts'
import { deleteFolder } from '../host/remove-folder.ts'

/**
 * Mount points that every sandbox has, and that are empty until something is attached. `/layer` is for the job's cached
 * Python packages.
 */
export const ATTACHABLE: readonly string[] = ['/layer']

/** Uses a file instead of `python3 -c`, so that the helper is recognisable in a process list. */
const HELPER_COMMAND: [string, ...string[]] = [
  'python3',
  '-I',
  '-S',
  fileURLToPath(new URL('./attach.py', import.meta.url))
]

/** The functions of `attach.py` that mount something into a sandbox. */
type AttachFunction =
  | 'attach'
  | 'attach_work'
  | 'attach_venv'
  | 'attach_linked_venv'
  | 'attach_image'
  | 'attach_volume'
  | 'attach_shared'
  | 'attach_local_paths'
  | 'attach_packages'
  | 'attach_library_cache'

/** Where the root folder of an image is in a sandbox. */
export const IMAGE_ROOT = '/image'
/** The job's changes to `IMAGE_ROOT`, read-only: the upper layer of its overlay. */
export const IMAGE_CHANGES = '/image-changes'
/** Holds the files of the home directory of a job that runs in place. */
export const JOB_HOME = '/ray/home'

/**
 * Mounts folders into all of a node's sandboxes through one long-running helper. Starting Python for each folder would
 * take 20 ms of CPU while Ray is starting; the running helper takes 1 ms. The helper is restarted on demand.
 */
export class Attacher {
  #helper: Helper | undefined

  /** Pre-starts the helper, or stops it. */
  async keepReady(isEnabled: boolean): Promise<void> {
    if (!isEnabled) await this.#helper?.close()
    else if (findTool('python3') !== undefined) this.#ensureHelper()
  }

  /**
   * Calls a function of `attach.py` for the sandbox whose first process is `init`. Rejects with `attach-failed` if the
   * sandbox has exited or the kernel refuses.
   */
  async call(name: AttachFunction, init: ProcessId, ...args: unknown[]): Promise<void> {
    const request = JSON.stringify([name, [init.pid, init.startTime], ...args])
    const send = async (): Promise<string | undefined> => await this.#ensureHelper().ask(request)
    const problem = (await send()) ?? (await send()) ?? 'the program for it was killed twice'
    if (problem !== '') throw new PrivilegedError('attach-failed', `cannot attach a directory: ${problem}`)
  }

  #ensureHelper(): Helper {
    if (this.#helper?.isAlive !== true) this.#helper = new Helper(HELPER_COMMAND)
    return this.#helper
  }
}

/** Why no folder can be attached on this host, or undefined if it works. */
export async function attachProblem(): Promise<string | undefined> {
  const problem = await helperProblem(HELPER_COMMAND, '["try_attach"]\n')
  const isOldKernel = problem !== undefined && findTool('python3') !== undefined
  return isOldKernel ? `environments need Linux 5.12 or newer: ${problem}` : problem
}

/** Why no FUSE file system can be mounted on this host, or undefined if it works. */
export async function fuseProblem(): Promise<string | undefined> {
  return await helperProblem(HELPER_COMMAND, '["try_fuse"]\n')
}

/**
 * Why this kind of mount fails for job folders on this disk, or undefined if it works. The kinds are an overlay of the
 * job's files (without it, they are copied), an image, and Debian packages over the host's files.
 */
export async function mountProblem(
  kind: 'overlay' | 'image' | 'packages',
  diskFolder: string
): Promise<string | undefined> {
  await mkdir(diskFolder, { recursive: true, mode: 0o700 })
  const folder = await mkdtemp(join(diskFolder, 'try-overlay-'))
  try {
    return await helperProblem(HELPER_COMMAND, `${JSON.stringify([`try_${kind}`, folder])}\n`)
  } finally {
    await deleteFolder(folder)
  }
}
