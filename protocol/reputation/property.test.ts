import test from 'ava'
import { createRng, type Rng } from '../rng.ts'
import { balanceOf, book, bookIntroduction, OVERDRAFT_FACTOR, emptyLedger, type Ledger, allowanceOf } from './ledger.ts'

const SEEDS = 1_000
const STEPS = 400
const HONEST = ['alice', 'bob', 'carol', 'dave']
const FAKES = ['x1', 'x2', 'x3']
const PEERS = [...HONEST, ...FAKES]
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

/** Peers that serve each other as far as there is room. The fakes belong together: they give for a while, and then only take. */
class Market {
  readonly rng: Rng
  readonly ledgers = new Map<string, Ledger>(PEERS.map((peer) => [peer, emptyLedger()]))
  nowMs = 1_790_000_000_000
  fakesGaveMs = 0
  fakesTookMs = 0

  constructor(seed: number) {
    this.rng = createRng(seed)
  }

  step(doFakesGive: boolean): void {
    const provider = this.draw(PEERS)
    const requester = this.draw(PEERS)
    const partner = this.draw(PEERS)
    if (provider === requester) return
    const ms = this.rng.below(this.rng.below(10) === 0 ? 300 * HOUR_MS : 5 * HOUR_MS)
    if (this.rng.below(20) === 0) this.nowMs += this.rng.below(60 * DAY_MS)
    if (FAKES.includes(provider)) {
      const isPraise = FAKES.includes(requester)
      return isPraise || doFakesGive ? this.serve(provider, requester, ms) : undefined
    }
    // Whoever finds a free machine is served without room, too. What fakes get in this way is not for their receipts.
    const isFree = HONEST.includes(requester) && this.rng.below(4) === 0
    if (isFree || this.room(provider, requester) >= ms) return this.serve(provider, requester, ms)
    if (partner === provider || partner === requester) return
    const atPartner = FAKES.includes(partner) || this.room(partner, requester) >= ms
    if (atPartner && this.room(provider, partner) >= ms) this.introduce(provider, requester, partner, ms)
  }

  serve(provider: string, requester: string, ms: number): void {
    this.count(provider, requester, ms)
    this.change(provider, (ledger) => book(ledger, [{ peer: requester, tookMs: ms, wallMs: this.nowMs }]))
    this.change(requester, (ledger) => book(ledger, [{ peer: provider, gaveMs: ms, wallMs: this.nowMs }]))
  }

  introduce(at: string, to: string, by: string, unitMs: number): void {
    this.count(at, to, unitMs)
    for (const peer of [at, to, by])
      this.change(peer, (ledger) => bookIntroduction(ledger, peer, { by, to, at, unitMs }, this.nowMs))
  }

  /** What passes between the honest peers and the fakes. */
  count(provider: string, requester: string, ms: number): void {
    if (FAKES.includes(provider) === FAKES.includes(requester)) return
    if (FAKES.includes(provider)) this.fakesGaveMs += ms
    else this.fakesTookMs += ms
  }

  room(provider: string, requester: string): number {
    return allowanceOf(this.ledgers.get(provider)!, requester, this.nowMs)
  }

  /** What `to` owes `from`, as `from` has it. */
  debt(from: string, to: string): number {
    const { gaveMs, tookMs, introducedMs } = balanceOf(this.ledgers.get(from)!, to, this.nowMs)
    return tookMs - gaveMs - introducedMs
  }

  change(peer: string, change: (ledger: Ledger) => Ledger): void {
    this.ledgers.set(peer, change(this.ledgers.get(peer)!))
  }

  draw(peers: string[]): string {
    return peers[this.rng.below(peers.length)]!
  }
}

test('fakes get at most twice what they gave, however they praise and introduce each other; debts sum to zero', (t) => {
  let most = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    const market = new Market(seed)
    const givingSteps = market.rng.below(STEPS)
    for (let step = 0; step < STEPS; step++) {
      market.step(step < givingSteps)
      if (market.fakesTookMs > (1 + OVERDRAFT_FACTOR) * market.fakesGaveMs)
        return t.fail(`seed ${seed}, step ${step}: ${market.fakesTookMs} for ${market.fakesGaveMs}`)
    }
    most = Math.max(most, market.fakesTookMs / Math.max(1, market.fakesGaveMs))
    for (const [at, one] of PEERS.entries())
      for (const other of PEERS.slice(at + 1)) {
        const sum = market.debt(one, other) + market.debt(other, one)
        if (Math.abs(sum) > 1) return t.fail(`seed ${seed}: the debts of ${one} and ${other} differ by ${sum}`)
      }
  }
  t.log(`fakes took up to ${most.toFixed(2)} times what they gave, in ${SEEDS} seeds`)
  t.true(most > 1, 'credit lets them take more than they gave, so the bound was tried')
})
