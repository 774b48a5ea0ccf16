/**
 * Provider speeds observed in this node's earlier jobs. The protocol ranks bids by them, but does not keep ended jobs
 * itself.
 */
import type { SeenRun } from '../../../protocol/market/speeds.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import { seenRun } from '../../../protocol/requester/running/seen-run.ts'
import type { History } from './history.ts'

/** Enough runs to estimate speeds, and few enough to process in milliseconds. */
const MAX_RUNS = 400
/** The maximum number of history entries to scan for runs, newest first. */
const MAX_ENTRIES = 2_000

export class PastRuns {
  readonly #history: Pick<History, 'newestFirst'>
  #loaded: Promise<Map<JobId, SeenRun>> | undefined
  /** The ended jobs that were examined. A job that changes is a new object. */
  readonly #examined = new WeakSet<Job>()

  constructor(history: Pick<History, 'newestFirst'>) {
    this.#history = history
  }

  async all(requester: RequesterState): Promise<SeenRun[]> {
    return [...(await this.byJob(requester)).values()]
  }

  /** The newest runs, from the protocol's state and from the history. The history is read only once. */
  async byJob(requester: RequesterState): Promise<ReadonlyMap<JobId, SeenRun>> {
    // A failed load must not block jobs. Without earlier runs, providers are ranked by their hardware specs.
    this.#loaded ??= this.#load().catch(() => new Map<JobId, SeenRun>())
    const runs = await this.#loaded
    for (const job of Object.values(requester.jobs)) {
      if (job.endedAt === undefined || this.#examined.has(job)) continue
      this.#examined.add(job)
      const run = seenRun(job, requester.progress[job.job])
      // Progress reports are lost on restart, so keep the history's run if it has a speed.
      if (run !== undefined && runs.get(job.job)?.stepsPerSecond === undefined) runs.set(job.job, run)
    }
    for (const job of [...runs.keys()].slice(0, -MAX_RUNS)) runs.delete(job)
    return runs
  }

  /** Loads the runs in submission order. */
  async #load(): Promise<Map<JobId, SeenRun>> {
    const found: Array<[JobId, SeenRun]> = []
    let entries = 0
    for await (const slice of this.#history.newestFirst()) {
      for (const { view, run } of slice) if (run !== undefined) found.push([view.job, run])
      entries += slice.length
      if (found.length >= MAX_RUNS || entries >= MAX_ENTRIES) break
    }
    return new Map(found.toReversed())
  }
}
