/** Submits jobs to the state machines of their requesters. */
import { isCurrent } from '../scenario/revision.ts'
import { jobIdentifiers, specOf } from '../workload/jobs.ts'
import type { Directory } from './directory.ts'
import type { JobRequest, JobSource } from './job-source.ts'
import type { JobTable } from './job-table.ts'
import type { Host } from './node.ts'
import type { PastRuns } from './past-runs.ts'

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
  const spec = specOf(plan, [], plan.gpus, learns ? source.speeds?.families[plan.program?.family ?? -1] : undefined)
  // What a node adds to every submission.
  if (isCurrent(scenario)) Object.assign(spec, { outlastsSilence: plan.minNodes === 0, prices: [] })
  const machine = host.machine(node)
  if (pastRuns !== undefined)
    machine.input({ type: 'report', report: { type: 'pastRuns', runs: pastRuns.of(machine.self) } })
  machine.input({ type: 'report', report: { type: 'networkSize', nodes: directory.networkNodes(node) } })
  machine.input({ type: 'command', command: { type: 'submitJob', job, trace, spec } })
  return true
}
