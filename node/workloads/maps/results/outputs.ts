/**
 * Stores the stdout of all pieces twice: in one file in order of arrival, and in `results.txt` in piece order, up to
 * the first unfinished piece.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import type { Outcome, Outcomes } from './outcomes.ts'
import { syncToDisk } from '../../../core/disk/sync.ts'

const CHUNK_BYTES = 1024 * 1024
export const RESULTS_FILE = 'results.txt'

export class Outputs {
  readonly #outcomes: Outcomes
  readonly #arrivalFile: FileHandle
  readonly #orderedFile: FileHandle
  /** The first piece whose output is not yet in `results.txt`. */
  #nextPiece = 0
  /** The bytes written to the arrival file, and the outputs that are still buffered. */
  #writtenBytes: number
  #unwritten: Uint8Array[] = []
  #unwrittenBytes = 0

  private constructor(outcomes: Outcomes, arrivalFile: FileHandle, orderedFile: FileHandle, writtenBytes: number) {
    this.#outcomes = outcomes
    this.#arrivalFile = arrivalFile
    this.#orderedFile = orderedFile
    this.#writtenBytes = writtenBytes
  }

  /**
   * @param dir the map's state directory
   * @param results the result directory, which must not contain a `results.txt`
   */
  static async open(dir: string, results: string, outcomes: Outcomes): Promise<Outputs> {
    await makeFolder(results)
    const arrivalFile = await open(join(dir, 'outputs'), 'a+', 0o600)
    try {
      await syncToDisk(dir)
      const { size } = await arrivalFile.stat()
      return new Outputs(outcomes, arrivalFile, await open(join(results, RESULTS_FILE), 'ax'), size)
    } catch (error) {
      await arrivalFile.close()
      throw error
    }
  }

  /** Buffers an output until the next `sync`. */
  add(output: Uint8Array): Pick<Outcome, 'offset' | 'bytes'> {
    const offset = this.#writtenBytes + this.#unwrittenBytes
    if (output.length > 0) this.#unwritten.push(output)
    this.#unwrittenBytes += output.length
    return { offset, bytes: output.length }
  }

  /** Streams an output that is too large to buffer. */
  async addLong(parts: AsyncIterable<Uint8Array>): Promise<Pick<Outcome, 'offset' | 'bytes'>> {
    await this.#write()
    const offset = this.#writtenBytes
    let bytes = 0
    await appendOrRollBack(this.#arrivalFile, this.#writtenBytes, async () => {
      for await (const part of parts) {
        await this.#arrivalFile.appendFile(part)
        bytes += part.length
      }
    })
    this.#writtenBytes += bytes
    return { offset, bytes }
  }

  /** Resolves once all added outputs are on disk. After an error, it can be called again. */
  async sync(): Promise<void> {
    await this.#write()
    await this.#arrivalFile.datasync()
  }

  async #write(): Promise<void> {
    if (this.#unwrittenBytes === 0) return
    await appendOrRollBack(
      this.#arrivalFile,
      this.#writtenBytes,
      async () => await this.#arrivalFile.appendFile(Buffer.concat(this.#unwritten))
    )
    this.#writtenBytes += this.#unwrittenBytes
    this.#unwritten = []
    this.#unwrittenBytes = 0
  }

  /** Copies one piece's output to a separate file. */
  async copy({ offset, bytes }: Pick<Outcome, 'offset' | 'bytes'>, to: string): Promise<void> {
    await using file = await open(to, 'w')
    await this.#copy(offset, offset + bytes, file)
  }

  /** Rebuilds `results.txt`, after outputs that it already contains have changed. */
  async rebuildOrdered(): Promise<void> {
    await this.#orderedFile.truncate(0)
    this.#nextPiece = 0
    await this.arrange()
  }

  /**
   * Appends the next outputs in piece order to `results.txt`. Outputs that are adjacent in the arrival file are copied
   * together.
   */
  async arrange(): Promise<void> {
    let from = 0
    let to = 0
    let next = this.#nextPiece
    const copy = async (): Promise<void> => {
      await this.#appendOrdered(from, to)
      this.#nextPiece = next
    }
    for (; next < this.#outcomes.pieces.count; next++) {
      const outcome = this.#outcomes.of(next)
      if (outcome === undefined) break
      if (outcome.exit !== 0 || outcome.bytes === 0) continue
      if (outcome.offset !== to) {
        await copy()
        from = outcome.offset
      }
      to = outcome.offset + outcome.bytes
    }
    await copy()
  }

  async #appendOrdered(from: number, to: number): Promise<void> {
    if (from === to) return
    const { size } = await this.#orderedFile.stat()
    await appendOrRollBack(this.#orderedFile, size, async () => await this.#copy(from, to, this.#orderedFile))
  }

  async #copy(from: number, to: number, file: FileHandle): Promise<void> {
    for (let position = from; position < to; position += CHUNK_BYTES) {
      const part = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, to - position))
      const { bytesRead } = await this.#arrivalFile.read(part, 0, part.length, position)
      await file.appendFile(part.subarray(0, bytesRead))
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#arrivalFile.close(), this.#orderedFile.close()])
  }
}

/**
 * Truncates `file` to its earlier `size` if `append` fails, as on a full disk. A partial write would shift the offsets
 * of later outputs, and a retry would repeat it.
 */
async function appendOrRollBack(file: FileHandle, size: number, append: () => Promise<void>): Promise<void> {
  try {
    await append()
  } catch (error) {
    await file.truncate(size)
    throw error
  }
}
