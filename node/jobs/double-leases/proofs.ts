/**
 * The double-lease proofs that this node has verified. Each shows that a provider leased one unit to two jobs at once.
 * They are stored in a small file until they expire.
 */
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type DoubleLease, readProof } from '../../../protocol/reputation/proof.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { readState } from '../../core/state/state-files.ts'

export interface ProofsOptions {
  file: string
  network: string
  verify: Verify
  /** Wall clock, ms. */
  now: () => number
}

/** A double lease, with the bytes that prove it. */
export interface Proof extends DoubleLease {
  bytes: Uint8Array
}

/** The maximum number of stored proofs. Only one is kept per provider. */
const MAX_PROOFS = 1_000

export class Proofs {
  readonly #options: ProofsOptions
  readonly #proofs = new Map<PeerId, Proof>()

  constructor(options: ProofsOptions) {
    this.#options = options
    for (const text of readState<string[]>(options.file, 'broken-promises.json') ?? [])
      this.#verifyAndAdd(Buffer.from(text, 'base64'))
  }

  /** The unexpired proof against a provider, if any. */
  of(peer: PeerId): Proof | undefined {
    const proof = this.#proofs.get(peer)
    return proof !== undefined && proof.untilAt > this.#options.now() ? proof : undefined
  }

  get all(): Proof[] {
    return [...this.#proofs.keys()].flatMap((peer) => this.of(peer) ?? [])
  }

  /** Accepts a proof from any source. Returns it if it is valid and new. */
  add(bytes: Uint8Array): Proof | undefined {
    const proof = this.#verifyAndAdd(bytes)
    if (proof === undefined) return undefined
    const texts = this.all.map((each) => Buffer.from(each.bytes).toString('base64'))
    try {
      replaceFileSync(this.#options.file, `${JSON.stringify(texts)}\n`)
    } catch {
      // The proof still applies until the next restart, and other nodes have it too.
    }
    return proof
  }

  #verifyAndAdd(bytes: Uint8Array): Proof | undefined {
    const parsed = readProof(bytes, this.#options)
    if (!parsed.ok || parsed.promise.untilAt <= this.#options.now()) return undefined
    const { peer, untilAt } = parsed.promise
    const existing = this.of(peer)
    if ((existing !== undefined && existing.untilAt >= untilAt) || this.#proofs.size >= MAX_PROOFS) return undefined
    const proof = { ...parsed.promise, bytes: new Uint8Array(bytes) }
    this.#proofs.set(peer, proof)
    return proof
  }
}

/** A proof in the form given to users and network maintainers. */
export function toProofView({ bytes, ...doubleLease }: Proof): DoubleLease & { proof: string } {
  return { ...doubleLease, proof: Buffer.from(bytes).toString('base64') }
}
