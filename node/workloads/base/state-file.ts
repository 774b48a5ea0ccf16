/** A file with a state in JSON, which only its owner can read. A crash or a power cut leaves the last state that was saved. */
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

  /** @param kind what the state is of, for errors */
  constructor(file: string, kind: WorkloadKind) {
    this.file = file
    this.kind = kind
  }

  /** Undefined if there is none. @throws EntryError DAMAGED */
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

  /** Calls have to come one after the other. @throws NodeError diskFull */
  async save(state: State): Promise<void> {
    try {
      await makeFolder(dirname(this.file), 0o700)
      await replaceFile(this.file, `${JSON.stringify(state, undefined, 2)}\n`)
    } catch (error) {
      throw inWords(this.file, error as Error)
    }
  }
}

/** The error for a file that could not be written. */
export function inWords(file: string, cause: Error): Error {
  if (!isDiskFull(cause)) return cause
  const message = `${file} cannot be written (${cause.message}): free some space on this disk`
  return new NodeError(NodeErrorCode.diskFull, message, { cause })
}
