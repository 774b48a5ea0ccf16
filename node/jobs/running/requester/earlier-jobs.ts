/** Jobs that another one waits for, or whose results it reads as a dataset: `--data prep=job:prepare`. */
import { readdir } from 'node:fs/promises'
import { basename } from 'node:path'
import { EndCause, type JobId } from '../../../../protocol/messages/messages.ts'
import { JOB_PATTERN } from '../../../../protocol/messages/shape.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { jobInAddress } from '../../../files/data/address.ts'
import { DataError, DataErrorCode } from '../../../files/data/errors.ts'
import type { RequestedData } from '../../../files/data/own-sets.ts'
import { leftOutOfResult } from '../../../files/data/result-notes.ts'
import { type JobRecord, LOG_NAME, onlyInBucket } from '../../../files/transfer/job-files.ts'
import { JobPhase, type JobPage, type JobQuery, type JobSubmission, type JobView } from '../../job.ts'
import { endDetail } from '../../job-end.ts'
import type { History } from '../../history/history.ts'
import { lostOutputs } from './results/lost-outputs.ts'
import { replacedBy } from './results/replaced-download.ts'

export interface EarlierJobsOptions {
  history: Pick<History, 'newestFirst'>
  listJobs: (query: JobQuery) => Promise<JobPage>
  /** @throws NodeError unknown */
  find: (job: JobId) => Promise<{ view: JobView; record: JobRecord | undefined }>
  /** Resolves once a job has ended. */
  ended: (job: JobId, signal?: AbortSignal) => Promise<JobView>
  /** Called with the name of a job that is waited for. */
  onWait: (name: string) => void
  isDeletionPending?: (job: JobId) => boolean
}

/** Warnings about what is missing from datasets that come from earlier results. */
export async function leftOutOfResults(data: readonly RequestedData[] = []): Promise<string[]> {
  const notes: string[] = []
  for (const { name, path, from, isResult, kept } of data) {
    if (from === undefined && isResult !== true) continue
    const found = path === undefined ? (kept?.leftOut ?? []) : await leftOutOfResult(path)
    notes.push(...found.map((note) => `of the dataset ${name}: ${note}`))
  }
  return notes
}

export class EarlierJobs {
  readonly #options: EarlierJobsOptions

  constructor(options: EarlierJobsOptions) {
    this.#options = options
  }

  /** The job with this id, or the latest with this name. Undefined if there is none. */
  async named(word: string): Promise<JobId | undefined> {
    const query = JOB_PATTERN.test(word) ? { id: word } : { name: word.normalize() }
    const [latest] = (await this.#options.listJobs({ ...query, limit: 1 })).jobs
    if (latest?.dryRun !== true) return latest?.job
    // The end of a dry run must neither start nor stop the jobs that wait for its name.
    return (await this.#options.listJobs({ ...query, plans: false, limit: 1 })).jobs[0]?.job
  }

  /** Waits for the jobs that have to succeed before this one, and finds their results. @throws NodeError, DataError */
  async before(submission: JobSubmission, signal?: AbortSignal): Promise<JobSubmission> {
    if (submission.dryRun !== true) for (const word of submission.after ?? []) await this.#untilUploaded(word, signal)
    const data: RequestedData[] = []
    for (const set of submission.data ?? []) {
      const word = jobInAddress(set.path ?? '')
      data.push(word === undefined ? set : { name: set.name, ...(await this.#resultOf(word, signal)) })
    }
    const jobs = [...(submission.origin?.jobs ?? []), ...data.flatMap(({ from }) => from ?? [])]
    return { ...submission, data, ...(jobs.length === 0 ? {} : { origin: { ...submission.origin, jobs } }) }
  }

  /** The next job may read the bucket, and would find older objects there. */
  async #untilUploaded(word: string, signal: AbortSignal | undefined): Promise<void> {
    const job = await this.#untilDone(word, signal)
    const { upload } = (await this.#options.find(job)).record ?? {}
    if (upload?.problem !== undefined)
      throw new NodeError(
        NodeErrorCode.earlierFailed,
        `this job will not start, because the result of ${word} was not uploaded; see \`swarm job result ${job}\``
      )
  }

  async #untilDone(word: string, signal: AbortSignal | undefined): Promise<JobId> {
    const job = await this.named(word)
    if (job === undefined)
      throw new NodeError(NodeErrorCode.jobUnknown, `this node has no job ${word}; \`swarm job list\` shows its jobs`)
    const { find, ended, onWait } = this.#options
    let { view } = await find(job)
    if (view.phase !== JobPhase.ended) {
      onWait(word)
      view = await ended(job, signal)
    }
    const { outcome } = view
    if (outcome?.cause === EndCause.succeeded) return job
    const why = outcome === undefined ? '' : `: ${endDetail(outcome)}`
    throw new NodeError(
      NodeErrorCode.earlierFailed,
      `this job will not start, because ${word} did not succeed${why}; rerun that job, for example with \`swarm job again ${job}\``
    )
  }

  /** Where the result of a job is: with its provider, on this disk, or at both places. */
  async #resultOf(word: string, signal: AbortSignal | undefined): Promise<Omit<RequestedData, 'name'>> {
    const job = await this.#untilDone(word, signal)
    const { view, record } = await this.#options.find(job)
    const url = onlyInBucket(record)
    if (url !== undefined)
      throw new DataError(
        DataErrorCode.missing,
        `the result of ${word} was uploaded directly to its bucket: use --after ${job} --data NAME=${url}`
      )
    const rows = record?.unpacked ?? []
    const [first, ...others] = rows
    const absent = rows.find(({ missing }) => missing) ?? lostOutputs(view, view.outcome, rows)[0]
    if (record === undefined || first === undefined || absent !== undefined) {
      const why = absent === undefined ? '' : ` (${absent.reason})`
      throw new DataError(DataErrorCode.missing, `no result was received from job ${word}${why}: run it again`)
    }
    const later = await replacedBy(
      this.#options.history,
      job,
      record.unpacked.map((each) => each.folder)
    )
    if (later !== undefined && first.kept === undefined)
      throw new DataError(DataErrorCode.changed, `${view.output} now has the result of ${later}: ${downloadAgain(job)}`)
    const { peer } = first
    const folder = later === undefined ? first.folder : ''
    if (others.length > 0) await checkOwnsOutput(record)
    // Once a result is downloaded, a requested deletion can remove the provider's copy at any moment.
    const isDownloaded = folder !== '' && first.reason === ''
    const kept = isDownloaded && this.#options.isDeletionPending?.(job) === true ? undefined : first.kept
    return {
      from: job,
      ...(folder === '' ? {} : { path: others.length === 0 ? folder : view.output }),
      ...(kept === undefined ? {} : { kept: { ...kept, peer } })
    }
  }
}

function downloadAgain(job: JobId): string {
  return `run \`swarm job result ${job} --output NEW-DIR\` and pass that directory with --data`
}

/** The result of a multi-node job is its whole output directory, which must not hold another run. @throws DataError */
async function checkOwnsOutput({ job, output, unpacked, logName = LOG_NAME }: JobRecord): Promise<void> {
  const own = [logName, ...unpacked.map(({ folder }) => basename(folder))]
  // Reading the dataset reports a missing directory.
  const names = await readdir(output).catch(() => [])
  const other = names.find((name) => !name.startsWith('.') && !own.includes(name))
  if (other === undefined) return
  throw new DataError(
    DataErrorCode.changed,
    `${output} has files that are not results of ${job}, such as ${other}: ${downloadAgain(job)}`
  )
}
