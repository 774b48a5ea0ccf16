/** Keeps a row for each job of a run. */
import { EndCause, type JobId } from '../../../protocol/messages/messages.ts'
import type { World } from '../part.ts'
import { measuredFromMs } from '../scenario/scenario.ts'
import { gpusByNode, type JobRow, onlineGpuMsOf, recordJobRows } from '../workload/job-row.ts'
import type { JobPlan } from '../workload/jobs.ts'

/** What the job metrics need of a run. A testnet's event logs can provide it too. */
export type MeasuredWorld = Pick<
  World,
  'scenario' | 'schedule' | 'metrics' | 'measuring' | 'isCut' | 'trace' | 'wire'
> & {
  readonly kernel: { readonly now: number }
}

export class JobTable {
  /** In order of arrival. */
  readonly rows: JobRow[] = []
  #world: MeasuredWorld
  #rowsByJob = new Map<JobId, JobRow>()

  constructor(world: MeasuredWorld) {
    this.#world = world
  }

  /** Adds a job that arrives now. It has no id if its requester is offline. */
  add(job: JobId | undefined, plan: JobPlan, node: number): void {
    const { measuring: isMeasured, kernel } = this.#world
    const outcome = job === undefined ? 'requester-offline' : 'waiting'
    const row: JobRow = { plan, node, isMeasured, submittedMs: kernel.now, outcome, restarts: 0, leasedGpuMs: 0 }
    this.rows.push(row)
    if (job !== undefined) this.#rowsByJob.set(job, row)
  }

  onStarted(job: JobId): void {
    const row = this.#rowsByJob.get(job)
    if (row === undefined) return
    if (row.startedMs !== undefined) row.restarts++
    row.startedMs ??= this.#world.kernel.now
    row.outcome = 'running'
  }

  onOffered(job: JobId): void {
    const row = this.#rowsByJob.get(job)
    if (row?.outcome === 'running') row.outcome = 'waiting'
  }

  onEnded(job: JobId, cause: EndCause): void {
    const row = this.#rowsByJob.get(job)
    if (row === undefined) return
    row.outcome = cause
    row.endedMs = this.#world.kernel.now
    // The result of a very short program can overtake the message of its start.
    if (cause === EndCause.succeeded) row.startedMs ??= row.endedMs - row.plan.durationMs
  }

  /** Counts one member's lease, from `usableSince` until now. */
  addLease({ job, gpus, usableSince }: { job: JobId; gpus: number; usableSince: number }): void {
    const row = this.#rowsByJob.get(job)
    const measuredMs = this.#world.kernel.now - Math.max(usableSince, measuredFromMs(this.#world.scenario))
    if (row !== undefined && measuredMs > 0) row.leasedGpuMs += (row.plan.isTotal ? gpus : row.plan.gpus) * measuredMs
  }

  /** Records the table's metrics, at the end of the run. */
  finish(): void {
    const { scenario, metrics, kernel } = this.#world
    const gpus = gpusByNode(scenario)
    const { schedule = { online: [...gpus.keys()], events: [] } } = this.#world
    recordJobRows(metrics, this.rows, onlineGpuMsOf(gpus, schedule, [measuredFromMs(scenario), kernel.now]))
  }
}
