/** The ledgers of all peers of a simulated market, as their nodes would keep them. */
import { book, bookIntroduction, emptyLedger, type Ledger, allowanceOf } from '../../../protocol/reputation/ledger.ts'

const DAY_MS = 86_400_000
/** Rooms lose weight in steps of ten days, so they are computed anew this often. */
const REFRESH_MS = 10 * DAY_MS

export class Books {
  readonly peers: number
  readonly #ledgers: Ledger[]
  /** What each peer may still take at each provider: `provider * peers + peer`. Asking the ledgers each time would take hours. */
  readonly #rooms: Float64Array
  #freshUntil = 0

  constructor(peers: number) {
    this.peers = peers
    this.#ledgers = Array.from({ length: peers }, emptyLedger)
    this.#rooms = new Float64Array(peers * peers)
  }

  get ledgers(): readonly Ledger[] {
    return this.#ledgers
  }

  /** What every peer may still take at `provider`, by their numbers. */
  roomsAt(provider: number, wallMs: number): Float64Array {
    if (wallMs >= this.#freshUntil) this.#refresh(wallMs)
    return this.#rooms.subarray(provider * this.peers, (provider + 1) * this.peers)
  }

  /** A receipt that both sides have signed. */
  served(provider: number, requester: number, ms: number, wallMs: number): void {
    this.#change(provider, requester, wallMs, (ledger, peer) => book(ledger, [{ peer, tookMs: ms, wallMs }]))
    this.#change(requester, provider, wallMs, (ledger, peer) => book(ledger, [{ peer, gaveMs: ms, wallMs }]))
  }

  /** `provider` serves `requester` because `by` asked it to. */
  introduced(provider: number, requester: number, by: number, ms: number, wallMs: number): void {
    const introduction = { by: name(by), to: name(requester), at: name(provider), unitMs: ms }
    for (const [self, others] of [
      [provider, [by]],
      [requester, [by]],
      [by, [provider, requester]]
    ] as const) {
      this.#ledgers[self] = bookIntroduction(this.#ledgers[self] as Ledger, name(self), introduction, wallMs)
      for (const other of others) this.#note(self, other, wallMs)
    }
  }

  #change(self: number, other: number, wallMs: number, change: (ledger: Ledger, peer: string) => Ledger): void {
    this.#ledgers[self] = change(this.#ledgers[self] as Ledger, name(other))
    this.#note(self, other, wallMs)
  }

  #note(self: number, other: number, wallMs: number): void {
    this.#rooms[self * this.peers + other] = allowanceOf(this.#ledgers[self] as Ledger, name(other), wallMs)
  }

  #refresh(wallMs: number): void {
    this.#freshUntil = (Math.floor(wallMs / REFRESH_MS) + 1) * REFRESH_MS
    for (const [self, ledger] of this.#ledgers.entries())
      for (const peer of Object.keys(ledger.accounts)) this.#note(self, Number(peer.slice(1)), wallMs)
  }
}

/** As the simulator names its nodes. */
function name(peer: number): string {
  return `n${peer}`
}
