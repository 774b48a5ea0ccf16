/** How fast providers were in this node's earlier jobs. The protocol ranks bids by it, and forgets ended jobs. */
import type { SeenRun } from '../../../protocol/market/speeds.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import { seenRun } from '../../../protocol/requester/running/seen-run.ts'
import type { History } from './history.ts'

/** So many runs are enough to learn from, and are learned from within milliseconds. */
const MAX_RUNS = 400
/** Jobs that are looked through for them, the newest first. */
const MAX_ENTRIES = 2_000

export class PastRuns {
  readonly #history: Pick<History, 'newestFirst'>
  #loaded: Promise<Map<JobId, SeenRun>> | undefined

  constructor(history: Pick<History, 'newestFirst'>) {
    this.#history = history
  }

  async all(requester: RequesterState): Promise<SeenRun[]> {
    return [...(await this.byJob(requester)).values()]
  }

  /** The newest runs: those of jobs in the state, and those of the history, which is read once. */
  async byJob(requester: RequesterState): Promise<ReadonlyMap<JobId, SeenRun>> {
    // Without earlier runs, providers are ranked by data sheets. That is no reason to refuse a job.
    this.#loaded ??= this.#load().catch(() => new Map<JobId, SeenRun>())
    const runs = await this.#loaded
    for (const job of Object.values(requester.jobs)) {
      const run = job.endedAt === undefined ? undefined : seenRun(job, requester.progress[job.job])
      // A restart forgets what a program reported. What the history has may be more.
      if (run !== undefined && runs.get(job.job)?.stepsPerSecond === undefined) runs.set(job.job, run)
    }
    for (const job of [...runs.keys()].slice(0, -MAX_RUNS)) runs.delete(job)
    return runs
  }

  /** In the order in which the jobs were submitted. */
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
