/**
 * A job's standard input on the requester's node. It comes from `swarm run`, which reads nothing until a provider has
 * asked, and is kept on disk, so that a new connection or a new attempt gets the same bytes.
 */
import { EventEmitter, once } from 'node:events'
import { statSync } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import type { Duplex } from 'node:stream'
import { FrameReader, SentFrameType } from './shell-frames.ts'

/**
 * What `swarm run` has on stdin. A `file` arrives whole before the program starts. A `stream` is a pipe, or the rest of a
 * file. It is `unread` if it is a pipe, and the command does not stay, or if a repeated job lacks the earlier one's input.
 */
export const INPUT_KINDS = ['file', 'stream', 'terminal', 'unread'] as const
export type InputKind = (typeof INPUT_KINDS)[number]

/** The file is a ring of this size, so an input can be larger than the disk. */
export const KEPT_INPUT_BYTES = 2 ** 30
const READ_AHEAD_BYTES = 4 * 2 ** 20
export const INPUT_CHUNK_BYTES = 512 * 1024
/** `swarm run` connects as soon as it has the job's ID. */
const CONNECT_TIMEOUT_MS = 60_000

/** What the sender gets: when a program first reads, and when all has arrived. */
export const InputAnswer = { wanted: 'w', stored: 's' } as const
/** The first byte of each chunk for a provider. An input that stops without `end` is cut. */
export const InputTag = { data: 0, end: 1 } as const

export class JobInput {
  readonly #completeFile: string
  readonly #partialFile: string
  readonly #keptBytes: number
  readonly #changes = new EventEmitter().setMaxListeners(0)
  #file: Promise<FileHandle> | undefined
  #connection: Duplex | undefined
  #receiving: Promise<void> | undefined
  #state: 'open' | 'complete' | 'cut' = 'open'
  #sizeBytes = 0
  /** Includes the bytes that are being written. */
  #reservedBytes = 0
  /** The highest offset that a provider has asked for. */
  #wantedOffset: number | undefined

  constructor(file: string, keptBytes = KEPT_INPUT_BYTES) {
    this.#completeFile = file
    this.#partialFile = `${file}.partial`
    this.#keptBytes = keptBytes
    // An input that was complete outlasts a restart of the node.
    const stored = statSync(file, { throwIfNoEntry: false })
    if (stored === undefined) return
    this.#state = 'complete'
    this.#sizeBytes = stored.size
  }

  /** Takes the input in frames. A sender that does not wait for `InputAnswer.wanted` begins with a `start` frame. */
  receive(connection: Duplex): void {
    connection.on('error', () => {})
    if (this.#connection !== undefined || this.#state !== 'open') return void connection.destroy()
    this.#connection = connection
    if (this.#wantedOffset !== undefined) connection.write(InputAnswer.wanted)
    this.#receiving = this.#store(connection).then(
      () => void connection.end(this.#state === 'complete' ? InputAnswer.stored : ''),
      () => void connection.destroy()
    )
    void this.#receiving.then(() => this.#finish('cut'))
  }

  /** Yields tagged chunks from an offset on. */
  async *read(start: number, signal: AbortSignal): AsyncGenerator<Buffer> {
    using _ = setTimeout(() => this.#connection ?? this.#finish('cut'), CONNECT_TIMEOUT_MS).unref()
    if (this.#wantedOffset === undefined && this.#state === 'open') this.#connection?.write(InputAnswer.wanted)
    for (let offset = start; !signal.aborted; ) {
      this.#wantedOffset = Math.max(offset, this.#wantedOffset ?? 0)
      this.#changes.emit('wanted')
      if (offset < this.#sizeBytes) {
        const chunk = await this.#chunkAt(offset).catch(() => undefined)
        if (chunk === undefined) return
        yield chunk
        offset += chunk.length - 1
      } else if (this.#state === 'open') await once(this.#changes, 'stored', { signal }).catch(() => {})
      else return yield* this.#state === 'complete' ? [Buffer.of(InputTag.end)] : []
    }
  }

  async remove(): Promise<void> {
    this.#state = 'cut'
    this.#sizeBytes = 0
    this.#connection?.destroy()
    for (const event of ['wanted', 'stored']) this.#changes.emit(event)
    await this.#receiving
    await this.#file?.then(async (file) => await file.close()).catch(() => {})
    for (const file of [this.#completeFile, this.#partialFile]) await rm(file, { force: true })
  }

  async #store(connection: Duplex): Promise<void> {
    const parts: Buffer[] = []
    const letters = new Set<string>()
    const reader = new FrameReader((letter, content) => {
      letters.add(letter)
      parts.push(content)
    })
    for await (const bytes of connection.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      reader.push(bytes)
      await this.#append(Buffer.concat(parts.splice(0)))
      if (letters.has(SentFrameType.inputEnd)) return await this.#complete()
      const readAheadBytes = letters.has(SentFrameType.start) ? this.#keptBytes : READ_AHEAD_BYTES
      while (this.#state === 'open' && this.#sizeBytes > (this.#wantedOffset ?? 0) + readAheadBytes)
        await once(this.#changes, 'wanted')
    }
  }

  async #append(bytes: Buffer): Promise<void> {
    const file = await (this.#file ??= open(this.#partialFile, 'w+', 0o600))
    for (let rest = bytes; rest.length > 0 && this.#state === 'open'; ) {
      const position = this.#sizeBytes % this.#keptBytes
      const length = Math.min(rest.length, this.#keptBytes - position)
      this.#reservedBytes = this.#sizeBytes + length
      const { bytesWritten } = await file.write(rest, 0, length, position)
      this.#sizeBytes += bytesWritten
      rest = rest.subarray(bytesWritten)
      this.#changes.emit('stored')
    }
  }

  async #complete(): Promise<void> {
    this.#finish('complete')
    if (this.#file === undefined || this.#sizeBytes > this.#keptBytes) return
    await (await this.#file).sync()
    await rename(this.#partialFile, this.#completeFile)
  }

  #finish(state: 'complete' | 'cut'): void {
    if (this.#state === 'open') this.#state = state
    this.#changes.emit('stored')
  }

  /** Undefined if these bytes have been overwritten. */
  async #chunkAt(offset: number): Promise<Buffer | undefined> {
    const position = offset % this.#keptBytes
    const length = Math.min(INPUT_CHUNK_BYTES, this.#sizeBytes - offset, this.#keptBytes - position)
    const chunk = Buffer.alloc(1 + length, InputTag.data)
    const file = await (this.#file ??= open(this.#completeFile, 'r'))
    const { bytesRead } = await file.read(chunk, 1, length, position)
    return bytesRead === length && offset >= this.#reservedBytes - this.#keptBytes ? chunk : undefined
  }
}
