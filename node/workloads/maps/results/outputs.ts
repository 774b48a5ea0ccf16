/**
 * The standard output of all pieces: in one file as it arrives, and in `results.txt` in the order of the pieces, as far as all
 * before are over.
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
  readonly #arrived: FileHandle
  readonly #ordered: FileHandle
  /** The first piece whose output is not in its place yet. */
  #next = 0
  /** How much has been written of what has arrived, and what has not. */
  #written: number
  #unwritten: Uint8Array[] = []
  #unwrittenBytes = 0

  private constructor(outcomes: Outcomes, arrived: FileHandle, ordered: FileHandle, written: number) {
    this.#outcomes = outcomes
    this.#arrived = arrived
    this.#ordered = ordered
    this.#written = written
  }

  /** @param dir the folder of the map @param results the folder for its results, without a `results.txt` */
  static async open(dir: string, results: string, outcomes: Outcomes): Promise<Outputs> {
    await makeFolder(results)
    const arrived = await open(join(dir, 'outputs'), 'a+', 0o600)
    try {
      await syncToDisk(dir)
      const { size } = await arrived.stat()
      return new Outputs(outcomes, arrived, await open(join(results, RESULTS_FILE), 'ax'), size)
    } catch (error) {
      await arrived.close()
      throw error
    }
  }

  /** Takes an output that `sync` will write. */
  add(output: Uint8Array): Pick<Outcome, 'offset' | 'bytes'> {
    const offset = this.#written + this.#unwrittenBytes
    if (output.length > 0) this.#unwritten.push(output)
    this.#unwrittenBytes += output.length
    return { offset, bytes: output.length }
  }

  /** Writes an output that is too long for the memory. */
  async addLong(parts: AsyncIterable<Uint8Array>): Promise<Pick<Outcome, 'offset' | 'bytes'>> {
    await this.#write()
    const offset = this.#written
    let bytes = 0
    await this.#whole(async () => {
      for await (const part of parts) {
        await this.#arrived.appendFile(part)
        bytes += part.length
      }
    })
    this.#written += bytes
    return { offset, bytes }
  }

  /** Resolves when all that was added is on the disk. After an error, another call tries it again. */
  async sync(): Promise<void> {
    await this.#write()
    await this.#arrived.datasync()
  }

  async #write(): Promise<void> {
    if (this.#unwrittenBytes === 0) return
    await this.#whole(async () => await this.#arrived.appendFile(Buffer.concat(this.#unwritten)))
    this.#written += this.#unwrittenBytes
    this.#unwritten = []
    this.#unwrittenBytes = 0
  }

  /** Leaves nothing of what a full disk has cut off: what comes next has its place already. */
  async #whole(write: () => Promise<void>): Promise<void> {
    try {
      await write()
    } catch (error) {
      await this.#arrived.truncate(this.#written)
      throw error
    }
  }

  /** The output of a piece, in a file of its own. */
  async copy({ offset, bytes }: Pick<Outcome, 'offset' | 'bytes'>, to: string): Promise<void> {
    await using file = await open(to, 'w')
    await this.#copy(offset, offset + bytes, file)
  }

  /** Outputs that are in their places already have changed. */
  async rearrange(): Promise<void> {
    await this.#ordered.truncate(0)
    this.#next = 0
    await this.arrange()
  }

  /** Appends the outputs that are next in order. Those that arrived one after the other are copied at once. */
  async arrange(): Promise<void> {
    let from = 0
    let to = 0
    let next = this.#next
    const copy = async (): Promise<void> => {
      await this.#copy(from, to, this.#ordered)
      this.#next = next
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

  async #copy(from: number, to: number, file: FileHandle): Promise<void> {
    for (let at = from; at < to; at += CHUNK_BYTES) {
      const part = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, to - at))
      const { bytesRead } = await this.#arrived.read(part, 0, part.length, at)
      await file.appendFile(part.subarray(0, bytesRead))
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#arrived.close(), this.#ordered.close()])
  }
}
