/**
 * How much a requester risks with a provider that it pays through a channel. The allowance is the most that it pays for
 * work that has not succeeded yet; a successful job clears its payment. Identities are free, so a newcomer gets a small
 * allowance. It grows by less than the value of the successful work, so earning trust costs more than abusing it gains.
 */
import type { Bid, PeerId } from '../messages/messages.ts'

const DAY_MS = 86_400_000

/** The allowance of a provider without a history. */
export const NEWCOMER_MICRO = 1_000_000
/** The fraction of a successful job's cost that is added to the allowance. */
const ALLOWANCE_GROWTH = 0.5
/**
 * How long a payment counts against the allowance if no successful job clears it. It expires because the user's own
 * program may have been at fault.
 */
export const AT_RISK_MS: number = DAY_MS
/**
 * How long a provider is paid nothing after a violation. A longer time would only hurt providers that keep their
 * identity.
 */
export const SUSPENDED_MS: number = 3 * DAY_MS
/** How long a cheated requester prefers proven providers, since the cheater may return under a new identity. */
export const PREFER_PROVEN_MS: number = 14 * DAY_MS

export const VIOLATIONS = ['double-lease', 'false-gpu', 'wrong-result'] as const
export type Violation = (typeof VIOLATIONS)[number]

/** One requester's history with one provider, in one currency. */
export interface TrustRecord {
  /** The cost of successful jobs since the last violation. */
  goodMicro: number
  /** The part of all payments that no longer counts against the allowance. */
  clearedMicro: number
  /** The cost of jobs that a limit ended early. It is added to `goodMicro` once it is cleared. */
  cutShortMicro: number
  /** Since when there have been uncleared payments. */
  atRiskSince?: number | undefined
  /** The allowance that the user has set. */
  overrideMicro?: number | undefined
  violation?: { kind: Violation; at: number } | undefined
}

export const NO_HISTORY: TrustRecord = Object.freeze({ goodMicro: 0, clearedMicro: 0, cutShortMicro: 0 })

/** The most that may be paid for work that has not succeeded yet. */
export function allowanceMicro({ goodMicro, overrideMicro, violation }: TrustRecord, wallMs: number): number {
  if (overrideMicro !== undefined) return overrideMicro
  if (violation !== undefined && wallMs < violation.at + SUSPENDED_MS) return 0
  return NEWCOMER_MICRO + Math.floor(goodMicro * ALLOWANCE_GROWTH)
}

/** The cap on total payments to the provider. */
export function ceilingMicro(record: TrustRecord, wallMs: number): number {
  const allowance = allowanceMicro(record, wallMs)
  return allowance === 0 ? 0 : record.clearedMicro + allowance
}

export function isProven({ goodMicro, overrideMicro = 0 }: TrustRecord): boolean {
  return goodMicro > 0 || overrideMicro > 0
}

type Bidder = { peer: PeerId; bid: Pick<Bid, 'payment'> }

/** @param proven the providers with a good history. Only set for a while after this node was cheated */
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

/** Does not clear the cost yet. Otherwise a service that keeps replacing its replicas would never reach the ceiling. */
export function afterCutShortJob(record: TrustRecord, costMicro: number): TrustRecord {
  return { ...record, cutShortMicro: record.cutShortMicro + costMicro }
}

/** Resets the earned trust, but keeps cleared payments. Also removes an allowance set by the user, unless it is 0. */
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
 * @param paidMicro the total paid to the provider. It can decrease after a restore from a backup
 */
export function withPayments(record: TrustRecord, paidMicro: number, wallMs: number): TrustRecord {
  const atRiskSince = Math.min(record.atRiskSince ?? wallMs, wallMs)
  if (paidMicro > record.clearedMicro && wallMs < atRiskSince + AT_RISK_MS) return { ...record, atRiskSince }
  const goodMicro = record.goodMicro + record.cutShortMicro
  return { ...record, goodMicro, clearedMicro: paidMicro, cutShortMicro: 0, atRiskSince: undefined }
}
