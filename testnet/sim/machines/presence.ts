/** Applies the coming and going of nodes to their machines, adverts, subscriptions, programs and metrics. */
import { EndCause } from '../../../protocol/messages/messages.ts'
import type { World } from '../part.ts'
import type { Change } from '../scenario/modules.ts'
import type { Announcer } from './announcer.ts'
import type { JobMetrics } from './job-metrics.ts'
import type { Host } from './node.ts'
import type { Offers } from './offers.ts'
import type { Peers } from './peers.ts'
import type { PubSub } from './pubsub.ts'
import { LEAVE_MS } from './times.ts'

/** What it updates. */
export interface PresenceOptions {
  host: Host
  peers: Peers
  offers: Offers
  pubsub: PubSub
  adverts: Announcer
  jobMetrics: () => JobMetrics
}

/** Updates everything about a node when it comes or goes. */
export class Presence {
  #options: PresenceOptions
  #world: World
  /** Since when each node is offline or hangs; -1 if it is online. */
  #awaySince: Float64Array

  constructor(options: PresenceOptions) {
    this.#options = options
    this.#world = options.host.world
    this.#awaySince = new Float64Array(this.#world.nodes).fill(-1)
  }

  /** Since when a node is offline or hangs, in ms of the run; -1 if it is online. */
  awaySince(node: number): number {
    return this.#awaySince[node] as number
  }

  /** Sets a node up when the run begins. */
  begin(node: number): void {
    if (this.#world.online[node] === 0) {
      this.#awaySince[node] = 0
      return
    }
    this.#subscribe(node)
    this.#options.adverts.beginEarlier(node)
  }

  change(node: number, change: Change): void {
    const { peers, host } = this.#options
    this.#awaySince[node] = change === 'up' || change === 'resume' ? -1 : this.#world.kernel.now
    switch (change) {
      case 'up':
        return this.#come(node)
      case 'resume':
        peers.known(node)?.resume()
        return host.programs.onResume(peers.idOf(node))
      case 'hang':
        peers.known(node)?.hang()
        return host.programs.onDown(peers.idOf(node), true)
      case 'leave':
        return this.#leave(node)
      case 'crash':
        this.#options.pubsub.unsubscribe(node)
        this.#options.adverts.end(node, false)
        return this.#gone(node)
    }
  }

  #come(node: number): void {
    const { peers, adverts } = this.#options
    if (peers.known(node)?.isAlive === true) this.#gone(node)
    peers.renew(node)
    this.#subscribe(node)
    adverts.begin(node)
    peers.known(node)?.start(this.#world.kernel.now)
  }

  /** Makes a node offer nothing from now on, also after a restart. It stays online, and its leases go on. */
  withdraw(node: number): void {
    this.#stopOffering(node)
    this.#options.offers.withdraw(node)
    const machine = this.#options.peers.known(node)
    if (machine !== undefined) machine.settings = { ...machine.settings, offering: false }
  }

  #stopOffering(node: number): void {
    const { pubsub, adverts, peers } = this.#options
    pubsub.unsubscribe(node)
    adverts.end(node, true)
    const machine = peers.known(node)
    if (machine === undefined) return
    const settings = { ...machine.settings, offering: false }
    machine.input({ type: 'command', command: { type: 'setProvider', settings } })
  }

  /** Leaves as a node that is stopped: it withdraws its offer and ends its leases, and stops a little later. */
  #leave(node: number): void {
    const { peers, host } = this.#options
    this.#stopOffering(node)
    const machine = peers.known(node)
    if (machine === undefined) return
    machine.input({ type: 'command', command: { type: 'endLeases', cause: EndCause.withdrawn } })
    host.later(machine, LEAVE_MS, () => this.#gone(node))
  }

  #gone(node: number): void {
    const { peers, host, jobMetrics } = this.#options
    peers.known(node)?.crash()
    host.programs.onDown(peers.idOf(node), false)
    jobMetrics().onDown(node)
  }

  #subscribe(node: number): void {
    const topics = this.#options.offers.kindOf(node)?.topics
    if (topics !== undefined) this.#options.pubsub.subscribe(node, topics)
  }
}
