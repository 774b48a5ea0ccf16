/** Maps the nodes of a run to DHT peers. A node that returns with a new identity becomes a new peer with a new ID. */
import { Purpose, Stream } from '../math/random.ts'
import { copyIntoLarger } from './arrays.ts'
import { randomIds } from './ids.ts'
import { Peers } from './peers.ts'

/** The ID of the DHT's run-wide random streams. Other simulator components use other IDs. */
export const KAD_STREAM = -201

/** The peers of all nodes. */
export class Members {
  readonly peers: Peers
  /** Each node's current peer. */
  readonly peerOf: Int32Array
  /** Each peer's node. The array may be longer than the number of peers. */
  nodeOf: Int32Array
  #stream: Stream

  /**
   * @param chosenIds the IDs that some nodes have chosen, keyed by node. If one is taken, the node gets the next free
   * ID. All other nodes get random IDs.
   */
  constructor(nodes: number, seed: number, chosenIds: ReadonlyMap<number, number> = new Map()) {
    const stream = new Stream(seed, Purpose.topology, KAD_STREAM)
    const randomPool = stream.shuffle(Array.from(randomIds(nodes, stream)))
    const taken = new Set<number>()
    const idOf = new Uint32Array(nodes)
    for (const [node, id] of chosenIds) {
      let freeId = id >>> 0
      while (taken.has(freeId)) freeId = (freeId + 1) >>> 0
      taken.add(freeId)
      idOf[node] = freeId
    }
    for (let node = 0; node < nodes; node++) {
      if (chosenIds.has(node)) continue
      let id = randomPool[node] as number
      while (taken.has(id)) id = stream.uint32()
      taken.add(id)
      idOf[node] = id
    }
    this.#stream = new Stream(seed, Purpose.topology, KAD_STREAM - 1)
    const ids = Uint32Array.from(idOf).sort()
    this.peers = new Peers(ids)
    this.peerOf = Int32Array.from(idOf, (id) => this.peers.lowerBound(id))
    this.nodeOf = new Int32Array(nodes)
    for (let node = 0; node < nodes; node++) this.nodeOf[this.peerOf[node] as number] = node
  }

  /** Gives a node a new identity and returns its new peer. */
  rotate(node: number): number {
    let peer = -1
    while (peer === -1) peer = this.peers.add(this.#stream.uint32())
    if (peer >= this.nodeOf.length) this.nodeOf = copyIntoLarger(this.nodeOf, new Int32Array(this.peers.ids.length))
    this.nodeOf[peer] = node
    this.peers.client[peer] = this.peers.client[this.peerOf[node] as number] as number
    this.peerOf[node] = peer
    return peer
  }
}
