/**
 * Uploads job results to buckets, directly from the providers or else from the local download. The download is kept, so
 * a failed upload loses nothing.
 */
import { isDevSession } from '../../../protocol/fit/features.ts'
import { EndCause, type JobId, type Output, type PeerId } from '../../../protocol/messages/messages.ts'
import { gangOf, type Job } from '../../../protocol/requester/job.ts'
import { checkedOutcome } from '../../../protocol/requester/running/sync.ts'
import { CALL_FOLDER } from '../../lease/image/calls.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { judge, missingFiles } from '../hazards.ts'
import type { EmitTo } from '../../network/interpreter/world.ts'
import type { Buckets } from '../../files/buckets/buckets.ts'
import type { Location } from '../../files/buckets/logins.ts'
import {
  type JobFiles,
  type ResultUpload,
  type UnpackedOutput,
  isSingleOutput,
  type JobRecord
} from '../../files/transfer/job-files.ts'
import { outputFolderName } from '../../files/transfer/output-folder.ts'
import type { Dialler } from '../../files/transfer/ask.ts'
import { asPrefix, parseBucketUrl } from '../../files/buckets/address.ts'
import { owesOutput } from '../member-view.ts'

const PROGRESS_INTERVAL_MS = 2000

type OutputRows = ReadonlyArray<Pick<UnpackedOutput, 'peer' | 'name' | 'folder' | 'missing' | 'reason'>>

export interface ResultUploadsOptions {
  buckets: Pick<Buckets, 'upload' | 'writer'>
  self: PeerId
  p2p: Dialler
  maxBytes: () => number
  jobOf: (job: JobId) => Job | undefined
  files: Pick<JobFiles, 'get' | 'save' | 'saveListing'>
  emit: EmitTo
}

/** The initial record of an upload. It counts as failed (`problem` is set) until the upload has succeeded. */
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

  /**
   * Tries to have the providers upload the result directly. On success, the job's record lists all outputs and nothing
   * is downloaded.
   */
  async tryDirect(
    { job, attempt, outputs }: { job: JobId; attempt: number; outputs: readonly Output[] },
    signal: AbortSignal
  ): Promise<void> {
    const { buckets, files, self, p2p, maxBytes, jobOf, emit } = this.#options
    const record = files.get(job)
    if (record?.upload?.problem === undefined || record.unpacked.length > 0 || !isPublishable(jobOf(job))) return
    // A Python function's return value is a file in its result, so that result must be downloaded.
    const needsDownload = record.keep !== undefined || jobOf(job)?.spec.command.includes(CALL_FOLDER) === true
    if (needsDownload || outputs.some(({ peer }) => peer === self)) return
    const { problem: _, ...location } = record.upload
    const rootPrefix = asPrefix(parseBucketUrl(location.url).key)
    const prefixedOutputs = outputs.map((output) => ({
      ...output,
      prefix: rootPrefix + prefixOf(record, output, outputs)
    }))
    const onListing = files.saveListing.bind(files, job)
    const result = { job, attempt, outputs: prefixedOutputs, maxBytes: maxBytes(), onListing }
    const { uploadFromProviders } = await import('../../files/transfer/direct-upload/requester.ts')
    const directUpload = await buckets
      .writer(location)
      .then(
        async (client) =>
          await uploadFromProviders(p2p, client, result, { signal, onProgress: this.#progressReporter(job) })
      )
      .catch(({ message }: Error) => {
        emit({ event: 'result:not-direct', job, attempt, reason: message })
        return undefined
      })
    if (directUpload !== undefined)
      await files.save({
        ...(files.get(job) ?? record),
        unpacked: directUpload.rows,
        upload: { ...location, ...directUpload.uploaded }
      })
  }

  /** Performs the upload that the job was submitted with, unless it has already succeeded. */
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
  async upload(job: JobId, { url, endpoint }: Location, rows: OutputRows): Promise<ResultUpload> {
    const { files } = this.#options
    return await this.#queues.run(job, async () => {
      const upload = await this.#send(job, { url, endpoint }, rows).catch(
        ({ message }: Error): ResultUpload => ({ url, endpoint, problem: message || 'the upload failed' })
      )
      const record = files.get(job)
      const isPendingUpload = record?.upload?.problem !== undefined && asPrefix(record.upload.url) === asPrefix(url)
      if (isPendingUpload && !this.#stopping.signal.aborted) await files.save({ ...record, upload })
      return upload
    })
  }

  stop(): void {
    this.#stopping.abort()
  }

  async #send(job: JobId, location: Location, all: OutputRows): Promise<ResultUpload> {
    const { buckets, files } = this.#options
    const rows = all.filter(({ missing }) => !missing)
    if (rows.length === 0 || judge(missingFiles(all), files.get(job)).some(({ fails }) => fails))
      throw new Error('the result is incomplete')
    const outputs = rows.map((row) => ({ ...row, blob: { sha256: '', sizeBytes: 0 } }))
    const folders = outputs.map((row) => ({ folder: row.folder, prefix: prefixOf(files.get(job), row, outputs) }))
    const onProgress = this.#progressReporter(job)
    return { ...location, ...(await buckets.upload(location, folders, { signal: this.#stopping.signal, onProgress })) }
  }

  #progressReporter(job: JobId): (sentBytes: number, sizeBytes: number) => void {
    let reportedMs = -Infinity
    return (sentBytes, sizeBytes) => {
      if (performance.now() - reportedMs < PROGRESS_INTERVAL_MS) return
      reportedMs = performance.now()
      this.#options.emit({ event: 'result:uploading', job, sentBytes, sizeBytes })
    }
  }
}

/** Stopping a `swarm dev` session is its normal end, so it counts as success. */
export function isSuccess({ spec }: Job, cause: string | undefined): boolean {
  return cause === EndCause.succeeded || (cause === EndCause.stopped && isDevSession(spec.command))
}

/** A job that has failed, or that lacks a member's output, must not overwrite good objects in the bucket. */
function isPublishable(job: Job | undefined): boolean {
  if (job?.result === undefined || !isSuccess(job, checkedOutcome(job, job.result, []).cause)) return false
  const gang = gangOf(job)
  const present = job.result.outputs.map(({ peer }) => peer)
  const expected = gang?.members.filter((member) => owesOutput(gang, member) && !gang.lost?.[member.peer]) ?? []
  return present.length > 0 && expected.every(({ peer }) => present.includes(peer))
}

function prefixOf(record: JobRecord | undefined, output: Output, outputs: readonly Output[]): string {
  return isSingleOutput(record, outputs) ? '' : `${outputFolderName(output, outputs)}/`
}
