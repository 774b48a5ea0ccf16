/**
 * A network of real nodes in virtual time. Each node comes from `createP2p` (libp2p with kad-dht and GossipSub,
 * channels, adverts), with the simulated `Wire` as its transport and keys derived from a seed. Import this file only
 * after the virtual clock and the seeded randomness are installed, as `main.ts` does.
 */
import { createP2p } from '../../node/network/p2p/create-p2p.ts'
import { createIdentity, type Identity } from '../../node/network/p2p/identity.ts'
import type { SwarmLibp2p } from '../../node/network/p2p/swarm-libp2p.ts'
import type { P2p } from '../../node/network/p2p/p2p.ts'
import type { Profile } from '../../node/network/p2p/profile.ts'
import type { ChurnEvent } from '../sim/churn/schedule.ts'
import { Purpose, Stream } from '../sim/math/random.ts'
import { addressOf, wireTransport } from './transport.ts'
import type { Wire } from './wire.ts'

/** The network's name, which nodes compare in their handshake. */
export const NETWORK = 'virtual'

/** A running node. */
export interface VirtualNode {
  /** The node's index in the network. */
  place: number
  /** Zero-based count of how often this index has been taken over by a new identity. */
  identity: number
  keys: Identity
  p2p: P2p
  libp2p: SwarmLibp2p
}

/** Options of `VirtualNetwork`. */
export interface VirtualNetworkOptions {
  wire: Wire
  seed: number
  /** The number of bootstrap nodes. They have the lowest indices. */
  bootstraps: number
  /** Overrides numeric settings of the `testnet` profile, such as the bucket size. */
  numbers?: Partial<Profile>
  /** Called for each node before it starts. */
  onNode?: (node: VirtualNode) => void
  /** Called for each node after it has started. */
  onStarted?: (node: VirtualNode) => void
  /** Called before a node stops, and when it crashes. */
  onStopping?: (node: VirtualNode) => void
}

export class VirtualNetwork {
  /** Nodes by index. */
  readonly nodes: Array<VirtualNode | undefined> = []
  #options: VirtualNetworkOptions
  #keys = new Map<string, Identity>()
  #hung = new Set<number>()

  constructor(options: VirtualNetworkOptions) {
    this.#options = options
  }

  /** The nodes that are running and not hung. */
  get up(): VirtualNode[] {
    return this.nodes.filter((node) => node !== undefined).filter((node) => this.isOnline(node))
  }

  /** Whether a node is still running and not hung. */
  isOnline(node: VirtualNode): boolean {
    return this.nodes[node.place] === node && !this.#hung.has(node.place)
  }

  /**
   * Starts a node, which joins through the bootstrap nodes.
   * @param place the node's index
   */
  async start(place: number, identity = 0): Promise<VirtualNode> {
    const { wire, bootstraps, numbers, onNode, onStarted } = this.#options
    if (this.nodes[place] !== undefined) throw new Error(`place ${place} is taken`)
    const keys = this.keysOf(place, identity)
    const bootstrapIndices = Array.from({ length: bootstraps }, (_, at) => at).filter((at) => at !== place)
    let libp2p: SwarmLibp2p | undefined
    const p2p = await createP2p({
      network: NETWORK,
      identity: keys,
      profile: 'testnet',
      ...(numbers === undefined ? {} : { numbers }),
      listen: [addressOf(place).toString()],
      bootstrap: bootstrapIndices.map((at) => addressOf(at).toString()),
      transport: wireTransport(wire, place),
      onComposed: (node) => (libp2p = node)
    })
    const node: VirtualNode = { place, identity, keys, p2p, libp2p: libp2p as SwarmLibp2p }
    this.nodes[place] = node
    wire.up(place)
    onNode?.(node)
    await p2p.start()
    if (this.nodes[place] === node) onStarted?.(node)
    return node
  }

  /** Stops a node gracefully. */
  async leave(index: number): Promise<void> {
    const node = this.#removeNode(index)
    await node?.p2p.stop()
    if (this.nodes[index] === undefined) this.#options.wire.crash(index)
  }

  /** Crashes a node: cuts its connections permanently, then stops it so that its peers see no shutdown. */
  crash(index: number): void {
    const node = this.#removeNode(index)
    if (node === undefined) return
    this.#options.wire.crash(index)
    void node.p2p.stop().catch(() => undefined)
  }

  /**
   * Applies an event of a churn schedule. `up` and `leave` finish asynchronously, so their errors go to `onFailure`.
   */
  apply({ node, event, identity }: ChurnEvent, onFailure: (error: Error) => void): void {
    const { wire } = this.#options
    if (event === 'up') void this.start(node, identity).catch(onFailure)
    else if (event === 'leave') void this.leave(node).catch(onFailure)
    else if (event === 'crash') this.crash(node)
    else if (event === 'hang') {
      this.#hung.add(node)
      wire.hang(node)
    } else {
      this.#hung.delete(node)
      wire.resume(node)
    }
  }

  keysOf(index: number, identity: number): Identity {
    const name = `${index}/${identity}`
    const keys = this.#keys.get(name) ?? createIdentity(seedOf(this.#options.seed, index, identity))
    this.#keys.set(name, keys)
    return keys
  }

  #removeNode(index: number): VirtualNode | undefined {
    const node = this.nodes[index]
    this.nodes[index] = undefined
    this.#hung.delete(index)
    if (node !== undefined) this.#options.onStopping?.(node)
    return node
  }
}

/** The seed of a node's keys. */
export function seedOf(seed: number, index: number, identity: number): Uint8Array {
  const stream = new Stream(seed, Purpose.topology, index * 1024 + identity)
  return Uint8Array.from({ length: 32 }, () => stream.uint32() & 0xff)
}
