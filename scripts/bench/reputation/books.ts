/** The reputation ledgers of all peers in a simulated market, as their nodes would keep them. */
import { book, bookIntroduction, emptyLedger, type Ledger, allowanceOf } from '../../../protocol/reputation/ledger.ts'

const DAY_MS = 86_400_000
/**
 * An allowance (the GPU time that a peer may still use at a provider) decays in ten-day steps, so cached allowances are
 * recomputed at this interval.
 */
const REFRESH_MS = 10 * DAY_MS

export class PeerLedgers {
  readonly peers: number
  readonly #ledgers: Ledger[]
  /** Cached allowances, indexed by `provider * peers + peer`. Querying the ledgers every time would take hours. */
  readonly #allowances: Float64Array
  #freshUntil = 0

  constructor(peers: number) {
    this.peers = peers
    this.#ledgers = Array.from({ length: peers }, emptyLedger)
    this.#allowances = new Float64Array(peers * peers)
  }

  get ledgers(): readonly Ledger[] {
    return this.#ledgers
  }

  /** Every peer's allowance at `provider`, indexed by peer number. */
  allowancesAt(provider: number, wallMs: number): Float64Array {
    if (wallMs >= this.#freshUntil) this.#refresh(wallMs)
    return this.#allowances.subarray(provider * this.peers, (provider + 1) * this.peers)
  }

  /** Records a receipt that both sides have signed. */
  recordReceipt(provider: number, requester: number, ms: number, wallMs: number): void {
    this.#updateLedger(provider, requester, wallMs, (ledger, peer) => book(ledger, [{ peer, tookMs: ms, wallMs }]))
    this.#updateLedger(requester, provider, wallMs, (ledger, peer) => book(ledger, [{ peer, gaveMs: ms, wallMs }]))
  }

  /**
   * Records an introduction: `provider` served `requester` at the request of `by`, a peer that both have dealt with.
   */
  recordIntroduction(provider: number, requester: number, by: number, ms: number, wallMs: number): void {
    const introduction = { by: peerName(by), to: peerName(requester), at: peerName(provider), unitMs: ms }
    for (const [self, others] of [
      [provider, [by]],
      [requester, [by]],
      [by, [provider, requester]]
    ] as const) {
      this.#ledgers[self] = bookIntroduction(this.#ledgers[self] as Ledger, peerName(self), introduction, wallMs)
      for (const other of others) this.#cacheAllowance(self, other, wallMs)
    }
  }

  #updateLedger(self: number, other: number, wallMs: number, change: (ledger: Ledger, peer: string) => Ledger): void {
    this.#ledgers[self] = change(this.#ledgers[self] as Ledger, peerName(other))
    this.#cacheAllowance(self, other, wallMs)
  }

  #cacheAllowance(self: number, other: number, wallMs: number): void {
    this.#allowances[self * this.peers + other] = allowanceOf(this.#ledgers[self] as Ledger, peerName(other), wallMs)
  }

  #refresh(wallMs: number): void {
    this.#freshUntil = (Math.floor(wallMs / REFRESH_MS) + 1) * REFRESH_MS
    for (const [self, ledger] of this.#ledgers.entries())
      for (const peer of Object.keys(ledger.accounts)) this.#cacheAllowance(self, Number(peer.slice(1)), wallMs)
  }
}

/** A peer's name, in the simulator's format. */
function peerName(peer: number): string {
  return `n${peer}`
}
