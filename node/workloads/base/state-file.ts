/** A JSON state file that only its owner can read. After a crash or power loss, it holds the last saved state. */
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { WorkloadError, type WorkloadKind } from './errors.ts'

export class StateFile<State> {
  readonly file: string
  protected readonly kind: WorkloadKind

  /** @param kind the kind of workload, for error codes */
  constructor(file: string, kind: WorkloadKind) {
    this.file = file
    this.kind = kind
  }

  /** Returns undefined if the file does not exist. @throws WorkloadError DAMAGED */
  async read(): Promise<State | undefined> {
    try {
      return JSON.parse(await readFile(this.file, 'utf8')) as State
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException
      if (code === 'ENOENT') return undefined
      const text = `${this.file} cannot be read (${message}): remove it to start over`
      throw new WorkloadError(this.kind, 'DAMAGED', text, { cause })
    }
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
