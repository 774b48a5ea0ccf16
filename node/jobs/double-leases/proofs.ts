/** Proofs of broken promises that this node has seen and checked. They are kept in a small file until they count no more. */
import { readFileSync } from 'node:fs'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type DoubleLease, readProof } from '../../../protocol/reputation/proof.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'

export interface ProofsOptions {
  file: string
  network: string
  verify: Verify
  /** Wall clock, ms. */
  now: () => number
}

/** A proof, and what it shows. */
export interface Proof extends DoubleLease {
  bytes: Uint8Array
}

/** One for each provider is enough. */
const MAX_PROOFS = 1_000

export class Proofs {
  readonly #options: ProofsOptions
  readonly #proofs = new Map<PeerId, Proof>()

  constructor(options: ProofsOptions) {
    this.#options = options
    for (const text of stored(options.file)) this.#read(Buffer.from(text, 'base64'))
  }

  /** The proof against a provider, if there is one that still counts. */
  of(peer: PeerId): Proof | undefined {
    const proof = this.#proofs.get(peer)
    return proof !== undefined && proof.untilAt > this.#options.now() ? proof : undefined
  }

  get all(): Proof[] {
    return [...this.#proofs.keys()].flatMap((peer) => this.of(peer) ?? [])
  }

  /** Takes a proof from anybody. Returns it if it is right and tells something new. */
  add(bytes: Uint8Array): Proof | undefined {
    const proof = this.#read(bytes)
    if (proof === undefined) return undefined
    const texts = this.all.map((each) => Buffer.from(each.bytes).toString('base64'))
    try {
      replaceFileSync(this.#options.file, `${JSON.stringify(texts)}\n`)
    } catch {
      // It still counts until the next restart, and others have it too.
    }
    return proof
  }

  #read(bytes: Uint8Array): Proof | undefined {
    const read = readProof(bytes, this.#options)
    if (!read.ok || read.promise.untilAt <= this.#options.now()) return undefined
    const { peer, untilAt } = read.promise
    const known = this.of(peer)
    if ((known !== undefined && known.untilAt >= untilAt) || this.#proofs.size >= MAX_PROOFS) return undefined
    const proof = { ...read.promise, bytes: new Uint8Array(bytes) }
    this.#proofs.set(peer, proof)
    return proof
  }
}

/** A proof as people and the maintainers of a network get it. */
export function shownProof({ bytes, ...promise }: Proof): DoubleLease & { proof: string } {
  return { ...promise, proof: Buffer.from(bytes).toString('base64') }
}

/** A file that is missing or damaged has no proofs. Others bring them again. */
function stored(file: string): string[] {
  try {
    const texts: unknown = JSON.parse(readFileSync(file, 'utf8'))
    return Array.isArray(texts) ? texts.filter((text) => typeof text === 'string') : []
  } catch {
    return []
  }
}
