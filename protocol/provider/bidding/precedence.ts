/** Whether a queued job goes before running work that can shrink (README, section 5.7). */
import { isSameKind, sizeOf } from '../../market/turn.ts'
import type { Rival } from '../../messages/messages.ts'
import { LeasePhase, takesUnits } from '../lease-phases.ts'
import type { Waiting } from '../queue-state.ts'
import type { LeaseRow } from '../state.ts'
import { rows } from '../units.ts'
import { queueOf, type QueueView } from '../waiting.ts'
import { trustTierOf, userOf } from './fair-share.ts'

/** Maps take turns of this length if there is no unit for each. */
const TURN_MS = 15 * 60_000
/** A user who holds many units elsewhere may hold none here. The lease then gets at least this much work done. */
const MIN_RUN_MS = 60_000
const RISING_TIERS = [undefined, 'member', 'friend', 'own']

export function isDivisible({ needs, phase }: LeaseRow): boolean {
  return needs.divisible === true && phase === LeasePhase.running
}

/**
 * Undefined if the lease goes first. Otherwise what is left for its requester to check.
 * @param promised the units that earlier jobs of the same requester are about to get
 */
export function precedence(
  view: QueueView,
  entry: Waiting,
  row: LeaseRow,
  promised = 0
): Pick<Rival, 'aboveUnits'> | undefined {
  const { live } = view.state
  const tierOf = (peer: string): number => RISING_TIERS.indexOf(trustTierOf(live, view.options.self, peer))
  const tiersAbove = tierOf(entry.requester) - tierOf(row.requester)
  if (tiersAbove !== 0) return tiersAbove > 0 ? {} : undefined
  const ageMs = view.at.monoMs - row.heldMono
  // Another map must still hold fewer afterwards, or the two would pass a unit back and forth.
  const withMargin = (held: number): number => {
    if (entry.needs.divisible !== true) return hadTurn(view, entry) ? held + sizeOf(row.needs, 1) : held
    return held === 0 && ageMs >= TURN_MS ? held : held + sizeOf(entry.needs)
  }
  if (entry.requester === row.requester) return { aboveUnits: withMargin(0) }
  if (live.isPrivate === true && entry.turn !== undefined) return { aboveUnits: withMargin(entry.turn.inUse) }
  const holdsFewer = withMargin(heldHere(view, entry) + promised) < heldHere(view, row) - promised
  return holdsFewer && (ageMs >= MIN_RUN_MS || !isDivisible(row)) ? {} : undefined
}

/** Whether a job of this user has just ended here while she had more queued. A map then gets a turn of equal length. */
function hadTurn(view: QueueView, entry: Waiting): boolean {
  return queueOf(view).waiting.some(
    ({ requester, needs, restartedMono = 0, ranMs }) =>
      ranMs !== undefined &&
      requester === entry.requester &&
      needs.divisible !== true &&
      isSameKind(needs, entry.needs) &&
      view.at.monoMs - restartedMono < Math.min(TURN_MS, Math.max(MIN_RUN_MS, ranMs))
  )
}

/** Whether this provider expects the lease to be returned for the job. */
export function yieldsTo(view: QueueView, entry: Waiting, row: LeaseRow): boolean {
  const condition = isDivisible(row) && entry.needs.divisible !== true ? precedence(view, entry, row) : undefined
  return condition !== undefined && (condition.aboveUnits ?? 0) < heldByHolder(view, row)
}

/** What a lease's user holds. In a private network, a map states that in its offers and heartbeats. */
export function heldByHolder(view: QueueView, row: LeaseRow): number {
  const queued = queueOf(view).waiting.findLast(
    ({ requester, needs }) => requester === row.requester && isSameKind(needs, row.needs)
  )
  return Math.max(heldHere(view, row), queued?.turn?.inUse ?? 0, view.state.live.members[row.lease]?.unitsInUse ?? 0)
}

function heldHere(view: QueueView, { requester, needs }: Waiting | LeaseRow): number {
  const { live } = view.state
  return rows(view)
    .filter((row) => takesUnits(row.phase) && isSameKind(row.needs, needs))
    .filter((row) => userOf(live, row.requester) === userOf(live, requester))
    .reduce((sum, row) => sum + row.grant.units.length, 0)
}
