/**
 * Mounts folders in a sandbox that runs already. A lease needs this because its environment and its files come only after
 * its sandbox was made. It takes Linux 5.12 or newer (mount_setattr), and for `/work` 5.19 (overlays with mapped users).
 * Node cannot make these system calls, so a small Python program does.
 */
import { mkdir, mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { findTool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { Helper, helperProblem } from '../host/helper.ts'
import type { ProcessId } from '../host/process-table.ts'
import { deleteFolder } from '../host/remove-folder.ts'

/** Folders that every sandbox has, and that are empty until something is attached there. */
export const ATTACHABLE: readonly string[] = ['/layer']

/** A file and not `python3 -c`, so that a list of processes shows what it is. */
const PROGRAM: [string, ...string[]] = ['python3', '-I', '-S', fileURLToPath(new URL('./attach.py', import.meta.url))]

/** Functions of the program that attach something to a sandbox. */
type AttachFunction =
  | 'attach'
  | 'attach_work'
  | 'attach_venv'
  | 'attach_linked_venv'
  | 'attach_image'
  | 'attach_volume'
  | 'attach_packages'
  | 'attach_library_cache'

/** Where the root folder of an image is in a sandbox. */
export const IMAGE_ROOT = '/image'
/** What the job has changed in that folder, read-only: the upper layer of its overlay. */
export const IMAGE_CHANGES = '/image-changes'

/**
 * Attaches folders to all sandboxes of a node through one program that is kept ready. To start Python for each folder
 * would take 20 ms of a core just while Ray starts; the running program takes 1 ms. If it is gone when it is needed, it
 * is started again.
 */
export class Attacher {
  #helper: Helper | undefined

  /** Starts the program before the first call, or ends it. */
  async keepReady(isWanted: boolean): Promise<void> {
    if (!isWanted) await this.#helper?.close()
    else if (findTool('python3') !== undefined) this.#running()
  }

  /**
   * Calls a function of `attach.py` for a sandbox, of which it gets the first process. Rejects with `attach-failed` if the
   * sandbox has ended or the kernel refuses.
   */
  async call(name: AttachFunction, init: ProcessId, ...args: unknown[]): Promise<void> {
    const request = JSON.stringify([name, [init.pid, init.startTime], ...args])
    const ask = async (): Promise<string | undefined> => await this.#running().ask(request)
    const problem = (await ask()) ?? (await ask()) ?? 'the program for it was killed twice'
    if (problem !== '') throw new PrivilegedError('attach-failed', `cannot attach a directory: ${problem}`)
  }

  #running(): Helper {
    if (this.#helper?.isAlive !== true) this.#helper = new Helper(PROGRAM)
    return this.#helper
  }
}

/** Why no folder can be attached on this host, or undefined if it works. */
export async function attachProblem(): Promise<string | undefined> {
  const problem = await helperProblem(PROGRAM, '["try_attach"]\n')
  const isOld = problem !== undefined && findTool('python3') !== undefined
  return isOld ? `environments need Linux 5.12 or newer: ${problem}` : problem
}

/**
 * Why something cannot be mounted for jobs whose folders are on this disk, or undefined if it can: an overlay with their
 * files (else they get a copy), an image, or packages of Debian beside the host's own files.
 */
export async function mountProblem(
  what: 'overlay' | 'image' | 'packages',
  diskFolder: string
): Promise<string | undefined> {
  await mkdir(diskFolder, { recursive: true, mode: 0o700 })
  const folder = await mkdtemp(join(diskFolder, 'try-overlay-'))
  try {
    return await helperProblem(PROGRAM, `${JSON.stringify([`try_${what}`, folder])}\n`)
  } finally {
    await deleteFolder(folder)
  }
}
