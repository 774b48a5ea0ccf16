/**
 * Compares what providers signed for their units (protocol README, 6.1). Requesters do not know each other, so each of them
 * shows the times of a provider to the same few nodes. Whoever sees two that contradict each other has a proof.
 */
import { ANY_TIME, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId, Signed, UnitTime } from '../../../protocol/messages/messages.ts'
import { contradictionOf, makeProof, PROOF_COUNTS_MS } from '../../../protocol/reputation/proof.ts'
import type { Proof, Proofs } from './proofs.ts'

/** What is remembered for others: so many times of so many providers, the latest. That is 10 MB at most. */
const MAX_PROVIDERS = 1_024
const MAX_TIMES = 16

export interface WitnessOptions {
  network: string
  verify: Verify
  now: () => number
  proofs: Proofs
}

/** A time with the envelope that came, and who showed it. */
export interface ShownTime extends Signed<UnitTime> {
  bytes: Uint8Array
  by: PeerId
}

/** A new proof. */
export interface Found {
  proof: Proof
  /** Those who have shown other times of this provider, and should hear of it. */
  partners: PeerId[]
}

export class Witness {
  readonly #options: WitnessOptions
  readonly #times = new Map<PeerId, ShownTime[]>()

  constructor(options: WitnessOptions) {
    this.#options = options
  }

  /** Takes the envelope of a UnitTime, if it is one. Returns the proof that it completes. */
  see(bytes: Uint8Array, by: PeerId): Found | undefined {
    const { network, verify, now, proofs } = this.#options
    const opened = openEnvelope(bytes, { network, wallMs: ANY_TIME, verify })
    if (!opened.ok || opened.message.body.type !== 'unitTime') return undefined
    const { from, body } = opened.message
    if (body.untilAt < now() - PROOF_COUNTS_MS) return undefined
    const time: ShownTime = { ...opened.message, body, bytes, by }
    const known = this.#times.get(from) ?? []
    const partners = [...new Set(known.map((each) => each.by))].filter((peer) => peer !== by)
    const other = contradictionOf(time, known)?.bytes
    this.#remember(time, known)
    const proof = other && proofs.add(makeProof(other, bytes))
    return proof && { proof, partners }
  }

  /** The last time of this provider that anybody has shown here. */
  latestOf(provider: PeerId): ShownTime | undefined {
    return this.#times
      .get(provider)
      ?.toSorted((a, b) => a.body.untilAt - b.body.untilAt)
      .at(-1)
  }

  /** Those whose times came last are kept. */
  #remember(time: ShownTime, known: readonly ShownTime[]): void {
    this.#times.delete(time.from)
    const others = known.filter(({ body }) => body.commit !== time.body.commit)
    this.#times.set(time.from, [...others, time].slice(-MAX_TIMES))
    for (const oldest of this.#times.keys()) {
      if (this.#times.size <= MAX_PROVIDERS) break
      this.#times.delete(oldest)
    }
  }
}
