/**
 * Publishes provider adverts to the directory, which is the DHT index of providers. An idle provider has no state
 * machine until it is contacted, so its advert schedule is derived from its start time: immediately, every 5 s for 30
 * s, then every 5 min, as in `protocol/provider/bidding/advert.ts`.
 */
import { ADVERT_TTL_MS, ANNOUNCE_EVERY_MS, ANNOUNCE_FOR_MS } from '../../../protocol/limits.ts'
import type { ResourceAdvert } from '../../../protocol/messages/messages.ts'
import type { World } from '../part.ts'
import { Purpose } from '../math/random.ts'
import type { Directory } from './directory.ts'
import type { Adverts } from './node.ts'
import { REPAIR_MS } from './times.ts'

/** Keeps the adverts of all providers in the directory. */
export class Announcer implements Adverts {
  /** When each node started. Nodes that are online when the run begins started some time before. */
  #beganAt: Float64Array
  #world: World
  #kind: number
  #directory: Directory
  #keysOf: (node: number) => readonly string[]
  #hasStateMachine: (node: number) => boolean
  #issuedAt: Float64Array
  /** Each node's incarnation. It is incremented on every start and stop, so that stale events are ignored. */
  #incarnation: Int32Array

  /**
   * @param kind the kernel event kind for its timers
   * @param keysOf keys under which a node's advert is stored; empty if it offers nothing
   * @param hasStateMachine whether a node has a running state machine, and so announces itself
   */
  constructor(
    world: World,
    kind: number,
    directory: Directory,
    keysOf: (node: number) => readonly string[],
    hasStateMachine: (node: number) => boolean
  ) {
    this.#world = world
    this.#kind = kind
    this.#directory = directory
    this.#keysOf = keysOf
    this.#hasStateMachine = hasStateMachine
    this.#beganAt = new Float64Array(world.nodes)
    this.#issuedAt = new Float64Array(world.nodes).fill(-Infinity)
    this.#incarnation = new Int32Array(world.nodes)
  }

  /** Starts a node that is online when the run begins. It started earlier, at a random point between two adverts. */
  beginEarlier(node: number): void {
    const phase = this.#world.stream(Purpose.topology, -302)
    const startedAgoMs = ANNOUNCE_FOR_MS + phase.below(ADVERT_TTL_MS / 2)
    this.#begin(node, -startedAgoMs, -(startedAgoMs - ANNOUNCE_FOR_MS))
  }

  /** Starts a node now. */
  begin(node: number): void {
    const { now } = this.#world.kernel
    this.#begin(node, now, now)
  }

  /** Stops a node. @param withdraws whether it withdraws its advert */
  end(node: number, withdraws: boolean): void {
    this.#incarnation[node] = (this.#incarnation[node] as number) + 1
    if (withdraws && this.#keysOf(node).length > 0) this.#directory.withdraw(node)
  }

  beganAt(node: number): number {
    return this.#beganAt[node] as number
  }

  advertise(node: number, advert: ResourceAdvert): void {
    if (advert.ttlMs === 0) return this.#directory.withdraw(node)
    this.#put(node, this.#world.kernel.now)
  }

  /** When a node's next advert is due, or undefined if it offers nothing. */
  next(node: number): number | undefined {
    if (this.#keysOf(node).length === 0) return undefined
    const { now } = this.#world.kernel
    const began = this.#beganAt[node] as number
    const upMs = now - began
    if (upMs < ANNOUNCE_FOR_MS) return began + ANNOUNCE_EVERY_MS * (Math.floor(upMs / ANNOUNCE_EVERY_MS) + 1)
    const intervalMs = ADVERT_TTL_MS / 2
    return began + ANNOUNCE_FOR_MS + intervalMs * (Math.floor((upMs - ANNOUNCE_FOR_MS) / intervalMs) + 1)
  }

  /**
   * Handles a node's timer: replicates its advert to DHT nodes that have joined since it was stored. If the node has no
   * state machine, also renews the advert when it is due.
   */
  handle(node: number, incarnation: number): void {
    if (incarnation !== this.#incarnation[node]) return
    const { now } = this.#world.kernel
    const upMs = now - (this.#beganAt[node] as number)
    const isDue = upMs <= ANNOUNCE_FOR_MS || (upMs - ANNOUNCE_FOR_MS) % (ADVERT_TTL_MS / 2) < REPAIR_MS
    this.#put(node, isDue && !this.#hasStateMachine(node) ? now : (this.#issuedAt[node] as number))
    this.#scheduleNext(node, upMs < ANNOUNCE_FOR_MS ? ANNOUNCE_EVERY_MS : REPAIR_MS)
  }

  #begin(node: number, beganAt: number, issuedAt: number): void {
    this.#beganAt[node] = beganAt
    const incarnation = (this.#incarnation[node] as number) + 1
    this.#incarnation[node] = incarnation
    if (this.#keysOf(node).length === 0) return
    this.#put(node, issuedAt)
    const upMs = this.#world.kernel.now - beganAt
    this.#scheduleNext(
      node,
      upMs < ANNOUNCE_FOR_MS ? ANNOUNCE_EVERY_MS : REPAIR_MS - ((upMs - ANNOUNCE_FOR_MS) % REPAIR_MS)
    )
  }

  #put(node: number, issuedAt: number): void {
    if (this.#world.online[node] === 0) return
    this.#issuedAt[node] = issuedAt
    this.#directory.put(node, this.#keysOf(node), issuedAt)
  }

  #scheduleNext(node: number, afterMs: number): void {
    this.#world.kernel.after(afterMs, this.#kind, node, this.#incarnation[node] as number)
  }
}
