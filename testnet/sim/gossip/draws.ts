/** Random numbers of the GossipSub model, with one stream for each node. */
import { NodeDraws } from '../net/draws.ts'
import { Purpose } from '../math/random.ts'

/** The ID of GossipSub's streams among those with the purpose `protocol`. */
const GOSSIP_STREAM_ID = 50

/** Per-node random streams: one node's draws do not affect another's. */
export class GossipDraws extends NodeDraws {
  constructor(seed: number, nodes: number) {
    super(nodes, seed, Purpose.protocol, GOSSIP_STREAM_ID)
  }

  /** A uniform random integer in [0, limit). */
  below(node: number, limit: number): number {
    return Math.floor((this.uint32(node) / 4_294_967_296) * limit)
  }

  /** A partial shuffle: moves `take` random items from among the first `length` to the front. */
  shuffle(node: number, items: Int32Array, length: number, take = length): void {
    for (let i = 0; i < take && i < length - 1; i++) {
      const j = i + this.below(node, length - i)
      const item = items[i] as number
      items[i] = items[j] as number
      items[j] = item
    }
  }
}
