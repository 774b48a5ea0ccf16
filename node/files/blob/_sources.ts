/**
 * Sources and targets in memory for tests. A source can be honest, slow, silent or incomplete, send wrong bytes, or
 * break off.
 */
import { createCipheriv, createHash, hash } from 'node:crypto'
import { setImmediate as soon, setTimeout as delay } from 'node:timers/promises'
import { Bitfield } from './bitfield.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import type { BlobSource, ChunkTarget } from './source.ts'
import { type Manifest, encodeBlobManifest } from './manifest.ts'

/** A blob with the bytes of its chunks. */
export interface MemoryBlob {
  manifest: Manifest
  chunks: Array<Uint8Array<ArrayBuffer>>
}

/** A blob whose files have chunks of these sizes. The same `seed` gives the same content. */
export function memoryBlob(files: Record<string, number[]>, seed = 1): MemoryBlob {
  const chunks: Array<Uint8Array<ArrayBuffer>> = []
  const rows = Object.entries(files).map(([path, lengths]) => ({
    path,
    chunks: lengths.map((length) => {
      const bytes = pattern(length, `${seed}/${chunks.length}`)
      chunks.push(bytes)
      return { sha256: new Uint8Array(createHash('sha256').update(bytes).digest()), length }
    })
  }))
  return { manifest: encodeBlobManifest({ name: 'test', chunker: 'test', files: rows }), chunks }
}

/** Bytes that look random and are the same for the same text. */
export function pattern(length: number, text: string): Uint8Array<ArrayBuffer> {
  const key = createHash('sha256').update(text).digest()
  const stream = createCipheriv('aes-128-ctr', key.subarray(0, 16), key.subarray(16))
  return new Uint8Array(stream.update(new Uint8Array(length)))
}

/** How a source behaves. */
export interface Behaviour {
  /**
   * Chunks that the source has.
   * @default all
   */
  has?: number[]
  /** Whether a chunk is sent with wrong bytes. */
  lies?: (index: number) => boolean
  /** Breaks off after this many chunks, for good. */
  diesAfter?: number
  /** Breaks off each time that it has sent this many chunks, and can be asked again. */
  cutsEvery?: number
  /** Delay before each chunk. */
  waitMs?: number
  /** Never answers. */
  silent?: boolean
  /** Refuses every request with this code. */
  refuses?: BlobErrorCode
}

/** A source that records which chunks it was asked for. */
export interface MemorySource extends BlobSource {
  asked: number[]
  /** From now on the source has this chunk too. */
  add: (index: number) => void
}

/** It counts as complete unless `has` is given. */
export function memorySource(id: string, { manifest, chunks }: MemoryBlob, behaviour: Behaviour = {}): MemorySource {
  const { has, lies, diesAfter = Infinity, cutsEvery = Infinity, waitMs, silent, refuses } = behaviour
  const have = has === undefined ? Bitfield.full(chunks.length) : new Bitfield(chunks.length)
  for (const index of has ?? []) have.set(index)
  let sent = 0
  const asked: number[] = []
  const check = async (signal: AbortSignal): Promise<void> => {
    if (refuses !== undefined) throw new BlobError(refuses, `${id} answers: no`)
    if (sent >= diesAfter) throw new Error('connection lost')
    if (silent === true) await new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
  }
  return {
    id,
    isComplete: has === undefined,
    asked,
    add: (index) => have.set(index),
    async manifest(_, signal) {
      await check(signal)
      return manifest.bytes
    },
    async have(_, signal) {
      await check(signal)
      return have.copy().bytes
    },
    async *read(_, wanted, signal) {
      for (const { index } of wanted) {
        asked.push(index)
        await check(signal)
        if (waitMs !== undefined) await delay(waitMs, undefined, { signal })
        else await soon()
        signal.throwIfAborted()
        if (!have.has(index)) {
          yield { index, bytes: undefined }
          continue
        }
        sent += 1
        const bytes = chunks[index]!.slice()
        if (lies?.(index) === true) bytes[0]! ^= 1
        yield { index, bytes }
        if (sent % cutsEvery === 0) throw new Error('cut')
      }
    }
  }
}

/** A target that throws if a chunk is wrong or is written twice. */
export class MemoryTarget implements ChunkTarget {
  readonly have: Bitfield
  readonly written = new Map<number, Uint8Array>()
  #manifest: Manifest

  constructor(manifest: Manifest) {
    this.#manifest = manifest
    this.have = new Bitfield(manifest.chunks.length)
  }

  async write(index: number, bytes: Uint8Array): Promise<void> {
    if (hash('sha256', bytes) !== this.#manifest.chunks[index]?.sha256) throw new Error(`chunk ${index} is wrong`)
    if (this.written.has(index)) throw new Error(`chunk ${index} was written twice`)
    this.written.set(index, bytes.slice())
    await soon()
    this.have.set(index)
  }
}
