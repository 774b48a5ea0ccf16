/**
 * Compares the lease intervals (UnitTime messages) that providers signed for their units (protocol README, 6.1).
 * Requesters do not know each other, so they all send a provider's intervals to the same few witnesses. Two intervals
 * that contradict each other form a double-lease proof.
 */
import { ANY_TIME, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId, Signed, UnitTime } from '../../../protocol/messages/messages.ts'
import { contradictionOf, makeProof, PROOF_COUNTS_MS } from '../../../protocol/reputation/proof.ts'
import type { Proof, Proofs } from './proofs.ts'

/** A witness keeps the latest `MAX_INTERVALS` intervals of the latest `MAX_PROVIDERS` providers, at most 10 MB. */
const MAX_PROVIDERS = 1_024
const MAX_INTERVALS = 16

export interface WitnessOptions {
  network: string
  verify: Verify
  now: () => number
  proofs: Proofs
}

/** A signed interval, with its raw envelope and the peer that submitted it. */
export interface ReportedUnitTime extends Signed<UnitTime> {
  bytes: Uint8Array
  by: PeerId
}

/** A new proof. */
export interface NewProof {
  proof: Proof
  /** The peers that submitted other intervals of this provider, and should be notified. */
  partners: PeerId[]
}

export class Witness {
  readonly #options: WitnessOptions
  readonly #intervalsByProvider = new Map<PeerId, ReportedUnitTime[]>()

  constructor(options: WitnessOptions) {
    this.#options = options
  }

  /** Records an envelope if it contains a UnitTime. Returns a new proof if it contradicts an earlier one. */
  observe(bytes: Uint8Array, by: PeerId): NewProof | undefined {
    const { network, verify, now, proofs } = this.#options
    const opened = openEnvelope(bytes, { network, wallMs: ANY_TIME, verify })
    if (!opened.ok || opened.message.body.type !== 'unitTime') return undefined
    const { from, body } = opened.message
    if (body.untilAt < now() - PROOF_COUNTS_MS) return undefined
    const interval: ReportedUnitTime = { ...opened.message, body, bytes, by }
    const earlierIntervals = this.#intervalsByProvider.get(from) ?? []
    const partners = [...new Set(earlierIntervals.map((each) => each.by))].filter((peer) => peer !== by)
    const conflicting = contradictionOf(interval, earlierIntervals)?.bytes
    this.#remember(interval, earlierIntervals)
    const proof = conflicting && proofs.add(makeProof(conflicting, bytes))
    return proof && { proof, partners }
  }

  /** This provider's latest interval among those submitted here. */
  latestOf(provider: PeerId): ReportedUnitTime | undefined {
    return this.#intervalsByProvider
      .get(provider)
      ?.toSorted((a, b) => a.body.untilAt - b.body.untilAt)
      .at(-1)
  }

  /** Stores an interval, and evicts the least recently reported providers beyond the limit. */
  #remember(interval: ReportedUnitTime, earlierIntervals: readonly ReportedUnitTime[]): void {
    this.#intervalsByProvider.delete(interval.from)
    const others = earlierIntervals.filter(({ body }) => body.commit !== interval.body.commit)
    this.#intervalsByProvider.set(interval.from, [...others, interval].slice(-MAX_INTERVALS))
    for (const oldest of this.#intervalsByProvider.keys()) {
      if (this.#intervalsByProvider.size <= MAX_PROVIDERS) break
      this.#intervalsByProvider.delete(oldest)
    }
  }
}
