/**
 * A server on the web as a source of the chunks of a blob, beside the other members of a job: a model hub, or a registry of
 * container images.
 */
import { addAbortListener } from 'node:events'
import { addAbortSignal, type Readable } from 'node:stream'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Bitfield } from '../blob/bitfield.ts'
import { ByteReader } from '../blob/byte-reader.ts'
import { BlobError, BlobErrorCode, sourceError } from '../blob/errors.ts'
import {
  chunkBytesFor,
  fixedChunker,
  type Manifest,
  type ManifestFile,
  type ManifestParts,
  sealManifest
} from '../blob/manifest.ts'
import type { BlobSource, ReceivedChunk, WantedChunk } from '../blob/source.ts'
import { gunzipped } from './content-encoding.ts'
import { Spool } from './spool.ts'
import { STALLED, type WebAnswer, type WebClient, type WebRequest } from './web-client.ts'

/** Chunks that follow each other in one file, and so take one request. */
interface Run {
  file: number
  start: number
  end: number
  chunks: WantedChunk[]
}

/** For servers that may have other versions or encodings of a file than the listed one. */
export interface AnswerRules {
  /** Replaces the client's `get`. */
  get: (url: string | URL, request: WebRequest, file: ManifestFile) => Promise<WebAnswer>
  /** Why an answer is not accepted, if it is not. */
  check: (answer: WebAnswer, file: ManifestFile) => Error | undefined
  /** Whether the listed bytes are those of the decompressed answer. */
  needsGunzip: (answer: WebAnswer, file: ManifestFile) => boolean
}

export class WebSource implements BlobSource {
  readonly id: string
  readonly isComplete = true
  hasTimedOut = false
  readonly #server: WebClient
  readonly #manifest: Manifest
  readonly #rules: AnswerRules | undefined
  readonly #urlOf: (file: ManifestFile) => string
  /**
   * Where the server redirected to, by file. Servers count how often they are asked for it, and sign it for an hour or so.
   * Undefined if the request that asks for it fails.
   */
  readonly #places = new Map<number, Promise<URL | undefined>>()
  /** Files that the server sent whole although a range was asked for. */
  readonly #spools = new Map<number, Spool>()

  /** @param urlOf the address of a file on the server itself */
  constructor(server: WebClient, manifest: Manifest, urlOf: (file: ManifestFile) => string, rules?: AnswerRules) {
    this.#rules = rules
    this.id = server.name
    this.#server = server
    this.#manifest = manifest
    this.#urlOf = urlOf
  }

  get waitsFor(): string | undefined {
    return this.#server.waitsFor
  }

  async manifest(): Promise<Uint8Array> {
    return this.#manifest.bytes
  }

  async have(): Promise<Uint8Array> {
    return Bitfield.full(this.#manifest.chunks.length).bytes
  }

  async *read(_: Digest, chunks: readonly WantedChunk[], signal: AbortSignal): AsyncGenerator<ReceivedChunk> {
    for (const run of this.#runs(chunks)) {
      try {
        const from = await this.#open(run, signal)
        if (!(from instanceof Spool)) yield* this.#chunksOf(addAbortSignal(signal, from), run)
        else
          for (const { index, length, skipBytes = 0 } of run.chunks)
            yield { index, bytes: await from.read(this.#manifest.chunks[index]!.at + skipBytes, length, signal) }
      } catch (error) {
        this.hasTimedOut = (error as NodeJS.ErrnoException).code === STALLED
        throw sourceError(error, this.id, signal)
      }
    }
  }

  /** Ends the downloads of whole files, which outlast their readers. */
  close(): void {
    for (const spool of this.#spools.values()) spool.close()
  }

  #runs(chunks: readonly WantedChunk[]): Run[] {
    const runs: Run[] = []
    for (const chunk of chunks) {
      const { file, at: chunkAt } = this.#manifest.chunks[chunk.index]!
      const at = chunkAt + (chunk.skipBytes ?? 0)
      const last = runs.at(-1)
      if (last?.file === file && last.end === at) {
        last.chunks.push(chunk)
        last.end += chunk.length
      } else runs.push({ file, start: at, end: at + chunk.length, chunks: [chunk] })
    }
    return runs
  }

  /** Asks where the file was last, until that fails. Then one request asks the server anew, and the others wait for it. */
  async #open(run: Run, signal: AbortSignal): Promise<Readable | Spool> {
    const { file } = run
    for (let known = this.#places.get(file); known !== undefined; known = this.#places.get(file)) {
      const place = await known
      const spool = this.#spools.get(file)
      if (spool !== undefined) return spool
      const answer = place && (await this.#get(place, run, signal).catch(() => undefined))
      if (answer !== undefined && answer.status < 400) return this.#accept(answer, run)
      answer?.body.destroy()
      signal.throwIfAborted()
      if (this.#places.get(file) === known) this.#places.delete(file)
    }
    const { promise, resolve } = Promise.withResolvers<URL | undefined>()
    this.#places.set(file, promise)
    try {
      const answer = await this.#get(this.#urlOf(this.#manifest.files[file]!), run, signal)
      resolve(answer.status < 400 ? answer.url : undefined)
      return this.#accept(answer, run)
    } finally {
      resolve(undefined)
    }
  }

  /** The signal counts until the answer begins. A whole file goes on arriving for the other readers. */
  async #get(url: string | URL, run: Run, signal: AbortSignal): Promise<WebAnswer> {
    signal.throwIfAborted()
    const asking = new AbortController()
    using _ = addAbortListener(signal, () => asking.abort(signal.reason))
    const range = this.#isWhole(run) ? undefined : { start: run.start, end: run.end }
    const request = { range, signal: asking.signal }
    return await (this.#rules?.get(url, request, this.#manifest.files[run.file]!) ?? this.#server.get(url, request))
  }

  #isWhole({ file, start, end }: Run): boolean {
    return start === 0 && end === this.#manifest.files[file]!.sizeBytes
  }

  /** What the chunks are read from. Throws if the answer does not have them. */
  #accept(answer: WebAnswer, run: Run): Readable | Spool {
    const { status, body, url } = answer
    const listed = this.#manifest.files[run.file]!
    const { path, sizeBytes } = listed
    const [, sent] = /^bytes (\d+-\d+)\/(\d+|\*)$/.exec(body.headers['content-range'] ?? '') ?? []
    const isRange = status === 206 && sent === `${run.start}-${run.end - 1}`
    const problem = this.#rules?.check(answer, listed)
    if (problem !== undefined || (!isRange && status !== 200)) {
      body.destroy()
      throw problem ?? refusal(this.id, path, status, url.host === new URL(this.#urlOf(listed)).host)
    }
    const needsGunzip = this.#rules?.needsGunzip(answer, listed) === true
    const total = needsGunzip ? undefined : announcedBytes(answer)
    if (total !== undefined && total !== sizeBytes) {
      body.destroy()
      throw new BlobError(BlobErrorCode.refused, `${this.id} has ${total} bytes for ${path}, and lists ${sizeBytes}`)
    }
    const content = needsGunzip ? gunzipped(body) : body
    if (isRange || this.#isWhole(run)) return content
    return this.#spool(run.file, content, total === undefined && listed.object !== undefined)
  }

  /** The last chunk waits for the end of the answer. So do all chunks of an object, which only their length verifies. */
  async *#chunksOf(body: Readable, { file, start, end, chunks }: Run): AsyncGenerator<ReceivedChunk> {
    const { path, object } = this.#manifest.files[file]!
    try {
      const reader = new ByteReader(exactly(body, end - start, this.id, path))
      const held: ReceivedChunk[] = []
      for (const { index, length } of chunks) {
        if (object === undefined) yield* held.splice(0)
        held.push({ index, bytes: await reader.bytes(length) })
      }
      await reader.end()
      yield* held
    } finally {
      // After its end, this leaves the connection open.
      body.destroy()
    }
  }

  #spool(file: number, body: Readable, waitsForEnd: boolean): Spool {
    const known = this.#spools.get(file)
    if (known !== undefined) {
      body.destroy()
      return known
    }
    const { path, sizeBytes } = this.#manifest.files[file]!
    const onClosed = (): void => {
      body.destroy()
      this.#spools.delete(file)
      // So that only one request asks for the whole file again.
      this.#places.delete(file)
    }
    const pieces = exactly(body, sizeBytes, this.id, path)
    const spool = new Spool(pieces, { dir: this.#server.spoolDir, sizeBytes, waitsForEnd, onClosed })
    this.#spools.set(file, spool)
    return spool
  }
}

/** The size of the whole file, if the answer names it. */
export function announcedBytes({ status, body: { headers } }: WebAnswer): number | undefined {
  const size = status === 206 ? /\/(\d+)$/.exec(headers['content-range'] ?? '')?.[1] : headers['content-length']
  return size === undefined ? undefined : Number(size)
}

/** Throws if the body has another length. Only one that is too short is worth another try. */
async function* exactly(body: Readable, length: number, server: string, path: string): AsyncGenerator<Buffer> {
  const what = `the ${length} bytes that it announced for ${path}`
  let count = 0
  for await (const piece of body as AsyncIterable<Buffer>) {
    count += piece.length
    if (count > length)
      throw new BlobError(BlobErrorCode.refused, `${server} sends more than ${what}: check that server`)
    yield piece
  }
  if (count < length) throw new BlobError(BlobErrorCode.cut, `${server} sends only ${count} of ${what}`)
}

/** What the server itself refuses stays refused. The hosts that it redirects to may only be busy. */
function refusal(server: string, path: string, status: number, isFinal: boolean): BlobError {
  const what = `${server} answers ${status} for ${path}`
  if (isFinal && (status === 401 || status === 403 || status === 404))
    return new BlobError(BlobErrorCode.refused, `${what}: this provider cannot download it`)
  return new BlobError(BlobErrorCode.busy, what)
}

/** A request for each MiB would take servers longer than the bytes. */
export const MIN_CHUNK_BYTES: number = 4 * 1024 * 1024

export interface ListedFile {
  path: string
  sizeBytes: number
  sha256: Uint8Array
}

/**
 * Makes the list of files that a server on the web has, and of which it tells only the digests of whole files.
 * @param hub what the list says about where the files are
 */
export function sealListed(listed: readonly ListedFile[], name: string, hub: string): Manifest {
  const chunkBytes = Math.max(MIN_CHUNK_BYTES, chunkBytesFor(listed))
  const files: ManifestParts['files'] = listed.map(({ path, sizeBytes, sha256 }) =>
    // The digest of a file with one chunk is that of the chunk too.
    sizeBytes > chunkBytes
      ? { path, sizeBytes, sha256 }
      : { path, chunks: sizeBytes === 0 ? [] : [{ sha256, length: sizeBytes }] }
  )
  return sealManifest({ name, chunker: fixedChunker(chunkBytes), files, hub })
}
