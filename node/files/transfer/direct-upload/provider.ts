/**
 * The provider's side of a direct upload of a job's result to a bucket: it unpacks the result, and sends its parts to
 * the URLs that the requester signs.
 */
import { hash } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { JobId, PeerId } from '../../../../protocol/messages/messages.ts'
import { diskSpace } from '../../../core/disk/disk-space.ts'
import { Queue } from '../../../core/queues.ts'
import { directClient } from '../../buckets/direct-source.ts'
import { CONCURRENCY, findFiles, type LocalFile, partBytesOf, readPart } from '../../buckets/upload-files.ts'
import { release, STALLED, type WebClient, type WebRequest } from '../../web/web-client.ts'
import { attemptOwner, type BlobStore } from '../blobs.ts'
import { TransferError, TransferErrorCode } from '../errors.ts'
import { refuseRestored, unpackInto } from '../output-folder.ts'
import { type BucketRequest, sendLine, type StreamReader } from '../wire.ts'
import { type Listing, uploadTimeoutMs, Messages, PartRequest, partHeaders } from './messages.ts'
import type { HostPolicy } from '../../web/host-policy.ts'
import { metered } from '../../../core/usage/web-meter.ts'

const MAX_TRIES = 5
const RETRY_MS = 250
/** How many times a result may be sent, over all streams and retries. */
const MAX_COPIES = 3
/** The overhead charged per request, so that empty parts are capped too. Also the maximum URL length. */
const REQUEST_BYTES = 16 * 1024
/**
 * The longest that the stream stays open while the job's other providers upload their results. It is capped because
 * their total size is only the requester's claim.
 */
const MAX_WAIT_MS = 6 * 3_600_000

type Blobs = Pick<BlobStore, 'dir' | 'path' | 'sizeOf'>

export class DirectUploads {
  readonly #blobs: Blobs
  readonly #policy: HostPolicy
  readonly #traffic: { readonly leftBytes: number }
  /** Bytes sent so far for each result that is still stored here. */
  #sent: Array<{ sha256: string; owner: string; bytes: number }> = []
  readonly #jobs = new Set<JobId>()
  /** Unpacks one result at a time, since all of them compete for the same free space. */
  readonly #unpackQueue = new Queue()

  /** @param traffic the remainder of the owner's monthly traffic limit */
  constructor(blobs: Blobs, policy: HostPolicy, traffic: { readonly leftBytes: number }) {
    this.#blobs = blobs
    this.#policy = policy
    this.#traffic = traffic
  }

  /** Whether an unpacked copy of the job's result may exist. */
  has(job: JobId): boolean {
    return this.#jobs.has(job)
  }

  /** Resolves when the stream has ended and the copy is deleted. @throws TransferError */
  async serve(reader: StreamReader, request: BucketRequest, requester: PeerId, stopping: AbortSignal): Promise<void> {
    const { job, attempt, sha256, origin } = request
    const archiveBytes = this.#blobs.sizeOf(sha256, attemptOwner(job, attempt))
    if (archiveBytes === undefined) throw new TransferError(TransferErrorCode.gone, 'the result is not here')
    if (this.has(job)) throw new TransferError(TransferErrorCode.busy, 'the result is already being uploaded')
    const web = directClient(origin, this.#policy.hostsFor(requester), this.#blobs.dir)
    if (web === undefined) throw new TransferError(TransferErrorCode.refused, 'SWARM_DATA_HOSTS excludes this server')
    await using cleanup = new AsyncDisposableStack()
    cleanup.defer(() => web.close())
    this.#jobs.add(job)
    cleanup.defer(() => void this.#jobs.delete(job))
    // The blob store deletes any directory that a crash leaves here.
    const tempDir = await mkdtemp(join(this.#blobs.dir, '.uploading-'))
    cleanup.defer(async () => await rm(tempDir, { recursive: true, force: true }))
    await sendLine(reader.stream, { ok: true, sizeBytes: 0 })

    const ended = new AbortController()
    const signal = AbortSignal.any([stopping, ended.signal])
    const waitMs = Math.min(uploadTimeoutMs(request.totalBytes), MAX_WAIT_MS)
    cleanup.use(setTimeout(() => ended.abort(), Math.max(uploadTimeoutMs(archiveBytes), waitMs)))
    const meter = this.#policy.meterFor({ job, attempt, requester })
    const messages = cleanup.use(new Messages(reader, signal))
    const running = new Set<Promise<unknown>>()
    const respond = (work: Promise<Parameters<Messages['send']>[0]>): void => {
      running.add(work)
      void work
        .catch(({ message }: Error) => ({ failure: message.slice(0, 500) }))
        .then((message) => {
          running.delete(work)
          messages.send(message)
        })
    }
    const unpacked = this.#unpackQueue.run(async () => {
      const result = await this.#unpack(sha256, join(tempDir, 'result'), signal)
      return { ...result, charge: this.#createBudget(request, result.files) }
    })
    respond(unpacked.then(({ listing }) => listing))
    while (running.size <= CONCURRENCY) {
      const partRequest = await messages.receive(PartRequest).catch(() => undefined)
      if (partRequest === undefined) break
      const value = unpacked.then(
        async ({ files, charge }) =>
          await metered(meter, async () => await handlePartRequest(partRequest, files, { web, origin, charge, signal }))
      )
      respond(value.then((text) => ({ id: partRequest.id, value: text })))
    }
    ended.abort()
    await Promise.allSettled(running)
  }

  /** Returns a function to call before sending each part. It counts the bytes, and throws if a limit is exceeded. */
  #createBudget({ job, attempt, sha256 }: BucketRequest, files: readonly LocalFile[]): (length: number) => void {
    const owner = attemptOwner(job, attempt)
    const sent = this.#sent.find((one) => one.sha256 === sha256 && one.owner === owner) ?? { sha256, owner, bytes: 0 }
    const others = this.#sent.filter((one) => one !== sent && this.#blobs.sizeOf(one.sha256, one.owner) !== undefined)
    this.#sent = [...others, sent]
    const copyBytes = files.reduce(
      (sum, { sizeBytes }) => sum + sizeBytes + REQUEST_BYTES * (Math.ceil(sizeBytes / partBytesOf(sizeBytes)) || 1),
      0
    )
    return (length) => {
      if (length >= this.#traffic.leftBytes)
        throw new TransferError(TransferErrorCode.refused, 'this provider has reached its monthly traffic limit')
      sent.bytes += length + REQUEST_BYTES
      if (sent.bytes > MAX_COPIES * copyBytes)
        throw new TransferError(TransferErrorCode.refused, `this provider sends a result at most ${MAX_COPIES} times`)
    }
  }

  async #unpack(
    sha256: string,
    folder: string,
    signal: AbortSignal
  ): Promise<{ files: LocalFile[]; listing: Listing }> {
    // Running jobs need this disk too.
    const maxBytes = Math.floor(((await diskSpace(this.#blobs.dir)).freeMib / 2) * 2 ** 20)
    const archive = this.#blobs.path(sha256)
    const { reason, leftBehind, writtenOutside, listing } = await unpackInto(archive, folder, maxBytes, signal)
    if (reason !== '') throw new Error('the result is incomplete')
    await refuseRestored(folder)
    const { files, skipped } = await findFiles([{ folder, prefix: '' }])
    const areas = new Map(listing.map(({ path, area }) => [path, area]))
    const listed = files.map(({ key, sizeBytes, mtimeMs }) => ({ key, sizeBytes, mtimeMs, area: areas.get(key) }))
    return { files, listing: { files: listed, skipped, leftBehind, writtenOutside } }
  }
}

async function handlePartRequest(
  { file: index, at, length, put }: PartRequest,
  files: readonly LocalFile[],
  {
    web,
    origin,
    charge,
    signal
  }: { web: WebClient; origin: string; charge: (length: number) => void; signal: AbortSignal }
): Promise<string> {
  const file = files[index]
  if (file === undefined || length > partBytesOf(file.sizeBytes)) throw new Error('the result has no such part')
  const content = await readPart(file, at, length)
  if (put === undefined) return hash('md5', content, 'base64')
  const url = URL.parse(put.url)
  if (url?.origin !== origin) throw new Error(`the URL is not one of ${web.name}`)
  if (url.href.length > REQUEST_BYTES) throw new Error('the URL is too long')
  const onSend = (): void => charge(length)
  const headers = partHeaders(length, put.md5, put.mtimeMs)
  return await uploadPart(web, put.url, { method: 'PUT', headers, content, signal, onSend, isAnswer: () => true })
}

/** Uploads one part, with retries. Resolves with the ETag. */
async function uploadPart(web: WebClient, url: string, request: WebRequest): Promise<string> {
  for (let tryNumber = 1; ; tryNumber++) {
    let isRefused = false
    try {
      const { status, body } = await web.get(url, request)
      release(body)
      if (status < 300) return body.headers.etag ?? ''
      isRefused = status < 500
      throw new Error(`${web.name} answers ${status}`)
    } catch (error) {
      isRefused ||= error instanceof TransferError
      if (isRefused || tryNumber === MAX_TRIES || (error as NodeJS.ErrnoException).code === STALLED) throw error
    }
    await delay(RETRY_MS * 2 ** (tryNumber - 1), undefined, { signal: request.signal })
  }
}
