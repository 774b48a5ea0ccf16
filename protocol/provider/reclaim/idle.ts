/** Which jobs with idle GPUs are in the way of a queued job (README, section 6.5). */
import { allocate } from '../allocation.ts'
import { queuePositionsOf } from '../bidding/places.ts'
import { isRunning, LeasePhase, takesUnits } from '../lease-phases.ts'
import type { LeaseRow } from '../state.ts'
import { isFresh, type QueueView } from '../waiting.ts'

/**
 * Replicas wait for requests, and map workers yield anyway. A member of a multi-node job may be waiting for the others,
 * whose utilization is unknown here.
 */
function mayBeIdle({ phase, needs }: LeaseRow): boolean {
  const isReplica = needs.isService === true || needs.divisible === true
  const isMultiNode = Math.max(needs.nodes, needs.maxNodes ?? 0) > 1
  return isRunning(phase) && needs.gpus !== undefined && !isReplica && !isMultiNode
}

/**
 * The idle leases whose end lets another user's queued job start, none of which could be spared.
 * @param idle the leases whose GPUs are idle. The earlier ones are spared first.
 */
export function idleInTheWay(view: QueueView, idle: readonly LeaseRow[]): LeaseRow[] {
  const { settings } = view.state.live
  if (settings?.offering !== true) return []
  const active = Object.values(view.state.table.leases).filter(
    ({ phase }) => takesUnits(phase) && phase !== LeasePhase.stopping
  )
  for (const entry of queuePositionsOf(view).keys()) {
    const { needs, requester } = entry
    // A claim outlasts its requester's absence, in which the job cannot start.
    if (needs.gpus === undefined || !isFresh(view, entry)) continue
    const fitsWithout = (ended: LeaseRow[]): boolean => {
      const taken = active.flatMap((row) => (ended.includes(row) ? [] : row.grant.units))
      return allocate(settings, needs, taken) !== undefined
    }
    let chosen = idle.filter((row) => mayBeIdle(row) && row.requester !== requester)
    if (!fitsWithout(chosen)) continue
    for (const spared of chosen) {
      const others = chosen.filter((row) => row !== spared)
      if (fitsWithout(others)) chosen = others
    }
    if (chosen.length > 0) return chosen
  }
  return []
}
