/**
 * The connections and meshes of all nodes, in flat arrays. Each node has `maxLinks` entries, of which the first
 * `degree` are in use. An entry is addressed by its link index, `node * maxLinks + i`. Each end of a connection has its
 * own entry, because one end may notice a close before the other.
 */
import { MeshLists } from './mesh-lists.ts'

/**
 * A link's 32-bit mark has one bit for each of the topics 0 to 29, set if the peer is in that mesh. The other two bits
 * are connection flags.
 */
export const MAX_TOPICS = 30
const OUTBOUND = 1 << 31
/** Set while a connection is due for a liveness check. */
const SUSPECT = 1 << 30
/** The resolution of stored backoff times. It lets several years fit into 32 bits. */
const BACKOFF_UNIT_MS = 100

/** Stores which nodes are connected and which peers are in their meshes. */
export class Overlay {
  readonly nodes: number
  readonly maxLinks: number
  /** The node at the other end of each link. */
  readonly peer: Int32Array
  /** Per link: bit t is set if the peer is in the mesh of topic t. Bits 30 and 31 are `SUSPECT` and `OUTBOUND`. */
  readonly marks: Int32Array
  /** Each node's number of connections. */
  readonly degree: Uint16Array
  /** Per node: bit t is set if it is subscribed to topic t. */
  readonly subscribed: Int32Array
  /** Each topic's meshes, allocated on first use. */
  readonly meshes: Array<MeshLists | undefined> = []
  /** When each backoff ends, in units of `BACKOFF_UNIT_MS`. Indexed by topic, then link, and allocated on first use. */
  #backoffs: Array<Int32Array | undefined> = []

  constructor(nodes: number, maxLinks: number) {
    this.nodes = nodes
    this.maxLinks = maxLinks
    this.peer = new Int32Array(nodes * maxLinks)
    this.marks = new Int32Array(nodes * maxLinks)
    this.degree = new Uint16Array(nodes)
    this.subscribed = new Int32Array(nodes)
  }

  /** The link index of `node`'s connection to `peer`, or -1. */
  find(node: number, peer: number): number {
    const begin = node * this.maxLinks
    const end = begin + (this.degree[node] as number)
    for (let linkIndex = begin; linkIndex < end; linkIndex++) if (this.peer[linkIndex] === peer) return linkIndex
    return -1
  }

  isFull(node: number): boolean {
    return (this.degree[node] as number) >= this.maxLinks
  }

  /**
   * Adds a connection from `node` to `peer` and returns its link index. An entry left from before a restart is reset
   * and reused.
   */
  add(node: number, peer: number, outbound: boolean): number {
    const existingLink = this.find(node, peer)
    const linkIndex = existingLink >= 0 ? existingLink : node * this.maxLinks + (this.degree[node] as number)
    if (existingLink < 0) this.degree[node] = (this.degree[node] as number) + 1
    if (existingLink >= 0) this.#leaveMeshes(node, linkIndex)
    this.peer[linkIndex] = peer
    this.marks[linkIndex] = outbound ? OUTBOUND : 0
    for (const backoff of this.#backoffs) if (backoff !== undefined) backoff[linkIndex] = 0
    return linkIndex
  }

  /**
   * Removes a link, and moves the node's last link into the gap. Returns the moved link's former index, which is
   * `linkIndex` if that was the last.
   */
  remove(node: number, linkIndex: number): number {
    this.#leaveMeshes(node, linkIndex)
    const last = node * this.maxLinks + (this.degree[node] as number) - 1
    this.degree[node] = (this.degree[node] as number) - 1
    this.peer[linkIndex] = this.peer[last] as number
    this.marks[linkIndex] = this.marks[last] as number
    for (const backoff of this.#backoffs) if (backoff !== undefined) backoff[linkIndex] = backoff[last] as number
    return last
  }

  clear(node: number): void {
    this.degree[node] = 0
    for (const lists of this.meshes) if (lists !== undefined) lists.sizes[node] = 0
  }

  isOutbound(linkIndex: number): boolean {
    return (this.marks[linkIndex] as number) < 0
  }

  /** The number of connections that a node opened itself. */
  outboundCount(node: number): number {
    const begin = node * this.maxLinks
    const end = begin + (this.degree[node] as number)
    let count = 0
    for (let linkIndex = begin; linkIndex < end; linkIndex++) if ((this.marks[linkIndex] as number) < 0) count++
    return count
  }

  isSuspect(linkIndex: number): boolean {
    return ((this.marks[linkIndex] as number) & SUSPECT) !== 0
  }

  setSuspect(linkIndex: number, suspect: boolean): void {
    const mark = this.marks[linkIndex] as number
    this.marks[linkIndex] = suspect ? mark | SUSPECT : mark & ~SUSPECT
  }

  isInMesh(linkIndex: number, topic: number): boolean {
    return ((this.marks[linkIndex] as number) & (1 << topic)) !== 0
  }

  setMesh(linkIndex: number, topic: number, isMember: boolean): void {
    if (this.isInMesh(linkIndex, topic) === isMember) return
    const mark = this.marks[linkIndex] as number
    this.marks[linkIndex] = isMember ? mark | (1 << topic) : mark & ~(1 << topic)
    let lists = this.meshes[topic]
    if (lists === undefined) {
      lists = new MeshLists(this.nodes, this.maxLinks)
      this.meshes[topic] = lists
    }
    const node = Math.floor(linkIndex / this.maxLinks)
    const peer = this.peer[linkIndex] as number
    if (isMember) lists.add(node, peer)
    else lists.remove(node, peer)
  }

  isSubscribed(node: number, topic: number): boolean {
    return ((this.subscribed[node] as number) & (1 << topic)) !== 0
  }

  /** The number of peers in the mesh of a node. */
  meshSize(node: number, topic: number): number {
    return this.meshes[topic]?.sizes[node] ?? 0
  }

  /** The i-th peer in the mesh of a node, in the order in which they were added. */
  meshPeer(node: number, topic: number, i: number): number {
    const { peers, width } = this.meshes[topic] as MeshLists
    return peers[node * width + i] as number
  }

  /** The number of peers in the mesh of a node that are online and have the node in their own mesh. */
  liveMeshSize(node: number, topic: number, online: Uint8Array): number {
    let size = 0
    for (let i = 0; i < this.meshSize(node, topic); i++) {
      const peer = this.meshPeer(node, topic, i)
      if (online[peer] === 0) continue
      const reverseLink = this.find(peer, node)
      if (reverseLink >= 0 && this.isInMesh(reverseLink, topic)) size++
    }
    return size
  }

  /** When a backoff ends, in ms. 0 without a backoff. */
  backoffEnd(linkIndex: number, topic: number): number {
    return ((this.#backoffs[topic]?.[linkIndex] ?? 0) as number) * BACKOFF_UNIT_MS
  }

  setBackoff(linkIndex: number, topic: number, untilMs: number): void {
    let backoffs = this.#backoffs[topic]
    if (backoffs === undefined) {
      backoffs = new Int32Array(this.peer.length)
      this.#backoffs[topic] = backoffs
    }
    backoffs[linkIndex] = Math.ceil(untilMs / BACKOFF_UNIT_MS)
  }

  #leaveMeshes(node: number, linkIndex: number): void {
    const mark = this.marks[linkIndex] as number
    this.meshes.forEach((lists, topic) => {
      if ((mark & (1 << topic)) !== 0) lists?.remove(node, this.peer[linkIndex] as number)
    })
  }
}
