/** Tracks the DHT nodes closest to each capability key, and the provider adverts that they store under it. */
import type { World } from '../part.ts'
import { AdvertTable } from './advert-table.ts'

/** The number of closest nodes initially kept for each key. If more are needed, the list is widened to all nodes. */
const INITIAL_NEAR_COUNT = 256

export interface Key {
  /** Its position in the id space. */
  target: number
  /** The closest nodes, nearest first. */
  near: Int32Array
  /** Incremented whenever a node near the key goes online or offline. */
  version: number
  tables: Map<number, AdvertTable>
  /** The cached result of a DHT walk at one version of the key: the nodes found, each with its advert table. */
  walked: { version: number; holders: Array<{ node: number; table: AdvertTable }> }
}

/** All capability keys of a run. */
export class KeySpace {
  #relay: World['relay']
  #ids: Uint32Array
  #keys = new Map<string, Key>()
  /** For each node, the keys whose `near` list contains it. */
  #keysByNearNode: Array<Key[] | undefined>

  constructor({ relay }: World, ids: Uint32Array) {
    this.#relay = relay
    this.#ids = ids
    this.#keysByNearNode = Array.from({ length: ids.length })
  }

  /** Returns the key with this name, creating it on first use. */
  of(name: string): Key {
    const existing = this.#keys.get(name)
    if (existing !== undefined) return existing
    const target = textHash(name)
    const near = this.#nodesByDistance(target, INITIAL_NEAR_COUNT)
    const key: Key = { target, near, version: 0, tables: new Map(), walked: { version: -1, holders: [] } }
    this.#keys.set(name, key)
    this.#indexNearNodes(key)
    return key
  }

  /** The closest nodes that serve the DHT and that `accepts` allows, nearest first. */
  closest(key: Key, count: number, accepts: (node: number) => boolean): number[] {
    const picked: number[] = []
    for (let at = 0; picked.length < count; at++) {
      if (at === key.near.length && !this.#widen(key)) break
      const node = key.near[at] as number
      if (this.#relay[node] === 0 && accepts(node)) picked.push(node)
    }
    return picked
  }

  /** The adverts that the node `holder` stores under a key. */
  table({ tables }: Key, holder: number): AdvertTable {
    const existing = tables.get(holder)
    if (existing !== undefined) return existing
    const table = new AdvertTable()
    tables.set(holder, table)
    return table
  }

  /** Called when a node goes online or offline. A node that goes offline loses the adverts that it stored. */
  onChange(node: number, isOffline: boolean): void {
    for (const key of this.#keysByNearNode[node] ?? []) {
      key.version++
      if (isOffline) key.tables.get(node)?.clear()
    }
  }

  /**
   * Extends the key's `near` list to all nodes.
   * @returns false if it already has all nodes
   */
  #widen(key: Key): boolean {
    if (key.near.length === this.#ids.length) return false
    key.near = this.#nodesByDistance(key.target, this.#ids.length)
    this.#indexNearNodes(key)
    return true
  }

  #indexNearNodes(key: Key): void {
    for (const node of key.near) {
      const keys = this.#keysByNearNode[node]
      if (keys === undefined) this.#keysByNearNode[node] = [key]
      else if (!keys.includes(key)) keys.push(key)
    }
  }

  #nodesByDistance(target: number, count: number): Int32Array {
    const ids = this.#ids
    const order = Int32Array.from({ length: ids.length }, (_, node) => node)
    order.sort((a, b) => (((ids[a] as number) ^ target) >>> 0) - (((ids[b] as number) ^ target) >>> 0))
    return order.slice(0, count)
  }
}

/** A key's position in the id space. */
export function textHash(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  return (hash ^ (hash >>> 13)) >>> 0
}
