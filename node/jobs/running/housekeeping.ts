/**
 * Reconciles the files on disk with the protocol's state: stores receipts, deletes the environment variables and
 * archives of ended jobs, and removes orphaned files.
 */
import { join } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { defaultDataDir } from '../../core/config/paths.ts'
import { releaseUniqueFolder } from '../../core/disk/own-folder.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { archiveOwner } from '../../files/transfer/blobs.ts'
import { isResultOwner, resultOwner } from '../../files/transfer/output-fetcher.ts'
import { expireSetupResults } from '../../lease/environment/layers/setup-results.ts'
import type { NodeParts } from './parts.ts'
import { Queue } from '../../core/queues.ts'
import { MAX_RETENTION_MS } from '../../../protocol/limits.ts'

const SWEEP_INTERVAL_MS = 600_000
/** Younger blobs are left alone, because a blob is written shortly before the record that refers to it. */
const GRACE_MS = 600_000
const RELEASE_BATCH_SIZE = 20

type Parts = Pick<
  NodeParts,
  | 'blobs'
  | 'files'
  | 'receipts'
  | 'events'
  | 'clock'
  | 'config'
  | 'ownSets'
  | 'convertedSets'
  | 'datasetCopies'
  | 'ownImages'
  | 'endedJobs'
  | 'interpreter'
  | 'uploadCache'
  | 'p2p'
  | 'claims'
  | 'bulk'
>

/** Reacts to events, and sweeps at an interval. */
export class Housekeeping {
  readonly #parts: Parts
  #timer: NodeJS.Timeout | undefined
  #unsubscribe: () => void = () => {}
  #work = new Queue()
  readonly #stopped = new AbortController()
  /** Jobs that had files but no entry in the state at the last sweep. They may just have been submitted. */
  #orphans = new Set<string>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  get #state(): PeerState {
    return this.#parts.interpreter.state
  }

  /** Catches up after a crash, then follows the events. */
  async start(): Promise<void> {
    const { events, receipts, files, convertedSets, datasetCopies } = this.#parts
    this.#unsubscribe = events.subscribe((event) => this.#onEvent(event))
    this.#timer = setInterval(() => this.tidy(), SWEEP_INTERVAL_MS).unref()
    await receipts.collect(this.#state)
    const leftoverJobs: JobId[] = []
    for (const job of files.jobs()) {
      const jobState = this.#state.requester.jobs[job]
      if (jobState === undefined) leftoverJobs.push(job)
      else if (jobState.state === 'ended') await this.#onJobEnd(job)
    }
    for (const copies of [convertedSets, datasetCopies])
      for (const job of await copies.jobs()) if (this.#state.requester.jobs[job] === undefined) await copies.remove(job)
    await this.#sweep()
    this.#expireSetups()
    this.#releaseLater(leftoverJobs)
  }

  /**
   * Removes files of jobs that are no longer in the state. There can be thousands, so it works in batches, which block
   * neither requests nor the end of other jobs. If the node stops, its next start finds the rest.
   */
  #releaseLater(jobs: readonly JobId[]): void {
    if (jobs.length === 0 || this.#stopped.signal.aborted) return
    this.#enqueue(async () => {
      for (const job of jobs.slice(0, RELEASE_BATCH_SIZE)) await this.#parts.endedJobs.release(job)
      this.#releaseLater(jobs.slice(RELEASE_BATCH_SIZE))
    })
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    clearInterval(this.#timer)
    this.#unsubscribe()
    await this.#work.idle()
  }

  /** Moves ended jobs from the state to the history, then removes unused files. */
  tidy(): void {
    const { endedJobs, interpreter } = this.#parts
    const forget = async (jobs: readonly JobId[]): Promise<void> => {
      for (const job of jobs) interpreter.input({ type: 'command', command: { type: 'forgetJob', job } })
      await interpreter.written()
    }
    this.#enqueue(async () => await endedJobs.moveOut(() => this.#state, forget))
    this.#enqueue(async () => await this.#sweep())
    this.#enqueue(async () => await this.#parts.uploadCache.sweep())
    this.#enqueue(async () => await this.#keepForUpdates())
    this.#expireSetups()
  }

  /** An outdated requester cannot use the results that it has stored here, so they do not expire meanwhile. */
  async #keepForUpdates(): Promise<void> {
    const { p2p, claims, bulk, clock } = this.#parts
    if (p2p.outdated.size === 0) return
    for (const manifest of await claims.keptFor([...p2p.outdated.keys()]))
      await bulk.cache.prolong(manifest, clock.wallMs() + MAX_RETENTION_MS)
  }

  /**
   * Expires the cached results of `--setup` scripts. Checks every possible directory, since the node may have stopped
   * offering or lost its Python. A large or locked cache must not delay a shutdown, so the next start does the rest.
   */
  #expireSetups(): void {
    const { dataDir, environmentsDir } = this.#parts.config
    const defaults = [defaultDataDir(), dataDir].map((dir) => join(dir, 'environments', 'layers'))
    for (const dir of new Set(environmentsDir === undefined ? defaults : [environmentsDir]))
      this.#enqueue(async () => await expireSetupResults(dir, this.#stopped.signal))
  }

  #onEvent({ event, job }: LogEvent): void {
    if (job === undefined) return
    if (event.startsWith('receipt:')) this.#enqueue(async () => await this.#parts.receipts.collect(this.#state, job))
    if (event === 'job:ended') this.#enqueue(async () => await this.#onJobEnd(job))
  }

  /** Runs tasks sequentially. A failure, such as a full disk, is emitted as an event and does not stop the node. */
  #enqueue(work: () => Promise<void>): void {
    const onError = (error: Error): void => {
      if (error === this.#stopped.signal.reason) return
      this.#parts.events.emit({ event: 'housekeeping:failed', reason: error.message })
    }
    void this.#work.run(async () => await work().catch(onError))
  }

  async #onJobEnd(job: string): Promise<void> {
    const { files, blobs, convertedSets, datasetCopies, endedJobs } = this.#parts
    files.log(job).complete()
    await files.forgetEnv(job)
    await convertedSets.remove(job)
    await datasetCopies.remove(job)
    await blobs.disown(archiveOwner(job))
    const ended = this.#state.requester.jobs[job]
    // Release the job's result directory. A dry run reserves none, so one with that name belongs to another job.
    if (ended?.spec.dryRun !== true) await releaseUniqueFolder(files.get(job)?.output ?? '')
    if (ended !== undefined) await endedJobs.store(this.#state, [ended])
  }

  async #sweep(): Promise<void> {
    const { blobs, files, clock, ownSets, ownImages, endedJobs, config } = this.#parts
    const { requester, provider } = this.#state
    const active = files.jobs().filter((job) => requester.jobs[job]?.state !== 'ended')
    ownSets.retain(active)
    await ownImages.retain(active)
    const { leases, gangs, copies } = provider.table
    const owners = new Set([...Object.keys(leases), ...Object.keys(gangs), ...Object.keys(copies)])
    for (const job of Object.keys(requester.jobs)) owners.add(archiveOwner(job)).add(resultOwner(job))
    // Downloaded results are kept this long for `swarm job result --output`.
    const oldestAt = clock.wallMs() - config.retentionMs
    await blobs.sweep(
      clock.wallMs() - GRACE_MS,
      (owner, sinceAt) => owners.has(owner) || (isResultOwner(owner) && sinceAt > oldestAt)
    )
    const orphans = new Set(files.jobs().filter((job) => requester.jobs[job] === undefined))
    for (const job of orphans) if (this.#orphans.has(job)) await endedJobs.release(job)
    this.#orphans = orphans
    await endedJobs.trim()
  }
}
