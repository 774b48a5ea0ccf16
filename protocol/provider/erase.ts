/** Decides when a job's name, command and log lines may be erased from the provider's state (README, section 10.4). */
import type { LeaseKey } from '../effects.ts'
import { GangPhase } from './gang-phases.ts'
import { takesUnits } from './lease-phases.ts'
import type { RequestedJob } from './redact.ts'
import type { ProviderTable } from './state.ts'
import type { Transition } from './transition.ts'

function entriesOfJob<T extends RequestedJob>(all: Record<LeaseKey, T>, { job, requester }: RequestedJob): T[] {
  return Object.values(all).filter((one) => one.job === job && one.requester === requester)
}

/** Why the job cannot be erased yet, or undefined if it can. */
export function whyNotErasable({ leases, gangs }: ProviderTable, target: RequestedJob): string | undefined {
  if (entriesOfJob(leases, target).some(({ phase }) => takesUnits(phase))) return 'its lease has not ended'
  if (entriesOfJob(gangs, target).some(({ started, phase }) => started !== undefined && phase !== GangPhase.closed))
    return 'its result has not been acknowledged'
  return undefined
}

/** The job's leases that have not been erased yet. */
export function unerasedLeases({ leases, gangs, copies }: ProviderTable, target: RequestedJob): LeaseKey[] {
  const rows = entriesOfJob(leases, target).filter(({ erased }) => erased !== true)
  return [
    ...new Set([...rows, ...entriesOfJob(gangs, target), ...entriesOfJob(copies, target)].map(({ lease }) => lease))
  ]
}

export function eraseJob(transition: Transition, target: RequestedJob): void {
  const { table } = transition.state
  if (whyNotErasable(table, target) !== undefined) return
  for (const lease of unerasedLeases(table, target)) {
    transition.record({
      type: 'provider/leaseErased',
      lease,
      epoch: transition.row(lease)?.epoch ?? 0,
      requester: target.requester
    })
    if (transition.gang(lease) === undefined) transition.clearTimers(lease, 'gang', 'finish', 'result')
    if (transition.state.table.copies[lease] === undefined) transition.clearTimers(lease, 'copy')
  }
}
