/** A JSON state file that only its owner can read. After a crash or power loss, it holds the last saved state. */
import { readFile } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { WorkloadError, type WorkloadKind } from './errors.ts'

export class StateFile<State> {
  readonly file: string
  protected readonly kind: WorkloadKind
  protected damageHint = 'repair it, or delete it to start over, then restart the node'

  /** @param kind the kind of workload, for error codes */
  constructor(file: string, kind: WorkloadKind) {
    this.file = file
    this.kind = kind
  }

  /** Returns undefined if the file does not exist. @throws WorkloadError DAMAGED */
  async read(): Promise<State | undefined> {
    const bytes = await readFile(this.file).catch(({ code }: NodeJS.ErrnoException) => {
      if (code !== 'ENOENT' && code !== 'ENOTDIR') throw this.#damaged(`cannot be read: ${code}`)
    })
    if (bytes === undefined) return undefined
    const { parseStateFile } = await import('./state-schemas.ts')
    const state = parseStateFile<State>(basename(this.file), bytes)
    if (state === undefined) throw this.#damaged('is incomplete or invalid')
    return state
  }

  /** Why the file cannot be read and what to do, or undefined if it can. */
  async problem(): Promise<string | undefined> {
    return await this.read().then(
      () => undefined,
      (error: Error) => `${error.message}: ${this.damageHint}`
    )
  }

  #damaged(problem: string): WorkloadError {
    return Object.assign(new WorkloadError(this.kind, 'DAMAGED', `${this.file} ${problem}`), { hint: this.damageHint })
  }

  /** Must not be called concurrently. @throws NodeError diskFull */
  async save(state: State): Promise<void> {
    try {
      await makeFolder(dirname(this.file), 0o700)
      await replaceFile(this.file, `${JSON.stringify(state, undefined, 2)}\n`)
    } catch (error) {
      throw explainWriteError(this.file, error as Error)
    }
  }
}

/** Converts a disk-full error into a user-facing one. Other errors are returned unchanged. */
export function explainWriteError(file: string, cause: Error): Error {
  if (!isDiskFull(cause)) return cause
  const message = `${file} cannot be written (${cause.message}): free some space on this disk`
  return new NodeError(NodeErrorCode.diskFull, message, { cause })
}
