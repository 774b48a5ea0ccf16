/** Uploads the downloaded results of jobs to buckets. The local copy stays, so a failed upload loses nothing. */
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { Turns } from '../../../core/turns.ts'
import type { EmitTo } from '../../../network/interpreter/world.ts'
import type { Buckets } from '../../../files/buckets/buckets.ts'
import type { Location } from '../../../files/buckets/logins.ts'
import type { JobFiles, ResultUpload, UnpackedOutput } from '../../../files/transfer/job-files.ts'
import { outputFolderName } from '../../../files/transfer/output-folder.ts'
import { asPrefix } from '../../../files/buckets/address.ts'

const PROGRESS_MS = 2000

type Rows = ReadonlyArray<Pick<UnpackedOutput, 'peer' | 'name' | 'folder' | 'missing' | 'reason'>>

export interface ResultUploadsOptions {
  buckets: Pick<Buckets, 'upload'>
  files: Pick<JobFiles, 'get' | 'save'>
  emit: EmitTo
}

/** Until an upload has succeeded, the job's record says that it has not. */
export function pendingUpload(location: Location): ResultUpload {
  return { ...location, problem: 'the job did not succeed, or its result did not arrive' }
}

export class ResultUploads {
  readonly #options: ResultUploadsOptions
  readonly #turns = new Turns()
  readonly #stopping = new AbortController()

  constructor(options: ResultUploadsOptions) {
    this.#options = options
  }

  /** Does the upload that a job was submitted with, unless it is done. */
  async finish(job: JobId): Promise<void> {
    const { upload, unpacked = [] } = this.#options.files.get(job) ?? {}
    if (upload?.problem !== undefined) await this.upload(job, upload, unpacked)
  }

  /** Resolves when no upload of this job is running. */
  async settled(job: JobId): Promise<void> {
    await this.#turns.take(job, async () => {})
  }

  /** A failure is the `problem` of what it resolves with. */
  async upload(job: JobId, { url, endpoint }: Location, rows: Rows): Promise<ResultUpload> {
    const { files } = this.#options
    return await this.#turns.take(job, async () => {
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
    const { buckets, emit } = this.#options
    if (rows.length === 0 || rows.some(({ missing, reason }) => missing || reason !== ''))
      throw new Error('the result is incomplete')
    const outputs = rows.map((row) => ({ ...row, blob: { sha256: '', sizeBytes: 0 } }))
    const folders = outputs.map((row) => ({
      folder: row.folder,
      prefix: rows.length === 1 ? '' : `${outputFolderName(row, outputs)}/`
    }))
    let toldMs = -Infinity
    const onProgress = (sentBytes: number, sizeBytes: number): void => {
      if (performance.now() - toldMs < PROGRESS_MS) return
      toldMs = performance.now()
      emit({ event: 'result:uploading', job, sentBytes, sizeBytes })
    }
    return { ...location, ...(await buckets.upload(location, folders, { signal: this.#stopping.signal, onProgress })) }
  }
}
