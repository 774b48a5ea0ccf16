/**
 * A token bucket that gives strangers a small share of a busy provider's time. Strangers are requesters without an
 * allowance, the queue priority that a peer earns by providing compute. They get their share even while peers with an
 * allowance are queued, or newcomers would starve (README, section 5.1).
 */
import { DEFAULT_TERM_MS } from '../limits.ts'
import type { LeaseKey } from '../effects.ts'
import type { Requirements } from '../messages/messages.ts'
import { takesUnits } from './lease-phases.ts'
import type { Share } from './queue-state.ts'
import type { Transition } from './transition.ts'

/** The strangers' fraction of the time, unless the network's maintainers set another. */
const DEFAULT_SHARE = 0.03
/** The bucket's capacity per unit. */
const BUCKET_CAPACITY_MS = 7_200_000
/** The longest run that may start on the strangers' share. */
export const LONGEST_RUN_MS = 3_600_000

export const NO_SHARE: Share = Object.freeze({ savedMs: 0, mono: 0, runs: Object.freeze({}) })

/** Refills the bucket and charges the runs that have ended. Returns the same object if none has. */
export function settleShare(transition: Transition, share: Share): Share {
  const ended = Object.keys(share.runs).filter((lease) => !takesUnits(transition.row(lease)?.phase ?? 'forgotten'))
  if (ended.length === 0) return share
  const endedUsage = ended.map((lease) => {
    const row = transition.row(lease)
    return row === undefined ? 0 : (row.sinceMono - row.heldMono) * row.grant.units.length
  })
  const runs = Object.fromEntries(Object.entries(share.runs).filter(([lease]) => !ended.includes(lease)))
  return { savedMs: refilledBalanceMs(transition, share) - sum(endedUsage), mono: transition.at.monoMs, runs }
}

/** The current balance, after deducting the expected usage of active runs. */
export function shareBalanceMs(transition: Transition, share: Share): number {
  const activeUsage = Object.entries(share.runs).map(([lease, expected]) => {
    const row = transition.row(lease)
    return row === undefined ? 0 : Math.max(expected, (transition.at.monoMs - row.heldMono) * row.grant.units.length)
  })
  return refilledBalanceMs(transition, share) - sum(activeUsage)
}

function refilledBalanceMs({ at, state }: Transition, { savedMs, mono }: Share): number {
  const { units: { length: units } = [], strangersPart = DEFAULT_SHARE } = state.live.settings ?? {}
  return Math.min(BUCKET_CAPACITY_MS * units, savedMs + strangersPart * (at.monoMs - mono) * units)
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

/** Adds a run that starts on the strangers' share. */
export function withRun(share: Share, lease: LeaseKey, needs: Requirements): Share {
  const ms = declaredDurationMs(needs) ?? LONGEST_RUN_MS
  return { ...share, runs: { ...share.runs, [lease]: ms * (needs.gpus?.count ?? 1) } }
}

/** Whether the run's declared duration, if any, is short enough for the strangers' share. */
export function isShortRun(needs: Requirements): boolean {
  return (declaredDurationMs(needs) ?? 0) <= LONGEST_RUN_MS
}

function declaredDurationMs({ durationMs, termMs }: Requirements): number | undefined {
  if (termMs !== DEFAULT_TERM_MS) return termMs
  return durationMs > 0 ? durationMs : undefined
}
