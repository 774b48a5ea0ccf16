/** The file that a single-file blob, such as an archive, is downloaded into. */
import { createHash } from 'node:crypto'
import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { writeAll } from '../../../core/disk/file-bytes.ts'
import { unlessMissing } from '../../../core/disk/missing.ts'
import { type Range, readRange } from '../../../core/disk/ranges.ts'
import { Bitfield } from '../bitfield.ts'
import { asDiskError, readExactly, sha256 } from '../file-io.ts'
import type { Manifest } from '../manifest.ts'
import type { ChunkTarget } from '../source.ts'

/** Keeps any valid chunks that are already on disk. The file has mode 0600, and is created when a chunk arrives. */
export class FileTarget implements ChunkTarget, AsyncDisposable {
  readonly have: Bitfield
  readonly #path: string
  readonly #manifest: Manifest
  #handle: Promise<FileHandle> | undefined
  /** Covers the first `#hashedChunks` chunks. Those that arrive in order need not be read again. */
  readonly #hash = createHash('sha256')
  #hashedChunks = 0

  private constructor(path: string, manifest: Manifest) {
    this.#path = path
    this.#manifest = manifest
    this.have = new Bitfield(manifest.chunks.length)
  }

  /** Opens the file and marks the chunks that pass verification as present. */
  static async open(path: string, manifest: Manifest): Promise<FileTarget> {
    const target = new FileTarget(path, manifest)
    const handle = await open(path, constants.O_RDWR).catch(unlessMissing)
    if (handle === undefined && manifest.sizeBytes > 0) return target
    if (handle !== undefined) target.#handle = Promise.resolve(handle)
    await target.#verify(await target.#opened()).catch(async (error: unknown) => {
      await target[Symbol.asyncDispose]()
      throw error
    })
    return target
  }

  async write(index: number, bytes: Uint8Array): Promise<void> {
    const { at } = this.#manifest.chunks[index]!
    const writing = writeAll(await this.#opened(), bytes, at)
    if (index === this.#hashedChunks) this.#addToHash(bytes)
    await writing.catch(asDiskError)
    this.have.set(index)
  }

  /** Reads bytes that have arrived. */
  async read(range: Range): Promise<Buffer> {
    return await readRange(await this.#opened(), range)
  }

  /** The SHA-256 of the file. Call it once, when all chunks have arrived. */
  async digest(): Promise<Digest> {
    for (const chunk of this.#manifest.chunks.slice(this.#hashedChunks)) this.#addToHash(await this.read(chunk))
    return this.#hash.digest('hex')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A failure to open has been thrown already. Throwing it again would hide its code.
    await (await this.#handle?.catch(() => undefined))?.close()
  }

  #addToHash(chunk: Uint8Array): void {
    this.#hash.update(chunk)
    this.#hashedChunks += 1
  }

  #opened(): Promise<FileHandle> {
    return (this.#handle ??= open(this.#path, constants.O_RDWR | constants.O_CREAT, 0o600).catch(asDiskError))
  }

  async #verify(handle: FileHandle): Promise<void> {
    const { size } = await handle.stat()
    const { sizeBytes, chunks } = this.#manifest
    if (size > sizeBytes) await handle.truncate(sizeBytes)
    for (const { index, at, length, sha256: digest } of chunks) {
      if (at + length > size) return
      const bytes = await readExactly(handle, at, length)
      if (bytes !== undefined && (await sha256(bytes)) === digest) this.have.set(index)
    }
  }
}
