/** Decides when a job's text may be erased from the provider's state (README, section 10.4). */
import type { LeaseKey } from '../effects.ts'
import { GangPhase } from './gang-phases.ts'
import { takesUnits } from './lease-phases.ts'
import type { RequestedJob } from './redact.ts'
import type { ProviderTable } from './state.ts'
import type { Transition } from './transition.ts'

function ofJob<T extends RequestedJob>(all: Record<LeaseKey, T>, { job, requester }: RequestedJob): T[] {
  return Object.values(all).filter((one) => one.job === job && one.requester === requester)
}

/** Why the job cannot be erased yet, or undefined if it can. */
export function whyNotErasable({ leases, gangs }: ProviderTable, asked: RequestedJob): string | undefined {
  if (ofJob(leases, asked).some(({ phase }) => takesUnits(phase))) return 'its lease has not ended'
  if (ofJob(gangs, asked).some(({ started, phase }) => started !== undefined && phase !== GangPhase.closed))
    return 'its result has not been acknowledged'
  return undefined
}

/** The job's leases that have not been erased yet. */
export function unerasedLeases({ leases, gangs, copies }: ProviderTable, asked: RequestedJob): LeaseKey[] {
  const rows = ofJob(leases, asked).filter(({ erased }) => erased !== true)
  return [...new Set([...rows, ...ofJob(gangs, asked), ...ofJob(copies, asked)].map(({ lease }) => lease))]
}

export function eraseJob(transition: Transition, asked: RequestedJob): void {
  const { table } = transition.state
  if (whyNotErasable(table, asked) !== undefined) return
  for (const lease of unerasedLeases(table, asked)) {
    transition.record({
      type: 'provider/leaseErased',
      lease,
      epoch: transition.row(lease)?.epoch ?? 0,
      requester: asked.requester
    })
    if (transition.gang(lease) === undefined) transition.clearTimers(lease, 'gang', 'finish', 'result')
    if (transition.state.table.copies[lease] === undefined) transition.clearTimers(lease, 'copy')
  }
}
