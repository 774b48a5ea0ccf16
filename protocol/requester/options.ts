/** Options of a requester: the terms of its leases, how it ranks bids, and how often a job may restart. */
import { DEFAULT_TERMS, MAX_PHASE_TIMEOUT_MS, MAX_RESTARTS } from '../limits.ts'
import type { JobSpec } from '../job-spec.ts'
import type { PeerOptions } from '../state-machine.ts'
import { createCompletionRanker, type Ranker } from '../market/ranker.ts'
import type { PeerId, Terms } from '../messages/messages.ts'

export interface RequesterOptions extends PeerOptions {
  /** Ranks bids. Default: by completion time, then price, then a hash. */
  ranker?: Ranker
  /** @default `MAX_RESTARTS` */
  maxRestarts?: number
  /** @default `DEFAULT_TERMS` */
  terms?: Partial<Terms>
  /**
   * For untrusted networks. A provider earns reputation only for usage within a time interval that it has signed
   * (UnitTime), since such intervals would expose a unit leased twice (`reputation/proof.ts`). Speed measurements by
   * third parties are ignored.
   * @default false
   */
  onlyProved?: boolean
  /** For a deputy, the node on the same machine. It answers even while that machine is offline. */
  host?: PeerId | undefined
}

/** The options with their defaults. */
export type RequesterContext = Required<Omit<RequesterOptions, 'vouchers' | 'dayMs' | 'host'>> &
  Pick<RequesterOptions, 'vouchers' | 'host'>

export function createContext(options: RequesterOptions): RequesterContext {
  const ranker = options.ranker ?? createCompletionRanker(options.hash)
  return {
    maxRestarts: MAX_RESTARTS,
    onlyProved: false,
    ...options,
    ranker,
    terms: { ...DEFAULT_TERMS, ...options.terms }
  }
}

/** The terms of one attempt. `preparationMs` is the start wait and transfer time of the slowest member. */
export function termsFor(
  { needs, times = {} }: JobSpec,
  preparationMs: number,
  overrides: RequesterContext['terms']
): Terms {
  const terms = { ...DEFAULT_TERMS, termMs: needs.termMs, ...overrides }
  const { startMs = terms.phaseTimeoutMs, prepareMs = 0 } = times
  return {
    ...terms,
    orphanMs: times.orphanMs ?? terms.orphanMs,
    retentionMs: times.retentionMs ?? terms.retentionMs,
    ...(times.graceMs === undefined ? {} : { graceMs: times.graceMs }),
    ...(times.holdMs === undefined ? {} : { holdMs: times.holdMs }),
    phaseTimeoutMs: Math.min(startMs + Math.max(prepareMs, preparationMs), MAX_PHASE_TIMEOUT_MS)
  }
}
