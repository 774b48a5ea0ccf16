/**
 * Runs a gossipsub-interop script on the GossipSub model. The network matches that project's `network_graph.py`: eight
 * regions, no loss, and 1,024 Mbit/s links for one node in five and 50 Mbit/s for the rest. The metrics match its
 * analysis script.
 */
import { GossipModel } from '../gossip/model.ts'
import { GOSSIPSUB, type GossipOptions } from '../scenario/gossip-options.ts'
import { Kernel } from '../kernel.ts'
import { assignRegions, regionLatency } from '../net/latency.ts'
import { AccessLinks } from '../net/links.ts'
import { Purpose, Stream } from '../math/random.ts'
import type { InteropAction, InteropScript } from './script.ts'

const SUPERNODE_BYTES_PER_MS = 1_024 * 125
const FULLNODE_BYTES_PER_MS = 50 * 125
const SUPERNODE_FRACTION = 0.2
/** The event kind for the script's actions. */
const ACTION = 1
/** First kind of the model's events. */
const MODEL_KIND = 2
/** How long the run continues after the script ends, so that all messages can arrive. */
const SETTLE_MS = 10_000

/** The result of one message, like a line of gossipsub-interop's `analysis.txt`. */
export interface InteropMessage {
  message: string
  topic: string
  publisher: number
  /** The median time from publication to arrival, including the publisher itself. */
  p50Ms: number
  /** Time from the publication to the last arrival. */
  lastMs: number
  /** The mean number of duplicates received per node. */
  duplicatesPerNode: number
  /** The fraction of the topic's subscribers that received the message, excluding the publisher. */
  reached: number
}

/** The result of a script. */
export interface InteropResult {
  nodes: number
  seed: number
  messages: InteropMessage[]
  /** Number of simulated events. */
  events: number
  gossipBytes: number
  controlBytes: number
}

/** Options of a run. */
export interface InteropOptions {
  seed?: number
  /** Overrides the script's parameters. Flood publishing is off by default, as for go-libp2p in gossipsub-interop. */
  gossip?: Partial<GossipOptions>
}

/** Runs a script to its end. The same script and seed give the same result. */
export function runInterop(script: InteropScript, { seed = 1, gossip = {} }: InteropOptions = {}): InteropResult {
  const run = new InteropRun(script, seed, gossip)
  return run.runToEnd()
}

class InteropRun {
  #script: InteropScript
  #seed: number
  #kernel = new Kernel()
  #model: GossipModel
  #gossipBytes = 0
  #controlBytes = 0
  /** The messages that are still propagating, with their arrival times, keyed by their slot in the model. */
  #propagating = new Map<number, { row: InteropMessage; times: number[] }>()
  #results: InteropMessage[] = []

  constructor(script: InteropScript, seed: number, gossip: Partial<GossipOptions>) {
    this.#script = script
    this.#seed = seed
    const { nodes, validationMs, firstHeartbeatMs } = script
    const kernel = this.#kernel
    const latency = regionLatency(assignRegions(nodes, seed), seed, 0)
    const links = new AccessLinks(drawBandwidths(nodes, seed))
    this.#model = new GossipModel({
      nodes,
      seed,
      firstKind: MODEL_KIND,
      network: {
        kernel,
        latency,
        online: new Uint8Array(nodes).fill(1),
        isCut: () => false,
        canDial: () => true,
        deliver: (from, to, bytes, traffic) => {
          if (traffic === 'gossip') this.#gossipBytes += bytes
          else this.#controlBytes += bytes
          return Math.ceil(links.send(from, to, bytes, kernel.now, latency.delayMs(from, to)))
        }
      },
      gossip: {
        ...GOSSIPSUB,
        floodPublish: false,
        ...script.gossip,
        dials: 0,
        maxLinks: maxConnections(script),
        ...gossip
      },
      listener: {
        onDelivery: (_node, slot) => this.#onDelivery(slot),
        onSettled: (slot) => this.#onSettled(slot)
      }
    })
    for (const [topic, ms] of Object.entries(validationMs)) this.#model.validationMs[this.#model.topic(topic)] = ms
    const { heartbeatMs } = this.#model.options
    firstHeartbeatMs.forEach((ms, node) => {
      if (ms !== undefined) this.#model.phase[node] = ms % heartbeatMs
    })
    script.actions.forEach(({ atMs, node }, i) => kernel.at(atMs, ACTION, node, i))
  }

  runToEnd(): InteropResult {
    const { nodes, actions, endMs } = this.#script
    this.#kernel.run(endMs + SETTLE_MS, (kind, node, a, b) => {
      if (kind === ACTION) this.#execute(actions[a] as InteropAction)
      else this.#model.handle(kind - MODEL_KIND, node, a, b)
    })
    for (const slot of [...this.#propagating.keys()]) this.#onSettled(slot)
    return {
      nodes,
      seed: this.#seed,
      messages: this.#results,
      events: this.#kernel.events,
      gossipBytes: this.#gossipBytes,
      controlBytes: this.#controlBytes
    }
  }

  #execute(action: InteropAction): void {
    const { node } = action
    switch (action.type) {
      case 'connect':
        for (const peer of action.to) this.#model.connect(node, peer)
        return
      case 'subscribe':
        return this.#model.subscribe(node, this.#model.topic(action.topic))
      case 'publish': {
        const { topic, bytes, message } = action
        const slot = this.#model.publish(node, this.#model.topic(topic), bytes, 0)
        const row = { message, topic, publisher: node, p50Ms: 0, lastMs: 0, duplicatesPerNode: 0, reached: 0 }
        if (slot !== undefined) this.#propagating.set(slot, { row, times: [0] })
      }
    }
  }

  #onDelivery(slot: number): void {
    const { publishedAt } = this.#model.messages
    this.#propagating.get(slot)?.times.push(this.#kernel.now - (publishedAt[slot] as number))
  }

  #onSettled(slot: number): void {
    const pending = this.#propagating.get(slot)
    if (pending === undefined) return
    this.#propagating.delete(slot)
    const { row, times } = pending
    const topic = this.#model.topic(row.topic)
    const { overlay, messages } = this.#model
    let subscribers = 0
    for (let node = 0; node < overlay.nodes; node++) {
      if (node !== row.publisher && overlay.isSubscribed(node, topic)) subscribers++
    }
    times.sort((a, b) => a - b)
    row.p50Ms = times[Math.floor(times.length / 2)] as number
    row.lastMs = times.at(-1) as number
    row.reached = subscribers === 0 ? 0 : (times.length - 1) / subscribers
    row.duplicatesPerNode = (messages.duplicates[slot] as number) / overlay.nodes
    this.#results.push(row)
  }
}

/** The largest number of connections that a node of the script has. */
function maxConnections({ nodes, actions }: InteropScript): number {
  const links = new Int32Array(nodes)
  for (const action of actions) {
    if (action.type !== 'connect') continue
    for (const end of [...action.to, ...action.to.map(() => action.node)]) links[end] = (links[end] as number) + 1
  }
  return links.reduce((most, each) => Math.max(most, each), 1)
}

function drawBandwidths(nodes: number, seed: number): Float64Array {
  const stream = new Stream(seed, Purpose.topology, -102)
  return Float64Array.from({ length: nodes }, () =>
    stream.uniform() < SUPERNODE_FRACTION ? SUPERNODE_BYTES_PER_MS : FULLNODE_BYTES_PER_MS
  )
}
