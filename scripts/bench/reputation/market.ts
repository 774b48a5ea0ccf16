/**
 * Simulates a market with scarce GPUs, using the production reputation ledger but no protocol messages. It simulates
 * weeks in seconds, to show the long-term effect of the reputation rules.
 *
 * Providers prioritize as real nodes do: first peers with an allowance (GPU time earned by contributing), largest
 * first; then peers introduced by a partner (a third peer that both have dealt with); then strangers (peers with no
 * allowance), who also get 3% of the time while others wait.
 *
 * The kinds of peer are `giver` (a contributor), `rider` (a free rider), `fake` (a Sybil identity) and `newcomer`.
 */
import { quantile } from '../bench.ts'
import { Kernel } from '../../../protocol/simulate/kernel.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import type { Ledger } from '../../../protocol/reputation/ledger.ts'
import { PeerLedgers } from './books.ts'
import { type Kind, kindsIn, LARGE_WORLD, type ReputationWorld } from './worlds.ts'

export interface ReputationMarketOptions {
  seed: number
  /** The contributors' own demand, as a fraction of their GPU capacity. */
  load: number
  /** Simulates only the contributors. */
  onlyGivers?: boolean
  /** Whether a common partner can introduce a requester to a provider. @default true */
  introductions?: boolean
  days?: number
  /** @default `LARGE_WORLD` */
  world?: ReputationWorld
  /** The wall-clock time at which the simulation ends. */
  endAt?: number
}

export interface ReputationMarketResult {
  /** The contributors' median queueing delay, in minutes. */
  waitP50: number
  waitP95: number
  /** The fraction of GPU time used by Sybil identities. */
  fakes: number
  /** The fraction of newcomers that were served within a day. */
  newcomers: number
}

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/**
 * The fraction of a provider's time that is reserved for strangers while others wait. Up to two hours of it can
 * accumulate.
 */
const STRANGER_SHARE = 0.03
const MAX_STRANGER_BUDGET_MS = 2 * HOUR_MS
const END_AT = 1_790_000_000_000

interface Run {
  askedAt: number
  ms: number
}

interface Peer {
  kind: Kind
  /** Its IP address group. Sybil identities share a few groups. */
  group: number
  runs: Run[]
  isOnline: boolean
  isBusy: boolean
  /** The time budget that this provider has accumulated for strangers, as of `strangersAt`. */
  strangersMs: number
  strangersAt: number
}

export function runReputationMarket(options: ReputationMarketOptions): ReputationMarketResult {
  return new Market(options).run()
}

/** The final ledgers of all peers, indexed by peer number. */
export function ledgersAfter(options: ReputationMarketOptions): readonly Ledger[] {
  const market = new Market(options)
  market.run()
  return market.ledgers
}

class Market {
  readonly #options: ReputationMarketOptions
  readonly #world: ReputationWorld
  /** The discrete-event scheduler. */
  readonly #kernel = new Kernel()
  readonly #random: Stream
  readonly #peers: Peer[]
  readonly #contributors: number[]
  readonly #peerLedgers: PeerLedgers
  readonly #endMs: number
  readonly #waits: number[] = []
  readonly #usedMsByKind: Record<Kind, number> = { giver: 0, rider: 0, fake: 0, newcomer: 0 }
  #newcomersArrived = 0
  #newcomersServed = 0

  constructor(options: ReputationMarketOptions) {
    this.#options = options
    this.#random = new Stream(options.seed, Purpose.workload)
    this.#world = options.world ?? LARGE_WORLD
    const { fakeNetworks } = this.#world
    this.#peers = kindsIn(this.#world, options.onlyGivers).map((kind, number) =>
      peerOf(kind, kind === 'fake' ? number % fakeNetworks : fakeNetworks + number)
    )
    this.#contributors = this.#peers.flatMap(({ kind }, number) => (kind === 'giver' ? number : []))
    this.#peerLedgers = new PeerLedgers(this.#peers.length)
    this.#endMs = (options.days ?? 40) * DAY_MS
  }

  get ledgers(): readonly Ledger[] {
    return this.#peerLedgers.ledgers
  }

  run(): ReputationMarketResult {
    const { onlineMs, offlineMs, batch, meanRunMs } = this.#world
    const meanBatchGapMs = (meanRunMs * batch * (onlineMs + offlineMs)) / (onlineMs * this.#options.load)
    const requestBatch = (peer: Peer): void => {
      for (let run = 0; run < batch; run++) this.#requestRun(peer)
      this.#afterRandomDelay(meanBatchGapMs, () => requestBatch(peer))
      this.#serveFromIdleProviders()
    }
    let newcomers = 0
    for (const [number, peer] of this.#peers.entries()) {
      if (peer.kind === 'giver') this.#afterRandomDelay(offlineMs, () => this.#goOnline(number))
      if (this.#alwaysHasDemand(peer)) this.#requestRun(peer)
      else if (peer.kind !== 'newcomer') this.#afterRandomDelay(meanBatchGapMs, () => requestBatch(peer))
      else this.#kernel.after(this.#newcomerArrivalMs(newcomers++), () => this.#arrive(peer))
    }
    this.#kernel.runUntil(this.#endMs)
    const totalUsedMs = Object.values(this.#usedMsByKind).reduce((sum, ms) => sum + ms, 0)
    return {
      waitP50: quantile(this.#waits, 0.5) / 60_000,
      waitP95: quantile(this.#waits, 0.95) / 60_000,
      fakes: this.#usedMsByKind.fake / totalUsedMs,
      newcomers: this.#newcomersServed / this.#newcomersArrived
    }
  }

  /**
   * A newcomer's arrival time. Newcomers arrive one by one during the second half, the last one a day before the end.
   */
  #newcomerArrivalMs(number: number): number {
    return this.#endMs / 2 + (number * (this.#endMs / 2 - DAY_MS)) / 60
  }

  #alwaysHasDemand({ kind }: Peer): boolean {
    return kind === 'fake' || (kind === 'rider' && this.#world.ridersAlwaysAsk)
  }

  #afterRandomDelay(meanMs: number, run: () => void): void {
    this.#kernel.after(meanMs * this.#random.exponential(), run)
  }

  #requestRun(peer: Peer): void {
    const { meanRunMs, mostRunMs } = this.#world
    peer.runs.push({ askedAt: this.#kernel.now, ms: Math.min(mostRunMs, meanRunMs * this.#random.exponential()) })
  }

  #arrive(peer: Peer): void {
    this.#newcomersArrived++
    this.#requestRun(peer)
    this.#serveFromIdleProviders()
  }

  #goOnline(number: number): void {
    const provider = this.#peers[number] as Peer
    provider.isOnline = true
    provider.strangersAt = this.#kernel.now
    const { onlineMs, offlineMs } = this.#world
    if (offlineMs > 0)
      this.#afterRandomDelay(onlineMs, () => {
        provider.isOnline = false
        this.#afterRandomDelay(offlineMs, () => this.#goOnline(number))
      })
    if (!provider.isBusy) this.#serve(number)
  }

  #serveFromIdleProviders(): void {
    const idle = this.#contributors.filter(
      (number) => this.#peers[number]?.isOnline === true && !this.#peers[number].isBusy
    )
    for (const number of this.#random.shuffle(idle)) if (!this.#serve(number)) return
  }

  /** Starts the next run on a free provider. Returns whether any peer was waiting. */
  #serve(number: number): boolean {
    const provider = this.#peers[number] as Peer
    const waiting = this.#waiting(number)
    if (waiting.length === 0) return this.#peers.some(({ runs }) => runs.length > 0)
    const allowances = this.#peerLedgers.allowancesAt(number, this.#wallMs)
    const directChoice = this.#bestByAllowance(waiting, allowances)
    const skipsIntroductions = directChoice !== undefined || this.#options.introductions === false
    const introduction = skipsIntroductions ? undefined : this.#bestByIntroduction(number, waiting, allowances)
    const chosen = directChoice ?? introduction?.requester
    const { now } = this.#kernel
    provider.strangersMs = Math.min(
      MAX_STRANGER_BUDGET_MS,
      provider.strangersMs + (now - provider.strangersAt) * STRANGER_SHARE
    )
    provider.strangersAt = now
    const strangers = chosen === undefined ? waiting : waiting.filter((peer) => (allowances[peer] as number) <= 0)
    if (chosen === undefined || (provider.strangersMs > 0 && strangers.length > 0)) {
      const stranger = this.#drawStranger(strangers)
      const ms = this.#startRun(number, stranger)
      this.#peerLedgers.recordReceipt(number, stranger, ms, this.#wallMs)
      if (chosen !== undefined) provider.strangersMs -= ms
      return true
    }
    const ms = this.#startRun(number, chosen)
    if (introduction === undefined) this.#peerLedgers.recordReceipt(number, chosen, ms, this.#wallMs)
    else this.#peerLedgers.recordIntroduction(number, chosen, introduction.by, ms, this.#wallMs)
    return true
  }

  get #wallMs(): number {
    return (this.#options.endAt ?? END_AT) - Math.ceil(this.#endMs - this.#kernel.now)
  }

  /** The peers that have a queued run. Free riders and newcomers drop their runs after a day. */
  #waiting(provider: number): number[] {
    const since = this.#kernel.now - DAY_MS
    return this.#peers.flatMap((peer, number) => {
      const { runs } = peer
      const isPatient = peer.kind === 'giver' || this.#alwaysHasDemand(peer)
      while (!isPatient && runs[0] !== undefined && runs[0].askedAt < since) runs.shift()
      return runs.length > 0 && number !== provider ? number : []
    })
  }

  #nextRunMs(peer: number): number {
    return this.#peers[peer]?.runs[0]?.ms ?? Infinity
  }

  #bestByAllowance(waiting: readonly number[], allowances: Float64Array): number | undefined {
    let best: number | undefined
    for (const peer of waiting) {
      const allowance = allowances[peer] as number
      if (
        allowance > 0 &&
        allowance >= this.#nextRunMs(peer) &&
        (best === undefined || allowance > (allowances[best] as number))
      )
        best = peer
    }
    return best
  }

  /**
   * Finds the waiting peer with the largest allowance through an introduction. That allowance is the minimum of the
   * partner's allowance at this provider and the peer's allowance at the partner.
   */
  #bestByIntroduction(
    provider: number,
    waiting: readonly number[],
    allowances: Float64Array
  ): { by: number; requester: number } | undefined {
    let best: { by: number; requester: number } | undefined
    let bestAllowance = 0
    for (const by of this.#contributors) {
      const partnerAllowance = allowances[by] as number
      if (partnerAllowance <= bestAllowance || by === provider || this.#peers[by]?.isOnline !== true) continue
      const allowancesAtPartner = this.#peerLedgers.allowancesAt(by, this.#wallMs)
      for (const requester of waiting) {
        const allowance = Math.min(partnerAllowance, allowancesAtPartner[requester] as number)
        if (allowance <= bestAllowance || requester === by || allowance < this.#nextRunMs(requester)) continue
        best = { by, requester }
        bestAllowance = allowance
      }
    }
    return best
  }

  /**
   * Picks a random stranger. An address group is drawn first, so that a hundred identities in ten groups count as ten.
   */
  #drawStranger(strangers: readonly number[]): number {
    const groups = Map.groupBy(strangers, (peer) => (this.#peers[peer] as Peer).group)
    const group = [...groups.values()][this.#random.below(groups.size)] as number[]
    return group[this.#random.below(group.length)] as number
  }

  #startRun(number: number, requester: number): number {
    const provider = this.#peers[number] as Peer
    const peer = this.#peers[requester] as Peer
    const { ms, askedAt } = peer.runs.shift() as Run
    // The first half is a warm-up and is not measured, because the network starts with no contributions.
    if (this.#kernel.now > this.#endMs / 2) {
      this.#usedMsByKind[peer.kind] += ms
      if (peer.kind === 'giver') this.#waits.push(this.#kernel.now - askedAt)
      if (peer.kind === 'newcomer') this.#newcomersServed++
    }
    if (this.#alwaysHasDemand(peer)) this.#requestRun(peer)
    provider.isBusy = true
    this.#kernel.after(ms, () => {
      provider.isBusy = false
      if (provider.isOnline) this.#serve(number)
    })
    return Math.round(ms)
  }
}

function peerOf(kind: Kind, group: number): Peer {
  return { kind, group, runs: [], isOnline: false, isBusy: false, strangersMs: 0, strangersAt: 0 }
}
