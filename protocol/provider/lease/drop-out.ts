/** A member leaves a training run that continues without it (README, section 9.6). */
import { EndCause, type Member } from '../../messages/messages.ts'
import { canSpare, isReplacement } from '../../messages/roster.ts'
import type { LeaseRow } from '../state.ts'
import type { Turn } from '../turn.ts'

/** Ends of a lease that concern only this provider. */
const OWN_ENDS: ReadonlySet<EndCause> = new Set([
  EndCause.withdrawn,
  EndCause.restarted,
  EndCause.runtimeFailed,
  EndCause.outOfMemory
])

export function presentMembers(turn: Turn, row: LeaseRow): Member[] {
  const lost = turn.gang(row.lease)?.lost?.map(({ peer }) => peer) ?? turn.member(row.lease).lost
  return row.commit?.members.filter(({ peer }) => !lost.includes(peer)) ?? []
}

/** Whether the other members continue if this lease ends now. */
export function dropsOut(turn: Turn, row: LeaseRow, cause: EndCause): boolean {
  const { outcome, held } = turn.gang(row.lease) ?? {}
  if (row.resilient !== true || outcome !== undefined || held !== undefined) return false
  if (cause === EndCause.released) return true
  return OWN_ENDS.has(cause) && canSpare(presentMembers(turn, row), turn.options.self, row.needs.minNodes)
}

/**
 * Whether to kill without SIGTERM, on which Lightning and other frameworks would stop all ranks. The files of such a
 * member are never used.
 */
export function isKilled(turn: Turn, row: LeaseRow, cause: EndCause, afterLead: boolean): boolean {
  return isReplacement(row.commit, turn.options.self) || (!afterLead && dropsOut(turn, row, cause))
}

/** The lead steps down without deciding an outcome. Its LeaseEnd makes the requester appoint a new lead. */
export function resign(turn: Turn, row: LeaseRow): void {
  const { lease, epoch } = row
  if (turn.gang(lease) === undefined) return
  turn.record({ type: 'provider/gangResigned', lease, epoch })
  turn.clearTimers(lease, 'started', 'members')
  turn.emit('gang:resigned', row)
}
