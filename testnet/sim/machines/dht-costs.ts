/** Counts the traffic around advert requests in a large network: handshakes, and the walks of the ideal directory. */
import { SMALL_DHT_NODES } from '../../../protocol/advert/shards.ts'
import type { World } from '../part.ts'
import { KAD_DHT } from '../scenario/kad-options.ts'

/** As in the public profile. Beyond it, a node closes the connection that it has not used for the longest time. */
const MAX_CONNECTIONS = 300
/** An estimate of what each side sends for TCP, Noise, protocol negotiation and identify. */
export const HANDSHAKE_BYTES = 1_500
const PUT_REPLY_BYTES = 100

export class DhtCosts {
  /** The number of DHT servers. */
  readonly servers: number
  /** Whether the network has enough servers for shards. Nothing is counted in a smaller one. */
  readonly isLarge: boolean
  #world: World
  #connections: Array<Set<number> | undefined> = []

  constructor(world: World) {
    this.#world = world
    this.servers = world.relay.filter((isRelayed) => isRelayed === 0).length
    this.isLarge = this.servers > SMALL_DHT_NODES
  }

  /** Counts a handshake, unless both nodes still have their connection. */
  connect(node: number, peer: number): void {
    if (!this.isLarge || this.#world.nodes <= MAX_CONNECTIONS || this.#world.online[peer] === 0) return
    const wasOpen = this.#use(node, peer)
    if (this.#use(peer, node) && wasOpen) return
    this.#exchange(node, peer, HANDSHAKE_BYTES, HANDSHAKE_BYTES)
    this.#world.wire?.handshake(node, peer)
  }

  /** Counts what a put costs besides the advert. */
  put(node: number, holder: number): void {
    this.connect(node, holder)
    this.#exchange(node, holder, 0, PUT_REPLY_BYTES)
  }

  walk(node: number, peers: readonly number[]): void {
    for (const peer of peers) {
      this.connect(node, peer)
      this.#exchange(node, peer, KAD_DHT.requestBytes, KAD_DHT.answerBytes)
      this.#world.wire?.stream(node, peer)
    }
  }

  disconnect(node: number): void {
    this.#connections[node]?.clear()
  }

  #use(node: number, peer: number): boolean {
    const peers = (this.#connections[node] ??= new Set())
    const wasOpen = peers.delete(peer)
    if (peers.add(peer).size > MAX_CONNECTIONS) peers.delete(peers.values().next().value as number)
    return wasOpen
  }

  #exchange(node: number, peer: number, requestBytes: number, replyBytes: number): void {
    // The network has formed before the run begins.
    if (!this.isLarge || node === peer || this.#world.kernel.now === 0) return
    if (requestBytes > 0) this.#world.deliver(node, peer, requestBytes, 'dht')
    this.#world.deliver(peer, node, replyBytes, 'dht', true)
  }
}
