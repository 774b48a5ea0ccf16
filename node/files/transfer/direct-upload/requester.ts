/**
 * The requester's side of a direct upload. It runs the same uploader as for local files, and begins, completes and checks
 * each object itself. Providers only send the bytes.
 */
import type { JobId, Output } from '../../../../protocol/messages/messages.ts'
import type { S3Client } from '../../buckets/s3-client.ts'
import { type SourceFile, type UploadedFiles, uploadFiles, type UploadOptions } from '../../buckets/upload.ts'
import { ask, type Dialler } from '../ask.ts'
import type { UnpackedOutput } from '../job-files.ts'
import { MAX_WITH_HOLES } from '../output-folder.ts'
import { Listing, longestUploadMs, Messages, type Order, partHeaders, Reply } from './messages.ts'

export interface RemoteResult {
  job: JobId
  attempt: number
  /** Each with the prefix that its keys get. */
  outputs: ReadonlyArray<Output & { prefix: string }>
  /** The limit for the result of one provider. */
  maxBytes: number
}

/** Resolves once the store has confirmed every object. Nothing is written unless all providers have listed their files. */
export async function uploadFromProviders(
  network: Dialler,
  client: S3Client,
  { job, attempt, outputs, maxBytes }: RemoteResult,
  options: UploadOptions
): Promise<{ uploaded: UploadedFiles; rows: UnpackedOutput[] }> {
  const totalBytes = outputs.reduce((sum, { blob }) => sum + blob.sizeBytes, 0)
  const ended = new AbortController()
  const signal = AbortSignal.any([options.signal, ended.signal])
  using cleanup = new DisposableStack()
  cleanup.defer(() => ended.abort())
  cleanup.use(setTimeout(() => ended.abort(new Error('it takes too long')), longestUploadMs(totalBytes)))
  // Finds the bucket's region, which the host and the signatures include.
  await client.send({ method: 'HEAD', key: `${outputs[0]?.prefix}.swarm-check`, signal })
  const { origin } = client.urlOf()
  const listed = await Promise.all(
    outputs.map(async ({ peer, name, blob: { sha256 }, prefix }) => {
      const { reader } = await ask(network, peer, { kind: 'bucket', job, attempt, sha256, origin, totalBytes }, signal)
      signal.throwIfAborted()
      const messages = cleanup.use(new Messages(reader, signal))
      const { files, skipped, leftBehind } = await messages.receive(Listing)
      const sizeBytes = files.reduce((sum, file) => sum + file.sizeBytes, 0)
      if (sizeBytes > MAX_WITH_HOLES * maxBytes) throw new Error('the result exceeds --max-result')
      const order = ordersTo(messages)
      const row = { peer, name, folder: '', sha256, sizeBytes, missing: false, reason: '' }
      return {
        row: leftBehind === undefined ? row : { ...row, leftBehind },
        skipped: skipped.map((key) => prefix + key),
        files: files.map((file, index) => remoteFile(client, { ...file, key: prefix + file.key, index }, order, signal))
      }
    })
  )
  const all = { files: listed.flatMap(({ files }) => files), skipped: listed.flatMap(({ skipped }) => skipped) }
  return { uploaded: await uploadFiles(client, all, { ...options, signal }), rows: listed.map(({ row }) => row) }
}

type SendOrder = (order: Omit<Order, 'id'>) => Promise<string>

function remoteFile(
  client: S3Client,
  { key, sizeBytes, index: file }: Listing['files'][number] & { index: number },
  order: SendOrder,
  signal: AbortSignal
): SourceFile {
  return {
    key,
    sizeBytes,
    async put(at, length, query) {
      const md5 = await order({ file, at, length })
      if (!/^[A-Za-z\d+/]{22}==$/.test(md5)) throw new Error(`the provider sent no checksum of ${key}`)
      return await order({
        file,
        at,
        length,
        put: { url: client.presignPut(key, query, partHeaders(length, md5)), md5 }
      })
    },
    async check(etag) {
      const { headers } = await client.ask({ method: 'HEAD', key, signal })
      // An object of an earlier run may have the same size.
      const isNew = etag === undefined || headers.etag === etag
      if (!isNew || Number(headers['content-length']) !== sizeBytes) throw new Error(`${key} has not arrived`)
    }
  }
}

/** After a failure, all orders reject. */
function ordersTo(messages: Messages): SendOrder {
  const waiting = new Map<number, PromiseWithResolvers<string>>()
  let nextId = 0
  let failure: Error | undefined
  const read = async (): Promise<never> => {
    for (;;) {
      const { id, value } = await messages.receive(Reply)
      waiting.get(id)?.resolve(value)
      waiting.delete(id)
    }
  }
  read().catch((error: Error) => {
    failure = error
    for (const { reject } of waiting.values()) reject(error)
  })
  return async (order) => {
    if (failure !== undefined) throw failure
    const reply = Promise.withResolvers<string>()
    waiting.set(nextId, reply)
    messages.send({ ...order, id: nextId++ })
    return await reply.promise
  }
}
