/**
 * How much a requester risks with a provider that it pays through a channel. Identities are free, so a newcomer gets a
 * small allowance, which grows by less than the good work done: earning trust costs more than abusing it brings.
 */
import type { Bid, PeerId } from '../messages/messages.ts'

const DAY_MS = 86_400_000

/** The allowance of a provider without a history. */
export const NEWCOMER_MICRO = 1_000_000
/** The share of a good job's cost that is added to the allowance. */
const GROWTH = 0.5
/** How long a payment that no good job has cleared uses up the allowance. The user's own program may have been at fault. */
export const AT_RISK_MS: number = DAY_MS
/** How long a provider is paid nothing after a violation. A longer time would only hurt those who keep their identity. */
export const SUSPENDED_MS: number = 3 * DAY_MS
/** How long a requester that was cheated prefers proven providers, since the cheat may be back under a new identity. */
export const WARY_MS: number = 14 * DAY_MS

export const VIOLATIONS = ['double-lease', 'false-gpu', 'wrong-result'] as const
export type Violation = (typeof VIOLATIONS)[number]

/** One requester's history with one provider, in one currency. */
export interface TrustRecord {
  /** The cost of good jobs since the last violation. */
  goodMicro: number
  /** The part of all payments that no longer uses up the allowance. */
  clearedMicro: number
  /** The cost of jobs that a limit cut short. It counts as good once it is cleared. */
  cutShortMicro: number
  /** Since when some payment has not been cleared. */
  atRiskSince?: number | undefined
  /** The allowance that the user has set. */
  overrideMicro?: number | undefined
  violation?: { kind: Violation; at: number } | undefined
}

export const NO_HISTORY: TrustRecord = Object.freeze({ goodMicro: 0, clearedMicro: 0, cutShortMicro: 0 })

/** The most that may be paid for work that has not ended well yet. */
export function allowanceMicro({ goodMicro, overrideMicro, violation }: TrustRecord, wallMs: number): number {
  if (overrideMicro !== undefined) return overrideMicro
  if (violation !== undefined && wallMs < violation.at + SUSPENDED_MS) return 0
  return NEWCOMER_MICRO + Math.floor(goodMicro * GROWTH)
}

/** The most that the provider may have been paid in total. */
export function ceilingMicro(record: TrustRecord, wallMs: number): number {
  const allowance = allowanceMicro(record, wallMs)
  return allowance === 0 ? 0 : record.clearedMicro + allowance
}

export function isProven({ goodMicro, overrideMicro = 0 }: TrustRecord): boolean {
  return goodMicro > 0 || overrideMicro > 0
}

type Bidder = { peer: PeerId; bid: Pick<Bid, 'payment'> }

/** @param proven see `TrustLimits` */
export function isUnproven({ peer, bid }: Bidder, proven: readonly PeerId[] | undefined): boolean {
  return bid.payment?.chain !== undefined && proven?.includes(peer) === false
}

/** Moves unproven providers to the end, whatever their price. All others keep their order. */
export function unprovenLast<T extends Bidder>(ranked: T[], proven: readonly PeerId[] | undefined): T[] {
  if (proven === undefined) return ranked
  return ranked.toSorted((a, b) => Number(isUnproven(a, proven)) - Number(isUnproven(b, proven)))
}

export function afterGoodJob(record: TrustRecord, costMicro: number): TrustRecord {
  return { ...record, goodMicro: record.goodMicro + costMicro, clearedMicro: record.clearedMicro + costMicro }
}

/** If such a job cleared its cost at once, a service that replaces its replicas would never meet the ceiling. */
export function afterCutShortJob(record: TrustRecord, costMicro: number): TrustRecord {
  return { ...record, cutShortMicro: record.cutShortMicro + costMicro }
}

/** An allowance that the user has set goes too, unless it is 0. */
export function afterViolation(
  { clearedMicro, atRiskSince, overrideMicro }: TrustRecord,
  kind: Violation,
  at: number
): TrustRecord {
  return {
    ...NO_HISTORY,
    clearedMicro,
    atRiskSince,
    overrideMicro: overrideMicro === 0 ? 0 : undefined,
    violation: { kind, at }
  }
}

/**
 * Brings a record up to date. Call it before `ceilingMicro`.
 * @param paidMicro all that the provider has been paid. It is less than before after a restore from a backup
 */
export function withPayments(record: TrustRecord, paidMicro: number, wallMs: number): TrustRecord {
  const atRiskSince = Math.min(record.atRiskSince ?? wallMs, wallMs)
  if (paidMicro > record.clearedMicro && wallMs < atRiskSince + AT_RISK_MS) return { ...record, atRiskSince }
  const goodMicro = record.goodMicro + record.cutShortMicro
  return { ...record, goodMicro, clearedMicro: paidMicro, cutShortMicro: 0, atRiskSince: undefined }
}
