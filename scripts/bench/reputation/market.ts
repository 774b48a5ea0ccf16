/**
 * A market in which GPUs are short, with the ledger of nodes and none of their messages. It takes seconds
 * for weeks, so it shows what the rules of reputation lead to. Providers follow them as nodes do: those with room first,
 * the largest first; then those whom a common partner introduces; then strangers, who also get 3 % of the time when
 * others wait.
 */
import { quantile } from '../bench.ts'
import { Kernel } from '../../../protocol/simulate/kernel.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import type { Ledger } from '../../../protocol/reputation/ledger.ts'
import { Books } from './books.ts'
import { type Kind, kindsIn, LARGE_WORLD, type ReputationWorld } from './worlds.ts'

export interface ReputationMarketOptions {
  seed: number
  /** The givers' own demand, as a part of what their GPUs can do. */
  load: number
  /** Leaves out everybody who gives nothing. */
  onlyGivers?: boolean
  /** Whether a common partner can introduce a requester to a provider. @default true */
  introductions?: boolean
  days?: number
  /** @default `LARGE_WORLD` */
  world?: ReputationWorld
  /** The wall clock at the end. */
  endAt?: number
}

export interface ReputationMarketResult {
  /** Minutes that runs of givers waited. */
  waitP50: number
  waitP95: number
  /** The part of the GPU time that the fakes took. */
  fakes: number
  /** The part of the newcomers that were served within a day. */
  newcomers: number
}

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** Strangers get this part of a provider's time while others wait, of which it saves up two hours. */
const STRANGERS_PART = 0.03
const MOST_SAVED_MS = 2 * HOUR_MS
const END_AT = 1_790_000_000_000

interface Run {
  askedAt: number
  ms: number
}

interface Peer {
  kind: Kind
  group: number
  runs: Run[]
  isOnline: boolean
  isBusy: boolean
  /** The time that it owes strangers, and since when. */
  strangersMs: number
  strangersAt: number
}

export function runReputationMarket(options: ReputationMarketOptions): ReputationMarketResult {
  return new Market(options).run()
}

/** The ledgers of all peers at the end, by their numbers. */
export function ledgersAfter(options: ReputationMarketOptions): readonly Ledger[] {
  const market = new Market(options)
  market.run()
  return market.ledgers
}

class Market {
  readonly #options: ReputationMarketOptions
  readonly #world: ReputationWorld
  readonly #kernel = new Kernel()
  readonly #random: Stream
  readonly #peers: Peer[]
  readonly #givers: number[]
  readonly #books: Books
  readonly #endMs: number
  readonly #waits: number[] = []
  readonly #taken: Record<Kind, number> = { giver: 0, rider: 0, fake: 0, newcomer: 0 }
  #asked = 0
  #served = 0

  constructor(options: ReputationMarketOptions) {
    this.#options = options
    this.#random = new Stream(options.seed, Purpose.workload)
    this.#world = options.world ?? LARGE_WORLD
    const { fakeNetworks } = this.#world
    this.#peers = kindsIn(this.#world, options.onlyGivers).map((kind, number) =>
      peerOf(kind, kind === 'fake' ? number % fakeNetworks : fakeNetworks + number)
    )
    this.#givers = this.#peers.flatMap(({ kind }, number) => (kind === 'giver' ? number : []))
    this.#books = new Books(this.#peers.length)
    this.#endMs = (options.days ?? 40) * DAY_MS
  }

  get ledgers(): readonly Ledger[] {
    return this.#books.ledgers
  }

  run(): ReputationMarketResult {
    const { onlineMs, offlineMs, batch, meanRunMs } = this.#world
    const everyMs = (meanRunMs * batch * (onlineMs + offlineMs)) / (onlineMs * this.#options.load)
    const ask = (peer: Peer): void => {
      for (let run = 0; run < batch; run++) this.#ask(peer)
      this.#after(everyMs, () => ask(peer))
      this.#fillIdle()
    }
    let newcomers = 0
    for (const [number, peer] of this.#peers.entries()) {
      if (peer.kind === 'giver') this.#after(offlineMs, () => this.#online(number))
      if (this.#alwaysAsks(peer)) this.#ask(peer)
      else if (peer.kind !== 'newcomer') this.#after(everyMs, () => ask(peer))
      else this.#kernel.after(this.#newcomerMs(newcomers++), () => this.#arrive(peer))
    }
    this.#kernel.runUntil(this.#endMs)
    const all = Object.values(this.#taken).reduce((sum, ms) => sum + ms, 0)
    return {
      waitP50: quantile(this.#waits, 0.5) / 60_000,
      waitP95: quantile(this.#waits, 0.95) / 60_000,
      fakes: this.#taken.fake / all,
      newcomers: this.#served / this.#asked
    }
  }

  /** They come one after the other in the second half, the last a day before the end. */
  #newcomerMs(number: number): number {
    return this.#endMs / 2 + (number * (this.#endMs / 2 - DAY_MS)) / 60
  }

  #alwaysAsks({ kind }: Peer): boolean {
    return kind === 'fake' || (kind === 'rider' && this.#world.ridersAlwaysAsk)
  }

  #after(meanMs: number, run: () => void): void {
    this.#kernel.after(meanMs * this.#random.exponential(), run)
  }

  #ask(peer: Peer): void {
    const { meanRunMs, mostRunMs } = this.#world
    peer.runs.push({ askedAt: this.#kernel.now, ms: Math.min(mostRunMs, meanRunMs * this.#random.exponential()) })
  }

  #arrive(peer: Peer): void {
    this.#asked++
    this.#ask(peer)
    this.#fillIdle()
  }

  #online(number: number): void {
    const provider = this.#peers[number] as Peer
    provider.isOnline = true
    provider.strangersAt = this.#kernel.now
    const { onlineMs, offlineMs } = this.#world
    if (offlineMs > 0)
      this.#after(onlineMs, () => {
        provider.isOnline = false
        this.#after(offlineMs, () => this.#online(number))
      })
    if (!provider.isBusy) this.#serve(number)
  }

  #fillIdle(): void {
    const idle = this.#givers.filter((number) => this.#peers[number]?.isOnline === true && !this.#peers[number].isBusy)
    for (const number of this.#random.shuffle(idle)) if (!this.#serve(number)) return
  }

  /** Lets a free provider choose. Returns whether anybody was waiting. */
  #serve(number: number): boolean {
    const provider = this.#peers[number] as Peer
    const waiting = this.#waiting(number)
    if (waiting.length === 0) return this.#peers.some(({ runs }) => runs.length > 0)
    const rooms = this.#books.roomsAt(number, this.#wallMs)
    const known = this.#withRoom(waiting, rooms)
    const isAlone = known !== undefined || this.#options.introductions === false
    const via = isAlone ? undefined : this.#introduced(number, waiting, rooms)
    const chosen = known ?? via?.requester
    const { now } = this.#kernel
    provider.strangersMs = Math.min(MOST_SAVED_MS, provider.strangersMs + (now - provider.strangersAt) * STRANGERS_PART)
    provider.strangersAt = now
    const strangers = chosen === undefined ? waiting : waiting.filter((peer) => (rooms[peer] as number) <= 0)
    if (chosen === undefined || (provider.strangersMs > 0 && strangers.length > 0)) {
      const stranger = this.#drawStranger(strangers)
      const ms = this.#begin(number, stranger)
      this.#books.served(number, stranger, ms, this.#wallMs)
      if (chosen !== undefined) provider.strangersMs -= ms
      return true
    }
    const ms = this.#begin(number, chosen)
    if (via === undefined) this.#books.served(number, chosen, ms, this.#wallMs)
    else this.#books.introduced(number, chosen, via.by, ms, this.#wallMs)
    return true
  }

  get #wallMs(): number {
    return (this.#options.endAt ?? END_AT) - Math.ceil(this.#endMs - this.#kernel.now)
  }

  /** Riders and newcomers give up after a day. */
  #waiting(provider: number): number[] {
    const since = this.#kernel.now - DAY_MS
    return this.#peers.flatMap((peer, number) => {
      const { runs } = peer
      const isPatient = peer.kind === 'giver' || this.#alwaysAsks(peer)
      while (!isPatient && runs[0] !== undefined && runs[0].askedAt < since) runs.shift()
      return runs.length > 0 && number !== provider ? number : []
    })
  }

  #firstMs(peer: number): number {
    return this.#peers[peer]?.runs[0]?.ms ?? Infinity
  }

  #withRoom(waiting: readonly number[], rooms: Float64Array): number | undefined {
    let best: number | undefined
    for (const peer of waiting) {
      const room = rooms[peer] as number
      if (room > 0 && room >= this.#firstMs(peer) && (best === undefined || room > (rooms[best] as number))) best = peer
    }
    return best
  }

  /** The one with most room by way of a partner: the less of the partner's room here, and of its own there. */
  #introduced(
    provider: number,
    waiting: readonly number[],
    rooms: Float64Array
  ): { by: number; requester: number } | undefined {
    let best: { by: number; requester: number } | undefined
    let most = 0
    for (const by of this.#givers) {
      const here = rooms[by] as number
      if (here <= most || by === provider || this.#peers[by]?.isOnline !== true) continue
      const there = this.#books.roomsAt(by, this.#wallMs)
      for (const requester of waiting) {
        const room = Math.min(here, there[requester] as number)
        if (room <= most || requester === by || room < this.#firstMs(requester)) continue
        best = { by, requester }
        most = room
      }
    }
    return best
  }

  /** An address group is drawn first, so that a hundred identities in ten groups count as ten. */
  #drawStranger(strangers: readonly number[]): number {
    const groups = Map.groupBy(strangers, (peer) => (this.#peers[peer] as Peer).group)
    const group = [...groups.values()][this.#random.below(groups.size)] as number[]
    return group[this.#random.below(group.length)] as number
  }

  #begin(number: number, requester: number): number {
    const provider = this.#peers[number] as Peer
    const peer = this.#peers[requester] as Peer
    const { ms, askedAt } = peer.runs.shift() as Run
    // The first half is the beginning of the network, in which nobody has given anything yet.
    if (this.#kernel.now > this.#endMs / 2) {
      this.#taken[peer.kind] += ms
      if (peer.kind === 'giver') this.#waits.push(this.#kernel.now - askedAt)
      if (peer.kind === 'newcomer') this.#served++
    }
    if (this.#alwaysAsks(peer)) this.#ask(peer)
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
