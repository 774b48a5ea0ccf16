/**
 * Each node's mesh peers, stored contiguously for fast forwarding. They are in insertion order, like the Set that
 * @libp2p/gossipsub uses.
 */

/** The meshes of all nodes for one topic. */
export class MeshLists {
  /** The peers of a node begin at `node * width`. */
  readonly peers: Int32Array
  readonly sizes: Uint16Array
  readonly width: number

  /** @param width the maximum number of peers in a mesh */
  constructor(nodes: number, width: number) {
    this.peers = new Int32Array(nodes * width)
    this.sizes = new Uint16Array(nodes)
    this.width = width
  }

  /** Adds `peer`, which must not be in the mesh, at the end. */
  add(node: number, peer: number): void {
    const size = this.sizes[node] as number
    this.peers[node * this.width + size] = peer
    this.sizes[node] = size + 1
  }

  /** Removes `peer`. The others keep their order. */
  remove(node: number, peer: number): void {
    const begin = node * this.width
    const end = begin + (this.sizes[node] as number)
    const at = this.peers.subarray(begin, end).indexOf(peer)
    if (at < 0) return
    this.peers.copyWithin(begin + at, begin + at + 1, end)
    this.sizes[node] = end - begin - 1
  }
}
