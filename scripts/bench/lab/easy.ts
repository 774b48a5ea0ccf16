/** The baseline: a central scheduler with EASY backfill. It knows every submitted job and its time limit. */
import { addGpus, type Allocation, type Demand, jobsToStart } from '../../../testnet/sim/central/policy.ts'
import type { LabJob, StartedJob, Workload } from './workload.ts'

const HOUR_MS = 3_600_000
/** What a job's start and cleanup take in the compressed time of `swarm.ts`. */
const OVERHEAD_HOURS = 0.04

/** Runs until every job has started. */
export function runEasy({ machines, jobs }: Pick<Workload, 'machines' | 'jobs'>): StartedJob[] {
  const future = [...jobs]
  const free = [...machines]
  const queue = new Set<Demand & { job: LabJob }>()
  const ends = new Map<Allocation, number>()
  const started: StartedJob[] = []
  while (started.length < jobs.length) {
    const [next] = future
    const now = Math.min(next?.submittedAt ?? Infinity, ...ends.values())
    if (now === Infinity) throw new Error(`${queue.size} jobs do not fit the lab`)
    for (const [allocation, endsAt] of ends) {
      if (endsAt > now) continue
      addGpus(free, allocation.members, allocation.gpus)
      ends.delete(allocation)
    }
    if (next?.submittedAt === now) {
      queue.add({ job: next, nodes: next.nodes, gpus: next.gpus, estimateMs: next.limitHours * HOUR_MS })
      future.shift()
    }
    const cluster = { nowMs: now * HOUR_MS, free, running: [...ends.keys()] }
    for (const [demand, allocation] of jobsToStart('easy', [...queue], cluster)) {
      queue.delete(demand)
      addGpus(free, allocation.members, -allocation.gpus)
      ends.set(allocation, now + demand.job.hours + OVERHEAD_HOURS)
      started.push({ ...demand.job, startedAt: now })
    }
  }
  return started
}
