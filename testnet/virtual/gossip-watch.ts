/**
 * Measures message propagation over real GossipSub in virtual time, using the same metric names as the simulator's
 * model.
 */
import type { Recorder } from '../sim/metrics/recorder.ts'
import { GossipTap } from './gossip-tap.ts'
import type { VirtualNetwork, VirtualNode } from './network.ts'

/** Deliveries of a message are counted for this long after its publication. */
const SETTLE_MS = 15_000

/** Options of `GossipWatch`. */
export interface GossipWatchOptions {
  network: () => VirtualNetwork
  metrics: Recorder
  /** Virtual time in ms. */
  now: () => number
  sizeBytes: number
  floodPublish: boolean
}

interface Message {
  atMs: number
  measured: boolean
  expected: Set<VirtualNode>
  latencyByNode: Map<VirtualNode, number>
  copies: number
}

/** Publishes messages and records how they spread. */
export class GossipWatch {
  readonly tap: GossipTap
  #options: GossipWatchOptions
  #messages = new Map<string, Message>()

  constructor(options: GossipWatchOptions) {
    this.#options = options
    this.tap = new GossipTap({
      ...options,
      onCopy: (_, id) => {
        const message = this.#messages.get(id)
        if (message !== undefined) message.copies++
      },
      onFirst: (node, id) => {
        const message = this.#messages.get(id)
        if (message?.latencyByNode.has(node) === false) message.latencyByNode.set(node, options.now() - message.atMs)
      }
    })
  }

  /** Publishes one message. If it is `measured`, its deliveries are recorded after `SETTLE_MS`. */
  async publish(node: VirtualNode, measured: boolean): Promise<void> {
    const { network, now, metrics } = this.#options
    await this.tap.publish(node, (id) => {
      const expected = new Set(network().up.filter((each) => each !== node))
      this.#messages.set(id, { atMs: now(), measured, expected, latencyByNode: new Map(), copies: 0 })
      if (measured) metrics.count('gossip_published')
      setTimeout(() => this.#settle(id), SETTLE_MS)
    })
  }

  /** Records the messages that have not settled yet. */
  finish(): void {
    for (const id of [...this.#messages.keys()]) this.#settle(id)
  }

  #settle(id: string): void {
    const message = this.#messages.get(id)
    if (!this.#messages.delete(id) || message === undefined || !message.measured) return
    const { metrics, network } = this.#options
    const { expected, latencyByNode, copies } = message
    const stillOnline = [...expected].filter((node) => network().isOnline(node))
    const delivered = stillOnline.filter((node) => latencyByNode.has(node))
    const latencies = delivered.map((node) => latencyByNode.get(node) as number)
    metrics.count('gossip_expected', stillOnline.length)
    metrics.count('gossip_delivered', delivered.length)
    metrics.count('gossip_copies', copies)
    metrics.count('gossip_duplicates', Math.max(0, copies - latencyByNode.size))
    for (const ms of latencies) metrics.sample('gossip_latency', ms)
    if (latencies.length > 0) metrics.sample('gossip_latency_last', Math.max(...latencies))
    metrics.sample('gossip_reach', stillOnline.length === 0 ? 1 : delivered.length / stillOnline.length)
  }
}
