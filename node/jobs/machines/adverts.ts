/**
 * Looks up all adverts in the network: the announcements in which providers list their resources. Callers within a few
 * seconds share one lookup.
 */
import { NO_REQUIREMENTS, type PeerId, type ResourceAdvert } from '../../../protocol/messages/messages.ts'
import type { P2p } from '../../network/p2p/p2p.ts'

const LOOKUP_MS = 5_000
const MAX_ADVERTS = 1024

type LookupResult = ReadonlyMap<PeerId, ResourceAdvert> | undefined

export class Adverts {
  readonly #p2p: Pick<P2p, 'lookup'>
  readonly #closing: AbortSignal
  #latest: { atMono: number; found: Promise<LookupResult> } | undefined

  constructor(p2p: Pick<P2p, 'lookup'>, closing: AbortSignal) {
    this.#p2p = p2p
    this.#closing = closing
  }

  /** Undefined if the lookup has failed. */
  async find(): Promise<LookupResult> {
    if (this.#latest === undefined || performance.now() - this.#latest.atMono > LOOKUP_MS)
      this.#latest = { atMono: performance.now(), found: this.#lookUp().catch(() => undefined) }
    return await this.#latest.found
  }

  async #lookUp(): Promise<LookupResult> {
    const signal = AbortSignal.any([this.#closing, AbortSignal.timeout(LOOKUP_MS)])
    const { candidates } = await this.#p2p.lookup(NO_REQUIREMENTS, MAX_ADVERTS, signal)
    if (signal.aborted && candidates.length === 0) return undefined
    return new Map(candidates.map(({ peer, advert }) => [peer, advert.body]))
  }
}
