/** An open file with the methods of a `FileHandle`, at a fraction of its cost when there are thousands of small ones. */
import { type BigIntStats, constants } from 'node:fs'
import { createAdaptiveFileCall, type FileCall, pooledCall } from '../../core/disk/file-calls.ts'
import { isSmall } from './file-io.ts'

const smallCall = createAdaptiveFileCall()

export interface OpenOptions {
  /** How many bytes will be read or written. The calls for a few are made on this thread, while the disk is fast. */
  bytes: number
  /** Whether another process may hold up the opening, which must then not happen on this thread. */
  mayBlock?: boolean
}

export class OpenFile implements AsyncDisposable {
  readonly #fd: number
  readonly #call: FileCall

  private constructor(fd: number, call: FileCall) {
    this.#fd = fd
    this.#call = call
  }

  static async open(path: string, flags: number, { bytes, mayBlock = false }: OpenOptions): Promise<OpenFile> {
    const call = isSmall(bytes) ? smallCall : pooledCall
    // A FIFO that has taken the file's place would wait for a writer.
    const fd = await (mayBlock ? pooledCall : call)('open', path, flags | constants.O_NONBLOCK, 0o644)
    return new OpenFile(fd, call)
  }

  async read(into: Uint8Array, offset: number, length: number, at: number): Promise<{ bytesRead: number }> {
    return { bytesRead: await this.#call('read', this.#fd, into, offset, length, at) }
  }

  async write(bytes: Uint8Array, offset: number, length: number, at: number): Promise<{ bytesWritten: number }> {
    return { bytesWritten: await this.#call('write', this.#fd, bytes, offset, length, at) }
  }

  stat(): Promise<BigIntStats> {
    return this.#call('fstat', this.#fd, { bigint: true })
  }

  setTime(seconds: number): Promise<void> {
    return this.#call('futimes', this.#fd, seconds, seconds)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#call('close', this.#fd)
  }
}
