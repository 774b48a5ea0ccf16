/**
 * Uploads the results of jobs to buckets: directly from their providers, or else from the download. That copy stays, so a
 * failed upload loses nothing.
 */
import { isDevSession } from '../../../protocol/fit/features.ts'
import { EndCause, type JobId, type Output, type PeerId } from '../../../protocol/messages/messages.ts'
import { isOriginal } from '../../../protocol/messages/roster.ts'
import { gangOf, type Job } from '../../../protocol/requester/job.ts'
import { checkedOutcome } from '../../../protocol/requester/running/sync.ts'
import { CALL_FOLDER } from '../../lease/image/calls.ts'
import { KeyedQueue } from '../../core/queues.ts'
import type { EmitTo } from '../../network/interpreter/world.ts'
import type { Buckets } from '../../files/buckets/buckets.ts'
import type { Location } from '../../files/buckets/logins.ts'
import type { JobFiles, ResultUpload, UnpackedOutput } from '../../files/transfer/job-files.ts'
import { outputFolderName } from '../../files/transfer/output-folder.ts'
import type { Dialler } from '../../files/transfer/ask.ts'
import { asPrefix, parseBucketUrl } from '../../files/buckets/address.ts'

const PROGRESS_MS = 2000

type Rows = ReadonlyArray<Pick<UnpackedOutput, 'peer' | 'name' | 'folder' | 'missing' | 'reason'>>

export interface ResultUploadsOptions {
  buckets: Pick<Buckets, 'upload' | 'writer'>
  self: PeerId
  p2p: Dialler
  maxBytes: () => number
  jobOf: (job: JobId) => Job | undefined
  files: Pick<JobFiles, 'get' | 'save'>
  emit: EmitTo
}

/** An upload is recorded as failed until it has succeeded. */
export function pendingUpload(location: Location): ResultUpload {
  return { ...location, problem: 'the job did not succeed, or its result did not arrive' }
}

export class ResultUploads {
  readonly #options: ResultUploadsOptions
  readonly #queues = new KeyedQueue()
  readonly #stopping = new AbortController()

  constructor(options: ResultUploadsOptions) {
    this.#options = options
  }

  /** If the providers can upload the result, the job's record has all outputs afterward, and none is downloaded. */
  async tryDirect(
    { job, attempt, outputs }: { job: JobId; attempt: number; outputs: readonly Output[] },
    signal: AbortSignal
  ): Promise<void> {
    const { buckets, files, self, p2p, maxBytes, jobOf, emit } = this.#options
    const record = files.get(job)
    if (record?.upload?.problem === undefined || record.unpacked.length > 0 || !isPublishable(jobOf(job))) return
    // The return value of a Python function is a file of its result.
    const isWantedHere = record.keep !== undefined || jobOf(job)?.spec.command.includes(CALL_FOLDER) === true
    if (isWantedHere || outputs.some(({ peer }) => peer === self)) return
    const { problem: _, ...location } = record.upload
    const top = asPrefix(parseBucketUrl(location.url).key)
    const placed = outputs.map((output) => ({ ...output, prefix: top + prefixOf(output, outputs) }))
    const result = { job, attempt, outputs: placed, maxBytes: maxBytes() }
    const { uploadFromProviders } = await import('../../files/transfer/direct-upload/requester.ts')
    const done = await buckets
      .writer(location)
      .then(
        async (client) =>
          await uploadFromProviders(p2p, client, result, { signal, onProgress: this.#progressReporter(job) })
      )
      .catch(({ message }: Error) => {
        emit({ event: 'result:not-direct', job, attempt, reason: message })
        return undefined
      })
    if (done !== undefined)
      await files.save({
        ...(files.get(job) ?? record),
        unpacked: done.rows,
        upload: { ...location, ...done.uploaded }
      })
  }

  /** Does the upload that a job was submitted with, unless it is done. */
  async finish(job: JobId): Promise<void> {
    const { upload, unpacked = [] } = this.#options.files.get(job) ?? {}
    if (upload?.problem !== undefined && isPublishable(this.#options.jobOf(job)))
      await this.upload(job, upload, unpacked)
  }

  /** Resolves when no upload of this job is running. */
  async settled(job: JobId): Promise<void> {
    await this.#queues.run(job, async () => {})
  }

  /** Reports a failed upload in `problem` instead of rejecting. */
  async upload(job: JobId, { url, endpoint }: Location, rows: Rows): Promise<ResultUpload> {
    const { files } = this.#options
    return await this.#queues.run(job, async () => {
      const upload = await this.#send(job, { url, endpoint }, rows).catch(
        ({ message }: Error): ResultUpload => ({ url, endpoint, problem: message || 'the upload failed' })
      )
      const record = files.get(job)
      const isOwed = record?.upload?.problem !== undefined && asPrefix(record.upload.url) === asPrefix(url)
      if (isOwed && !this.#stopping.signal.aborted) await files.save({ ...record, upload })
      return upload
    })
  }

  stop(): void {
    this.#stopping.abort()
  }

  async #send(job: JobId, location: Location, rows: Rows): Promise<ResultUpload> {
    const { buckets } = this.#options
    if (rows.length === 0 || rows.some(({ missing, reason }) => missing || reason !== ''))
      throw new Error('the result is incomplete')
    const outputs = rows.map((row) => ({ ...row, blob: { sha256: '', sizeBytes: 0 } }))
    const folders = outputs.map((row) => ({ folder: row.folder, prefix: prefixOf(row, outputs) }))
    const onProgress = this.#progressReporter(job)
    return { ...location, ...(await buckets.upload(location, folders, { signal: this.#stopping.signal, onProgress })) }
  }

  #progressReporter(job: JobId): (sentBytes: number, sizeBytes: number) => void {
    let reportedMs = -Infinity
    return (sentBytes, sizeBytes) => {
      if (performance.now() - reportedMs < PROGRESS_MS) return
      reportedMs = performance.now()
      this.#options.emit({ event: 'result:uploading', job, sentBytes, sizeBytes })
    }
  }
}

/** A stop is the ordinary end of a `swarm dev` session. */
export function isSuccess({ spec }: Job, cause: string | undefined): boolean {
  return cause === EndCause.succeeded || (cause === EndCause.stopped && isDevSession(spec.command))
}

/** A job that has failed, or that lacks the output of a member, must not replace good objects. */
function isPublishable(job: Job | undefined): boolean {
  if (job?.result === undefined || !isSuccess(job, checkedOutcome(job, job.result, []).cause)) return false
  const { members = [], lost } = gangOf(job) ?? {}
  const present = job.result.outputs.map(({ peer }) => peer)
  const expected = members.filter(isOriginal).filter(({ peer }) => lost?.[peer] === undefined)
  return present.length > 0 && expected.every(({ peer }) => present.includes(peer))
}

function prefixOf(output: Output, outputs: readonly Output[]): string {
  return outputs.length === 1 ? '' : `${outputFolderName(output, outputs)}/`
}
