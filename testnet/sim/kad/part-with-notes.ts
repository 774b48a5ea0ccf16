/**
 * The Kademlia component, extended to log a note for each finished lookup. The notes are shown when a node is replayed.
 */
import { KadPart } from './part.ts'
import type { LookupResult } from './lookup-result.ts'
import type { World } from '../part.ts'

/** How many of the found nodes a note lists. */
const MAX_LISTED_NODES = 3

/** The same model with additional notes. */
export class KadPartWithNotes extends KadPart {
  override start(world: World, firstKind: number): void {
    this.onLookup = (result) => {
      world.note(this.members.nodeOf[result.node] as number, () => this.#describeLookup(result))
    }
    super.start(world, firstKind)
  }

  /**
   * For example `looked up record 4: found 31, 7, 152 and 17 more, nearest first; 34 requests, 7 without an answer, 2
   * hops, 10.4 s`.
   */
  #describeLookup({ node, target, complete, gone, found, rpcs, timeouts, depth, ms }: LookupResult): string {
    const targetText = this.#describeTarget(node, target)
    if (gone) return `went offline while it looked up ${targetText}`
    const costText = `${rpcs} requests, ${timeouts} without an answer, ${depth} hops, ${(ms / 1000).toFixed(1)} s`
    if (found.length === 0) return `looked up ${targetText}: no node answered; ${costText}`
    const listed = found
      .slice(0, MAX_LISTED_NODES)
      .map((peer) => this.members.nodeOf[peer])
      .join(', ')
    const moreText = found.length > MAX_LISTED_NODES ? ` and ${found.length - MAX_LISTED_NODES} more` : ''
    return `looked up ${targetText}: found ${listed}${moreText}, nearest first; ${costText}${complete ? '' : '; stopped at its time limit'}`
  }

  #describeTarget(peer: number, target: number): string {
    if (this.network.peers.ids[peer] === target) return 'itself'
    const record = this.publisher.book.keys.indexOf(target)
    return record === -1 ? `key ${target.toString(16).padStart(8, '0')}` : `record ${record}`
  }
}
