/**
 * Resolves a job's dependencies: the jobs that it waits for, or whose results it reads as a dataset (`--data
 * prep=job:prepare`).
 */
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, dirname, isAbsolute } from 'node:path'
import type { AwaitedJob } from '../../../../protocol/job-spec.ts'
import { EndCause, type JobId } from '../../../../protocol/messages/messages.ts'
import { JOB_PATTERN } from '../../../../protocol/messages/shape.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { isResultFolder } from '../../../files/ignored-results.ts'
import { isLocalDataPath, jobAddress, jobInAddress } from '../../../files/data/address.ts'
import { DataError, DataErrorCode } from '../../../files/data/errors.ts'
import type { DataLibrary } from '../../../files/data/library.ts'
import type { RequestedData } from '../../../files/data/own-sets.ts'
import {
  type JobRecord,
  LOG_NAME,
  onlyInBucket,
  isSingleOutput,
  type UnpackedOutput
} from '../../../files/transfer/job-files.ts'
import { isWithin, pathsOverlap } from '../../../machine/privileged/host/within.ts'
import { JobPhase, type JobPage, type JobQuery, type JobSubmission, type JobView } from '../../job.ts'
import { endDetail } from '../../job-end.ts'
import { isMapWorker } from '../../parent.ts'
import { jobNamed } from '../../snapshot.ts'
import { unfinishedAmong } from '../../unfinished.ts'
import type { History } from '../../history/history.ts'
import { AwaitedMaps } from '../../awaited-maps.ts'
import { continuedJobs } from './continuation.ts'
import { lostOutputs } from './results/lost-outputs.ts'
import { replacedBy } from './results/replaced-download.ts'

export interface EarlierJobsOptions {
  history: Pick<History, 'newestFirst'>
  library: Pick<DataLibrary, 'path'>
  listJobs: (query: JobQuery) => Promise<JobPage>
  /** @throws NodeError jobUnknown */
  find: (job: JobId) => Promise<{ view: JobView; record: JobRecord | undefined }>
  /** Resolves once a job has ended. */
  ended: (job: JobId, signal?: AbortSignal) => Promise<JobView>
  isDeletionPending?: (job: JobId) => boolean
}

export class EarlierJobs {
  readonly maps = new AwaitedMaps()
  readonly #options: EarlierJobsOptions

  constructor(options: EarlierJobsOptions) {
    this.#options = options
  }

  /** The job with this id, or the latest with this name. Undefined if there is none. */
  async named(jobRef: string): Promise<JobId | undefined> {
    const query = JOB_PATTERN.test(jobRef) ? { id: jobRef } : { name: jobRef.normalize() }
    // An older job of the same name must not stand in for a map that has just begun.
    await this.maps.untilFirstWorker(jobRef, async () => {
      const { jobs } = await this.#options.listJobs(query)
      return jobs.some((view, at) => isMapWorker(view) && (at === 0 || view.phase !== JobPhase.ended))
    })
    const [latest] = (await this.#options.listJobs({ ...query, limit: 1 })).jobs
    if (latest?.dryRun !== true) return latest?.job
    // The end of a dry run must neither start nor stop the jobs that wait for its name.
    return (await this.#options.listJobs({ ...query, plans: false, limit: 1 })).jobs[0]?.job
  }

  /** A job as those that wait for it see it: a map's worker has the phase and the result directory of its map. */
  async awaited(job: JobId): Promise<JobView> {
    const { view } = await this.#options.find(job)
    const map = isMapWorker(view) ? await this.maps.progress(view.name) : undefined
    if (map === undefined) return view
    return { ...view, output: map.output, phase: map.state === 'running' ? JobPhase.running : JobPhase.ended }
  }

  /**
   * Replaces job names with job IDs, once. Marks a dataset as pending if an unfinished job may still write to it.
   * @throws NodeError jobUnknown
   */
  async resolve(
    requested: JobSubmission
  ): Promise<{ submission: JobSubmission; waitsFor: AwaitedJob[]; warnings: string[] }> {
    const node = { findNamed: async (jobRef: string) => await this.named(jobRef) }
    const after: string[] = []
    // A script can try a whole chain with --dry-run, before any of its jobs exists.
    for (const jobRef of requested.after ?? [])
      after.push(requested.dryRun === true ? ((await this.named(jobRef)) ?? jobRef) : await jobNamed(node, jobRef))
    const sets: RequestedData[] = []
    for (const set of requested.data ?? []) {
      const jobRef = jobInAddress(set.path ?? '')
      sets.push(jobRef === undefined ? set : { ...set, path: jobAddress(await jobNamed(node, jobRef)) })
    }
    const inputJobs = sets.flatMap(({ path = '' }) => jobInAddress(path) ?? [])
    const dependencies = [...(requested.dryRun === true ? [] : after), ...inputJobs]
    const unfinished = await unfinishedAmong(dependencies, async (job) => await this.awaited(job))
    const data = sets.map((set) =>
      mayBeWritten(set.path ?? this.#options.library.path(set.name), unfinished)
        ? { ...set, isPending: true as const }
        : set
    )
    const afterOf = async (job: JobId): Promise<string[]> =>
      (await this.#options.find(job).catch(() => undefined))?.record?.inputs?.after ?? []
    const continued = await continuedJobs(requested.unapplied?.jobs ?? [], after, afterOf)
    const unapplied = requested.unapplied && { ...requested.unapplied, jobs: continued }
    const jobs = [...(requested.origin?.jobs ?? []), ...inputJobs, ...continued.map(({ job }) => job)]
    const awaited = unfinished.filter(({ job }) => dependencies.includes(job))
    // Only a deferred job has a snapshot over which results can be laid.
    for (const { job } of awaited.length === 0 ? continued : []) awaited.push(await this.awaited(job))
    return {
      submission: {
        ...requested,
        after,
        data,
        unapplied,
        ...(jobs.length > 0 && { origin: { ...requested.origin, jobs } })
      },
      waitsFor: awaited.map(({ job, name }) => ({ job, name })),
      warnings: unfinished
        .filter(({ job }) => !inputJobs.includes(job))
        .flatMap((view) => staleResultWarning(view, requested))
    }
  }

  /**
   * Checks that the dependencies that have ended succeeded, and locates their results. The submission must already be
   * resolved.
   * @throws NodeError, DataError
   */
  async withResults(submission: JobSubmission): Promise<JobSubmission> {
    if (submission.dryRun !== true) for (const job of submission.after ?? []) await this.#checkIfEnded(job)
    const data: RequestedData[] = []
    for (const set of submission.data ?? []) {
      const job = set.isPending === true ? undefined : jobInAddress(set.path ?? '')
      const { name, listing, copy } = set
      data.push(
        job === undefined
          ? set
          : { name, listing, ...(copy && { copy }), ...(await this.#resultOf(job, copy !== undefined)) }
      )
    }
    return { ...submission, data }
  }

  /** The whole result of each member, on this disk. @throws NodeError, DataError */
  async outputsOf(job: JobId): Promise<UnpackedOutput[]> {
    await this.#resultOf(job, false)
    const { view, record } = await this.#options.find(job)
    const outputs = record?.unpacked ?? []
    const lacking = outputs.find(({ folder, reason }) => reason !== '' || !existsSync(folder))
    if (lacking === undefined) return outputs
    throw new DataError(
      DataErrorCode.missing,
      `the result of ${view.name} is not whole (${lacking.reason || `${lacking.folder} is gone`}): run \`swarm job wait ${job}\`, and submit this job again`
    )
  }

  /** @throws NodeError earlierFailed */
  async untilSucceeded(job: JobId, signal: AbortSignal): Promise<void> {
    const { view } = await this.#options.find(job)
    if (isMapWorker(view)) return await this.maps.untilSucceeded(view.name, signal)
    checkSucceeded(await this.#options.ended(job, signal))
  }

  async #checkIfEnded(job: JobId): Promise<void> {
    const { view, record } = await this.#options.find(job)
    if (isMapWorker(view)) return await this.maps.checkIfEnded(view.name)
    if (view.phase !== JobPhase.ended) return
    checkSucceeded(view)
    // If the upload failed, a dependent job that reads the bucket would find stale objects.
    if (record?.upload?.problem !== undefined)
      throw new NodeError(
        NodeErrorCode.earlierFailed,
        `this job will not start, because the result of ${view.name} was not uploaded; see \`swarm job result ${job}\``
      )
  }

  /** Locates a job's result, which may be stored on its provider (`kept`), on this disk (`path`), or both. */
  async #resultOf(job: JobId, isCopied: boolean): Promise<Omit<RequestedData, 'name'>> {
    const { view, record } = await this.#options.find(job)
    checkSucceeded(view)
    const url = onlyInBucket(record)
    if (url !== undefined)
      throw new DataError(
        DataErrorCode.missing,
        `the result of ${view.name} was uploaded directly to its bucket: use --after ${job} --data NAME=${url}`
      )
    const rows = record?.unpacked ?? []
    const [first] = rows
    const missingOutput = rows.find(({ missing }) => missing) ?? lostOutputs(view, view.outcome, rows)[0]
    if (record === undefined || first === undefined || missingOutput !== undefined) {
      const why = missingOutput === undefined ? '' : ` (${missingOutput.reason})`
      throw new DataError(DataErrorCode.missing, `no result was received from job ${view.name}${why}: run it again`)
    }
    const folders = rows.map((each) => each.folder)
    const overwritingJob = isCopied ? undefined : await replacedBy(this.#options.history, job, folders)
    if (overwritingJob !== undefined && first.kept === undefined)
      throw new DataError(
        DataErrorCode.changed,
        `${view.output} now has the result of ${overwritingJob}: ${downloadAgain(job)}`
      )
    const { peer } = first
    const folder = overwritingJob === undefined ? first.folder : ''
    const isSingle = isSingleOutput(record, rows)
    if (!isSingle) await checkOwnsOutput(record)
    // Once a result is downloaded, a requested deletion can remove the provider's copy at any moment.
    const isDownloaded = folder !== '' && first.reason === ''
    const kept = isDownloaded && this.#options.isDeletionPending?.(job) === true ? undefined : first.kept
    return {
      from: job,
      ...(folder === '' ? {} : { path: isSingle ? folder : view.output }),
      ...(kept === undefined ? {} : { kept: { ...kept, peer } })
    }
  }
}

/** @throws NodeError earlierFailed */
function checkSucceeded({ job, name, outcome, refusal }: JobView): void {
  if (outcome?.cause === EndCause.succeeded) return
  if (refusal !== undefined)
    throw new NodeError(
      NodeErrorCode.earlierFailed,
      `this job will not start, because ${name} did not start; see \`swarm job show ${job}\``
    )
  const why = outcome === undefined ? '' : `: ${endDetail(outcome)}`
  throw new NodeError(
    NodeErrorCode.earlierFailed,
    `this job will not start, because ${name} did not succeed${why}; rerun that job, for example with \`swarm job again ${job}\``
  )
}

/**
 * Whether one of `jobs` may write to `path`. Any job can write to a bucket or a model hub, but locally only to its
 * result directory.
 */
function mayBeWritten(path: string, jobs: readonly JobView[]): boolean {
  if (jobs.length === 0) return false
  const from = jobInAddress(path)
  if (from !== undefined) return jobs.some(({ job }) => job === from)
  return !isLocalDataPath(path) || jobs.some(({ output }) => pathsOverlap(path, output))
}

/**
 * Warns if the working directory contains an unfinished job's result directory. Unless Swarm created that directory, it
 * is uploaded as is, with stale files from an earlier run.
 */
function staleResultWarning({ name, output, command }: JobView, { source, data = [] }: JobSubmission): string[] {
  if (!('dir' in source) || source.dir === '' || !pathsOverlap(output, source.dir)) return []
  const isCreatedBySwarm = [output, dirname(output)].some((dir) => !isWithin(source.dir, dir) && isResultFolder(dir))
  if (isCreatedBySwarm || data.some(({ path = '' }) => isAbsolute(path) && pathsOverlap(path, output))) return []
  const address = isMapWorker({ command }) ? output : `job:${name}`
  return [
    `${output} is uploaded as it is now, without the results that ${name} will write there: to read those, add --data NAME=${address}`
  ]
}

function downloadAgain(job: JobId): string {
  return `run \`swarm job result ${job} --output NEW-DIR\` and pass that directory with --data`
}

/** The result of a multi-node job is its whole output directory, which must not hold another run. @throws DataError */
async function checkOwnsOutput({ job, output, unpacked, logName = LOG_NAME }: JobRecord): Promise<void> {
  const expectedNames = [logName, ...unpacked.map(({ folder }) => basename(folder))]
  // A missing directory is reported later, when the dataset is read.
  const names = await readdir(output).catch(() => [])
  const other = names.find((name) => !name.startsWith('.') && !expectedNames.includes(name))
  if (other === undefined) return
  throw new DataError(
    DataErrorCode.changed,
    `${output} has files that are not results of ${job}, such as ${other}: ${downloadAgain(job)}`
  )
}
