/**
 * The part of a busy provider's time that strangers get although peers wait that it owes something. Without it nobody new
 * could ever begin (README, section 5.1).
 */
import { DEFAULT_TERM_MS } from '../limits.ts'
import type { LeaseKey } from '../effects.ts'
import type { Requirements } from '../messages/messages.ts'
import { takesUnits } from './lease-phases.ts'
import type { Turn } from './turn.ts'

/** Strangers' part of the time, unless the maintainers of the network have set another one. */
const USUAL_PART = 0.03
/** The most time for each unit that can be saved up for them. */
const MOST_SAVED_MS = 7_200_000
/** The longest run that is begun in this time. */
const LONGEST_RUN_MS = 3_600_000

/** All times are of one unit: two units for an hour are two hours. */
export interface Share {
  /** What was saved up at `mono`, without the runs below. Negative: strangers have had more than their part. */
  readonly savedMs: number
  readonly mono: number
  /** The runs that were begun in this time, and how long each is expected to take. */
  readonly runs: Readonly<Record<LeaseKey, number>>
}

export const NO_SHARE: Share = Object.freeze({ savedMs: 0, mono: 0, runs: Object.freeze({}) })

/** Adds what was saved up since, and takes off the runs that have ended. The same object if none has. */
export function settled(turn: Turn, share: Share): Share {
  const ended = Object.keys(share.runs).filter((lease) => !takesUnits(turn.row(lease)?.phase ?? 'forgotten'))
  if (ended.length === 0) return share
  const used = ended.map((lease) => {
    const row = turn.row(lease)
    return row === undefined ? 0 : (row.sinceMono - row.heldMono) * row.grant.units.length
  })
  const runs = Object.fromEntries(Object.entries(share.runs).filter(([lease]) => !ended.includes(lease)))
  return { savedMs: savedNow(turn, share) - sum(used), mono: turn.at.monoMs, runs }
}

/** The time that strangers have left now, if the runs that go on take as long as is expected. */
export function leftMs(turn: Turn, share: Share): number {
  const taken = Object.entries(share.runs).map(([lease, expected]) => {
    const row = turn.row(lease)
    return row === undefined ? 0 : Math.max(expected, (turn.at.monoMs - row.heldMono) * row.grant.units.length)
  })
  return savedNow(turn, share) - sum(taken)
}

function savedNow({ at, state }: Turn, { savedMs, mono }: Share): number {
  const { units: { length: units } = [], strangersPart = USUAL_PART } = state.live.settings ?? {}
  return Math.min(MOST_SAVED_MS * units, savedMs + strangersPart * (at.monoMs - mono) * units)
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

/** Notes a run that begins in this time. */
export function withRun(share: Share, lease: LeaseKey, needs: Requirements): Share {
  const ms = statedMs(needs) ?? LONGEST_RUN_MS
  return { ...share, runs: { ...share.runs, [lease]: ms * (needs.gpus?.count ?? 1) } }
}

/** Whether a run is short enough, as far as its requester says how long it may take. */
export function isShort(needs: Requirements): boolean {
  return (statedMs(needs) ?? 0) <= LONGEST_RUN_MS
}

function statedMs({ durationMs, termMs }: Requirements): number | undefined {
  if (termMs !== DEFAULT_TERM_MS) return termMs
  return durationMs > 0 ? durationMs : undefined
}
