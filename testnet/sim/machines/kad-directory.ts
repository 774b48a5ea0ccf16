/**
 * Provider discovery over the Kademlia model, as in `closest.ts` and `adverts/` of `node/network/p2p`. Providers and
 * requesters walk the DHT to the holders of a key, so bucket size, timeouts and churn decide whom they find.
 */
import { HOLDERS_QUERIED_PER_KEY } from '../../../protocol/advert/search.ts'
import { ADVERT_TTL_MS } from '../../../protocol/limits.ts'
import type { KadPart } from '../kad/part.ts'
import type { World } from '../part.ts'
import type { Change } from '../scenario/modules.ts'
import { AdvertTable } from './advert-table.ts'
import type { Directory } from './directory.ts'
import { type LookupQuery, type LookupResult, sendAdvert, storeAdvert } from './holders.ts'
import { KadWalks, type Later } from './kad-walks.ts'
import { DhtCosts } from './dht-costs.ts'
import { ShardedAdverts } from './sharded-adverts.ts'
import { estimateNetworkSize } from './network-size.ts'

interface Advert {
  keys: readonly string[]
  issuedAtMs: number
  /** Keys whose holders were all full. Only the next advert tries them again. */
  full: Set<string>
}

export class KadDirectory implements Directory {
  #world: World
  #costs: DhtCosts
  #sharded: ShardedAdverts
  #kad: KadPart
  #walks: KadWalks
  #adverts = new Map<number, Advert>()
  #tablesByHolder = new Map<number, Map<string, AdvertTable>>()

  constructor(world: World, kad: KadPart, later: Later) {
    this.#world = world
    this.#kad = kad
    this.#costs = new DhtCosts(world)
    this.#walks = new KadWalks(world, kad, later, this.#costs)
    this.#sharded = new ShardedAdverts(world, this.#costs, {
      table: (holder, key) => this.#table(holder, key),
      known: (node, position) => this.#walks.closestKnown(node, position),
      walkToPut: (node, position, then) => {
        if (world.kernel.now === 0) then(this.#walks.trulyClosest(position), true)
        else this.#walks.forShard(node, position, then)
      },
      walkToGet: (node, position, withinMs, then, onSlow) => {
        const beganAt = world.kernel.now
        this.#walks.forLookup(node, position, (closest) => then(closest, world.kernel.now - beganAt), withinMs, onSlow)
      }
    })
  }

  put(node: number, keys: readonly string[], issuedAtMs: number): void {
    if (this.#costs.isLarge) return this.#sharded.put(node, keys, issuedAtMs)
    const previous = this.#adverts.get(node)
    const advert = previous?.issuedAtMs === issuedAtMs ? previous : { keys, issuedAtMs, full: new Set<string>() }
    this.#adverts.set(node, advert)
    const store = (key: string, closest: number[]): void => {
      if (this.#adverts.get(node) !== advert || this.#world.online[node] === 0) return
      const holders = closest.map((holder) => ({ node: holder, table: this.#table(holder, key) }))
      if (storeAdvert(this.#world, this.#costs, node, holders, issuedAtMs + ADVERT_TTL_MS).isFull) advert.full.add(key)
    }
    // The network has formed before the run begins.
    if (this.#world.kernel.now === 0) for (const key of keys) store(key, this.#walks.trulyClosest(key))
    else
      this.#walks.forPublication(
        node,
        keys.filter((key) => !advert.full.has(key)),
        store
      )
  }

  /** A leaving node is already offline in the Kademlia model, so its tombstones go to the holders that it knows. */
  withdraw(node: number): void {
    if (this.#costs.isLarge) return this.#sharded.withdraw(node)
    for (const key of this.#adverts.get(node)?.keys ?? [])
      for (const holder of this.#walks.closestKnown(node, key).slice(0, HOLDERS_QUERIED_PER_KEY))
        if (sendAdvert(this.#world, node, holder)) this.#table(holder, key).drop(node)
    this.#adverts.delete(node)
  }

  find(node: number, query: LookupQuery, onResult: (result: LookupResult) => void): void {
    this.#sharded.find(node, query, (result) => {
      if (result.failed.length > 0) this.#walks.forget(node)
      onResult(result)
    })
  }

  networkNodes(node: number): number {
    const { peers, peerOf } = this.#kad.members
    const ids = Uint32Array.from(peerOf, (peer) => peers.ids[peer] as number)
    return estimateNetworkSize(ids, node, (other) => peers.serves(peerOf[other] as number))
  }

  onChange(node: number, change: Change): void {
    this.#walks.forget(node)
    if (change === 'up') this.#sharded.onStart(node)
    if (change === 'leave' || change === 'crash') this.#tablesByHolder.delete(node)
  }

  #table(holder: number, key: string): AdvertTable {
    const tables = this.#tablesByHolder.get(holder) ?? new Map<string, AdvertTable>()
    const table = tables.get(key) ?? new AdvertTable()
    this.#tablesByHolder.set(holder, tables.set(key, table))
    return table
  }
}
