/** What each requester's jobs have shown about the speed of providers. Real nodes read it from their history of jobs. */
import type { SeenRun } from '../../../protocol/market/speeds.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { seenRun } from '../../../protocol/requester/running/seen-run.ts'
import type { MachineNode } from './node.ts'

/** As many as real nodes learn from (`node/jobs/history/past-runs.ts`). */
const MAX_RUNS = 400

export class PastRuns {
  readonly #runs = new Map<PeerId, SeenRun[]>()

  /** Remembers what a job that has just ended has shown. Its requester forgets the job soon. */
  add({ self, state: { requester } }: Pick<MachineNode, 'self' | 'state'>, id: JobId): void {
    const job = requester.jobs[id]
    const run = job === undefined ? undefined : seenRun(job, requester.progress[id])
    if (run !== undefined) this.#runs.set(self, [...this.of(self), run].slice(-MAX_RUNS))
  }

  /** The newest runs of a requester, the oldest first. */
  of(requester: PeerId): readonly SeenRun[] {
    return this.#runs.get(requester) ?? []
  }
}
