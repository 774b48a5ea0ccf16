/** Each requester's observations of provider speed in past jobs. Real nodes read these from their job history. */
import type { SeenRun } from '../../../protocol/market/speeds.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { seenRun } from '../../../protocol/requester/running/seen-run.ts'
import type { MachineNode } from './node.ts'

/** The same limit as in real nodes (`node/jobs/history/past-runs.ts`). */
const MAX_RUNS = 400

export class PastRuns {
  readonly #runs = new Map<PeerId, SeenRun[]>()

  /** Records the observations of a job that has just ended, before its requester drops it from its state. */
  add({ self, state: { requester } }: Pick<MachineNode, 'self' | 'state'>, id: JobId): void {
    const job = requester.jobs[id]
    const run = job === undefined ? undefined : seenRun(job, requester.progress[id])
    if (run !== undefined) this.#runs.set(self, [...this.of(self), run].slice(-MAX_RUNS))
  }

  /** A requester's most recent runs, oldest first. */
  of(requester: PeerId): readonly SeenRun[] {
    return this.#runs.get(requester) ?? []
  }
}
