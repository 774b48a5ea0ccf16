/**
 * Reports which providers have held a dataset (its holders), and accepts requests to delete it from them. The data
 * comes from the audit trail, this node's permanent record of the providers of each job.
 */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { DataError, DataErrorCode } from '../../files/data/errors.ts'
import type { DataLibrary } from '../../files/data/library.ts'
import { DeletionRequests, type DeletionRequestsOptions } from './deletion-requests.ts'
import { type TrailEntry, withDatasets } from './entry.ts'
import type { Holder, HolderView } from './holder.ts'
import { dataFlows, derivedFrom, type PastJobs } from './named-later.ts'
import type { DatasetTrailJson } from './schema.ts'

export interface DatasetTrail extends Omit<DatasetTrailJson, 'holders'> {
  holders: HolderView[]
}

export type AuditNode = Pick<Audit, 'names' | 'where' | 'forget' | 'ofJob'>

export type AuditOptions = DeletionRequestsOptions & PastJobs & { library: Pick<DataLibrary, 'names'> }

export class Audit {
  readonly #options: AuditOptions
  readonly #requests: DeletionRequests
  #tracedNamesJson = ''

  constructor(options: AuditOptions) {
    this.#options = options
    this.#requests = new DeletionRequests(options)
  }

  async stop(): Promise<void> {
    await this.#requests.stop()
  }

  /** The named datasets, and all names under which any job has used data. */
  async names(): Promise<string[]> {
    const { trail, library, stateOf } = this.#options
    await trail.catchUp(stateOf())
    await this.#addDerivedJobs()
    await trail.settled()
    return [...new Set([...library.names().map(({ name }) => name), ...(await trail.names())])].sort()
  }

  /**
   * Returns every provider that has held the dataset, with the state of its deletion.
   * @throws DataError with the code `unknown` if there is no such dataset
   */
  async where(name: string): Promise<DatasetTrail> {
    const holders: HolderView[] = []
    for (const entry of await this.#entriesOf(name)) holders.push(...(await this.#holderViews(entry, name)))
    holders.sort((a, b) => a.fromAt - b.fromAt)
    const gaps = await this.#options.trail.gaps()
    return { name, sinceAt: this.#options.trail.sinceAt, ...(gaps.length === 0 ? {} : { gaps }), holders }
  }

  /**
   * Requests deletion from all holders. Resolves once the request is on disk; confirmations arrive later.
   * @throws DataError with the code `unknown` if there is no such dataset
   */
  async forget(name: string): Promise<void> {
    for (const { job } of await this.#entriesOf(name))
      await this.#options.trail.update(
        job,
        (entry) =>
          entry && {
            ...entry,
            isDeletionRequested: true,
            awaitedStudy: undefined,
            holders: entry.holders.map(reopenShared)
          }
      )
    this.#requests.retryNow()
  }

  /** Returns the holders of one job's content. */
  async ofJob(job: JobId): Promise<HolderView[]> {
    const { trail } = this.#options
    await trail.settled()
    const entry = await trail.get(job)
    return entry === undefined ? [] : await this.#holderViews(entry)
  }

  async #entriesOf(name: string): Promise<TrailEntry[]> {
    if ((await this.names()).includes(name)) return await this.#options.trail.ofDataset(name)
    throw new DataError(
      DataErrorCode.unknown,
      `no dataset is named ${name}, and no recorded job has sent data under that name; see \`swarm data list\``
    )
  }

  /** Adds each named dataset to the jobs that used its files before it had the name. Runs when the names change. */
  async #addDerivedJobs(): Promise<void> {
    const { trail, library } = this.#options
    const namedDatasets = library.names()
    if (this.#tracedNamesJson === JSON.stringify(namedDatasets)) return
    const flows = namedDatasets.length === 0 ? [] : await dataFlows(this.#options)
    for (const dataset of namedDatasets)
      for (const { job } of await derivedFrom(dataset, flows))
        await trail.update(job, (entry) => entry && withDatasets(entry, [{ name: dataset.name }]))
    this.#tracedNamesJson = JSON.stringify(namedDatasets)
  }

  async #holderViews(entry: TrailEntry, dataset?: string): Promise<HolderView[]> {
    const { job, name: jobName, endedAt: jobEndedAt, isFromHistory } = entry
    const digest = entry.datasets.find(({ name }) => name === dataset)?.digest
    return await Promise.all(
      entry.holders.map(async (holder) => ({
        ...holder,
        job,
        jobName,
        jobEndedAt,
        digest,
        isFromHistory,
        ...(await this.#deletionOf(entry, holder))
      }))
    )
  }

  async #deletionOf(entry: TrailEntry, holder: Holder): Promise<Pick<HolderView, 'deletion' | 'reason'>> {
    const { peer, confirmedAt, remaining = [] } = holder
    if (confirmedAt !== undefined) return { deletion: remaining.length === 0 ? 'confirmed' : 'shared', reason: '' }
    if (!entry.isDeletionRequested) return { deletion: 'not-requested', reason: '' }
    const reason = await this.#requests.whyDeferred(entry, peer)
    if (reason !== undefined) return { deletion: 'deferred', reason }
    return { deletion: 'open', reason: this.#requests.whyOpen(entry.job, peer) }
  }
}

/**
 * Reopens the deletion request for a holder that kept some content because another requester also uses it. That
 * requester may have had it deleted since. The holder's last signed deletion statement is kept until a new one arrives.
 */
function reopenShared(holder: Holder): Holder {
  return (holder.remaining ?? []).length === 0 ? holder : { ...holder, confirmedAt: undefined }
}
