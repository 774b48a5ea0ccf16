/** A member leaves a training run that continues without it (README, section 9.6). */
import { EndCause, type Member } from '../../messages/messages.ts'
import { canSpare, isReplacement } from '../../messages/roster.ts'
import type { LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'

/** Causes of a lease's end that affect only this provider. */
const LOCAL_END_CAUSES: ReadonlySet<EndCause> = new Set([
  EndCause.withdrawn,
  EndCause.restarted,
  EndCause.runtimeFailed,
  EndCause.outOfMemory
])

export function presentMembers(transition: Transition, row: LeaseRow): Member[] {
  const lost = transition.gang(row.lease)?.lost?.map(({ peer }) => peer) ?? transition.member(row.lease).lost
  return row.commit?.members.filter(({ peer }) => !lost.includes(peer)) ?? []
}

/**
 * Whether the other members continue if this lease ends now. `resilient` is set once the training can survive the loss
 * of a member, and `held` while a failed program's sandbox is kept for debugging.
 */
export function othersContinueWithoutSelf(transition: Transition, row: LeaseRow, cause: EndCause): boolean {
  const { outcome, held } = transition.gang(row.lease) ?? {}
  if (row.resilient !== true || outcome !== undefined || held !== undefined) return false
  if (cause === EndCause.released) return true
  return (
    LOCAL_END_CAUSES.has(cause) &&
    canSpare(presentMembers(transition, row), transition.options.self, row.needs.minNodes)
  )
}

/**
 * Whether to kill the process without SIGTERM, because on SIGTERM Lightning and other frameworks would stop all ranks.
 * The files of a killed member are never used.
 */
export function shouldKillImmediately(
  transition: Transition,
  row: LeaseRow,
  cause: EndCause,
  afterLead: boolean
): boolean {
  return (
    (row.commit?.maxNodes === undefined && isReplacement(row.commit, transition.options.self)) ||
    (!afterLead && othersContinueWithoutSelf(transition, row, cause))
  )
}

/** The lead steps down without deciding an outcome. Its LeaseEnd makes the requester appoint a new lead. */
export function resign(transition: Transition, row: LeaseRow): void {
  const { lease, epoch } = row
  if (transition.gang(lease) === undefined) return
  transition.record({ type: 'provider/gangResigned', lease, epoch })
  transition.clearTimers(lease, 'started', 'members')
  transition.emit('gang:resigned', row)
}
