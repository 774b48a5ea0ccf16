/** Applies node churn to state machines, adverts, subscriptions, programs and metrics. */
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
import { reportAsGone, reportAsSlow } from './liveness.ts'

/** The components that `Presence` updates. */
export interface PresenceOptions {
  host: Host
  peers: Peers
  offers: Offers
  pubsub: PubSub
  adverts: Announcer
  jobMetrics: () => JobMetrics
}

/** Updates all state of a node when it starts, stops, hangs or resumes. */
export class Presence {
  #options: PresenceOptions
  #world: World
  /** The time at which each node went offline or began to hang, or -1 if it is online. */
  #awaySince: Float64Array

  constructor(options: PresenceOptions) {
    this.#options = options
    this.#world = options.host.world
    this.#awaySince = new Float64Array(this.#world.nodes).fill(-1)
  }

  /** The simulated time at which a node went offline or began to hang, or -1 if it is online. */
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
        return this.#startNode(node)
      case 'resume':
        peers.existingMachine(node)?.resume()
        return host.programs.onResume(peers.idOf(node))
      case 'hang':
        return this.#hang(node)
      case 'leave':
        return this.#leave(node)
      case 'crash':
        this.#options.pubsub.unsubscribe(node)
        this.#options.adverts.end(node, false)
        return this.#stopNode(node)
    }
  }

  #hang(node: number): void {
    const { peers, host, adverts } = this.#options
    // An idle node keeps its connections too, and needs a state machine for what arrives over them.
    const machine = peers.machine(node)
    if (!machine.isAlive) machine.start(adverts.beganAt(node))
    reportAsSlow(host, machine)
    machine.hang()
    host.programs.onDown(peers.idOf(node), true)
  }

  #startNode(node: number): void {
    const { peers, adverts } = this.#options
    if (peers.existingMachine(node)?.isAlive === true) this.#stopNode(node)
    peers.renew(node)
    this.#subscribe(node)
    adverts.begin(node)
    peers.existingMachine(node)?.start(this.#world.kernel.now)
  }

  /** Stops a node from offering its GPUs, even after a restart. It stays online, and its leases continue. */
  withdraw(node: number): void {
    this.#stopOffering(node)
    this.#options.offers.withdraw(node)
    const machine = this.#options.peers.existingMachine(node)
    if (machine !== undefined) machine.settings = { ...machine.settings, offering: false }
  }

  #stopOffering(node: number): void {
    const { pubsub, adverts, peers } = this.#options
    pubsub.unsubscribe(node)
    adverts.end(node, true)
    const machine = peers.existingMachine(node)
    if (machine === undefined) return
    const settings = { ...machine.settings, offering: false }
    machine.input({ type: 'command', command: { type: 'setProvider', settings } })
  }

  /** A graceful shutdown: the node stops offering, ends its leases, and exits shortly afterwards. */
  #leave(node: number): void {
    const { peers, host } = this.#options
    this.#stopOffering(node)
    const machine = peers.existingMachine(node)
    if (machine === undefined) return
    machine.input({ type: 'command', command: { type: 'endLeases', cause: EndCause.withdrawn } })
    host.later(machine, LEAVE_MS, () => this.#stopNode(node))
  }

  #stopNode(node: number): void {
    const { peers, host, jobMetrics } = this.#options
    const machine = peers.existingMachine(node)
    if (machine?.isAlive === true) reportAsGone(host, machine)
    machine?.crash()
    host.programs.onDown(peers.idOf(node), false)
    jobMetrics().onDown(node)
  }

  #subscribe(node: number): void {
    const topics = this.#options.offers.kindOf(node)?.topics
    if (topics !== undefined) this.#options.pubsub.subscribe(node, topics)
  }
}
