/** The rows of workloads of which only the jobs are left. */
import { costField, sumCosts } from '../../jobs/costs/job-cost.ts'
import { type Parent, parentKey } from '../../jobs/parent.ts'
import { JobPhase, type JobQuery, type ListedJob } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { ENTRIES_PER_SLICE } from '../../jobs/history/history.ts'
import type { WorkloadRow } from './rows.ts'

export type ListingNode = Pick<SwarmNode, 'listJobs'>

/** Adding up costs reads the whole history, and the dashboard asks every few seconds. Late receipts show after this time. */
const FRESH_MS = 60_000

interface Total {
  row: WorkloadRow
  isOver: boolean
}

/** All jobs that fit, the newest first. */
export async function* eachJob(node: ListingNode, query: JobQuery): AsyncGenerator<ListedJob> {
  let before: string | undefined
  do {
    const page = await node.listJobs({ ...query, limit: ENTRIES_PER_SLICE, before })
    yield* page.jobs
    before = page.next
  } while (before !== undefined)
}

export class RemovedWorkloads {
  readonly #node: ListingNode
  #totals = new Map<string, Total>()
  #countedAt = -Infinity

  constructor(node: ListingNode) {
    this.#node = node
  }

  /** @param job any of its jobs @param askedAt when the request began, by `performance.now` */
  async rowOf(parent: Parent, job: ListedJob, askedAt: number): Promise<WorkloadRow> {
    const known = this.#totals.get(parentKey(parent))
    const isComplete = known !== undefined && known.isOver && known.row.submittedAt >= job.submittedAt
    if (this.#countedAt < (isComplete ? askedAt - FRESH_MS : askedAt)) await this.#count()
    return (this.#totals.get(parentKey(parent)) ?? withJob(undefined, parent, job)).row
  }

  async #count(): Promise<void> {
    const countedAt = performance.now()
    const totals = new Map<string, Total>()
    for await (const job of eachJob(this.#node, {})) {
      if (job.parent === undefined) continue
      const key = parentKey(job.parent)
      totals.set(key, withJob(totals.get(key), job.parent, job))
    }
    this.#totals = totals
    this.#countedAt = countedAt
  }
}

/** @param total of the newer jobs */
function withJob(total: Total | undefined, { kind, name }: Parent, job: ListedJob): Total {
  const { row, isOver } = total ?? {
    isOver: true,
    row: {
      kind,
      name,
      // Stopping a service removes it.
      state: kind === 'service' ? 'stopped' : 'removed',
      note: '',
      command: kind === 'service' || kind === 'study' ? job.command : [],
      providers: [],
      submittedAt: job.submittedAt
    }
  }
  return {
    row: { ...row, ...costField(sumCosts([...(row.cost ?? []), ...(job.cost ?? [])])) },
    isOver: isOver && job.phase === JobPhase.ended
  }
}
