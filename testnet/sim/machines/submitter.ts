/** Submits jobs to the state machines of their requesters. */
import { jobIdentifiers, specOf } from '../workload/jobs.ts'
import type { Directory } from './directory.ts'
import type { JobRequest, JobSource } from './job-source.ts'
import type { JobTable } from './job-table.ts'
import type { Host, MachineNode } from './node.ts'
import type { PastRuns } from './past-runs.ts'
import { EPOCH_AT } from './times.ts'
import { failuresIn } from '../../../protocol/market/past-failures.ts'
import { lastFailure } from '../../../protocol/requester/losses.ts'

/** A real node remembers the lost attempts of a job only until a few minutes after its end. */
const ATTEMPTS_KEPT_MS = 300_000

export interface SubmitterParts {
  host: Host
  directory: Directory
  source: JobSource
  table: JobTable
  /** The requesters' observations of speeds. Undefined if programs are equally fast everywhere. */
  pastRuns: PastRuns | undefined
}

/** @returns false if the job's requester is offline */
export function submitJob({ host, directory, source, table, pastRuns }: SubmitterParts, request?: JobRequest): boolean {
  const { scenario, online } = host.world
  const { plan, node } = source.draw(request)
  if (online[node] !== 1) {
    table.add(undefined, plan, node)
    return false
  }
  const { job, trace } = jobIdentifiers(host.peerId(node), plan.number)
  table.add(job, plan, node)
  host.programs.add(job, plan)
  const learns = scenario.workload.jobs?.speeds?.learns === true
  const family = learns ? source.speeds?.families[plan.program?.family ?? -1] : undefined
  const { usesRay, prefer, bids } = scenario.workload.jobs ?? {}
  const spec = { ...specOf(plan, family, usesRay), ...(prefer && { prefer }), ...(bids && { bidsWanted: bids }) }
  const machine = host.machine(node)
  reportPastFailures(machine, EPOCH_AT + host.kernel.now)
  if (pastRuns !== undefined)
    machine.input({ type: 'report', report: { type: 'pastRuns', runs: pastRuns.of(machine.self) } })
  machine.input({ type: 'report', report: { type: 'networkSize', nodes: directory.networkNodes(node) } })
  machine.input({ type: 'command', command: { type: 'submitJob', job, trace, spec } })
  return true
}

function reportPastFailures(machine: MachineNode, nowAt: number): void {
  const ends = Object.values(machine.state.requester.jobs).flatMap((job) => [
    { outcome: nowAt - (job.endedAt ?? nowAt) < ATTEMPTS_KEPT_MS ? lastFailure(job) : undefined, at: job.lostAt },
    { outcome: job.outcome, at: job.endedAt }
  ])
  machine.input({ type: 'report', report: { type: 'pastFailures', failures: failuresIn(ends) } })
}
