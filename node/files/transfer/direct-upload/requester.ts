/**
 * The requester's side of a direct upload of a job's result from its providers to a bucket. It runs the same uploader
 * as for local files, and begins, completes and checks each object itself. Providers only send the bytes.
 */
import type { JobId, Output } from '../../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { S3Client } from '../../buckets/s3-client.ts'
import { type SourceFile, type UploadedFiles, uploadFiles, type UploadOptions } from '../../buckets/upload.ts'
import { sendTransferRequest, type Dialler } from '../ask.ts'
import type { UnpackedOutput } from '../job-files.ts'
import { MAX_SPARSE_RATIO } from '../output-folder.ts'
import { Listing, uploadTimeoutMs, Messages, type PartRequest, partHeaders, Reply } from './messages.ts'
import type { ListedFile } from '../unshared/listing.ts'

export interface RemoteResult {
  job: JobId
  attempt: number
  /** The outputs, each with the prefix for its object keys. */
  outputs: ReadonlyArray<Output & { prefix: string }>
  /** The size limit for one provider's result. */
  maxBytes: number
  onListing: (sha256: string, listing: ListedFile[]) => Promise<void>
}

/** Resolves once the store has confirmed every object. Nothing is written unless all providers have listed their files. */
export async function uploadFromProviders(
  network: Dialler,
  client: S3Client,
  { job, attempt, outputs, maxBytes, onListing }: RemoteResult,
  options: UploadOptions
): Promise<{ uploaded: UploadedFiles; rows: UnpackedOutput[] }> {
  const totalBytes = outputs.reduce((sum, { blob }) => sum + blob.sizeBytes, 0)
  const ended = new AbortController()
  const signal = AbortSignal.any([options.signal, ended.signal])
  using cleanup = new DisposableStack()
  cleanup.defer(() => ended.abort())
  cleanup.use(setTimeout(() => ended.abort(new Error('it takes too long')), uploadTimeoutMs(totalBytes)))
  // Discovers the bucket's region, which is part of the host name and the signatures.
  await client.send({ method: 'HEAD', key: `${outputs[0]?.prefix}.swarm-check`, signal })
  const { origin } = client.urlOf()
  const listings = await Promise.all(
    outputs.map(async ({ peer, name, blob: { sha256 }, prefix }) => {
      const { reader } = await sendTransferRequest(
        network,
        peer,
        { kind: 'bucket', job, attempt, sha256, origin, totalBytes },
        signal
      )
      signal.throwIfAborted()
      const messages = cleanup.use(new Messages(reader, signal))
      const { files, skipped, leftBehind, writtenOutside } = await messages.receive(Listing)
      const sizeBytes = files.reduce((sum, file) => sum + file.sizeBytes, 0)
      if (sizeBytes > MAX_SPARSE_RATIO * maxBytes) throw new Error('the result exceeds --max-result')
      await onListing(
        sha256,
        files.map(({ key, sizeBytes, area }) => ({ path: key, sizeBytes, area }))
      )
      const requestPart = createPartRequester(messages)
      const row = { peer, name, folder: '', sha256, sizeBytes, missing: false, reason: '' }
      return {
        row: { ...row, ...omitUndefined({ leftBehind, writtenOutside }) },
        skipped: skipped.map((key) => prefix + key),
        files: files.map((file, index) =>
          remoteFile(client, { ...file, key: prefix + file.key, index }, requestPart, signal)
        )
      }
    })
  )
  const all = { files: listings.flatMap(({ files }) => files), skipped: listings.flatMap(({ skipped }) => skipped) }
  return { uploaded: await uploadFiles(client, all, { ...options, signal }), rows: listings.map(({ row }) => row) }
}

type SendPartRequest = (request: Omit<PartRequest, 'id'>) => Promise<string>

function remoteFile(
  client: S3Client,
  { key, sizeBytes, mtimeMs, index: file }: Listing['files'][number] & { index: number },
  requestPart: SendPartRequest,
  signal: AbortSignal
): SourceFile {
  return {
    key,
    sizeBytes,
    mtimeMs,
    async put(at, length, query, timeMs) {
      const md5 = await requestPart({ file, at, length })
      if (!/^[A-Za-z\d+/]{22}==$/.test(md5)) throw new Error(`the provider sent no checksum of ${key}`)
      return await requestPart({
        file,
        at,
        length,
        put: { url: client.presignPut(key, query, partHeaders(length, md5, timeMs)), md5, mtimeMs: timeMs }
      })
    },
    async check(etag) {
      const { headers } = await client.sendOrThrow({ method: 'HEAD', key, signal })
      // An object from an earlier run may have the same size.
      const isNew = etag === undefined || headers.etag === etag
      if (!isNew || Number(headers['content-length']) !== sizeBytes) throw new Error(`${key} has not arrived`)
    }
  }
}

/** Returns a function that sends a part request and resolves with its reply. After a failure, all requests reject. */
function createPartRequester(messages: Messages): SendPartRequest {
  const pendingReplies = new Map<number, PromiseWithResolvers<string>>()
  let nextId = 0
  let failure: Error | undefined
  const read = async (): Promise<never> => {
    for (;;) {
      const { id, value } = await messages.receive(Reply)
      pendingReplies.get(id)?.resolve(value)
      pendingReplies.delete(id)
    }
  }
  read().catch((error: Error) => {
    failure = error
    for (const { reject } of pendingReplies.values()) reject(error)
  })
  return async (request) => {
    if (failure !== undefined) throw failure
    const reply = Promise.withResolvers<string>()
    pendingReplies.set(nextId, reply)
    messages.send({ ...request, id: nextId++ })
    return await reply.promise
  }
}
