/**
 * Cheap random numbers for per-message draws, such as jitter and loss. Each node has a 32-bit counter that is hashed
 * into random numbers, so an extra message from one node does not change the draws of other nodes.
 */
import { Purpose, Stream } from '../math/random.ts'

/** A counter-based random number generator for each node. */
export class NodeDraws {
  #state: Uint32Array
  #key: number

  /** @param streamIndex distinguishes independent generators with the same purpose */
  constructor(nodes: number, seed: number, purpose: Purpose, streamIndex = 0) {
    const stream = new Stream(seed, purpose, -1 - streamIndex)
    this.#key = stream.uint32()
    this.#state = Uint32Array.from({ length: nodes }, () => stream.uint32())
  }

  /** A uniform number from 0 to 2^32 - 1. */
  uint32(node: number): number {
    const state = ((this.#state[node] as number) + 0x9e3779b9) | 0
    this.#state[node] = state
    let h = state ^ this.#key
    h = Math.imul(h ^ (h >>> 16), 0x21f0aaad)
    h = Math.imul(h ^ (h >>> 15), 0x735a2d97)
    return (h ^ (h >>> 15)) >>> 0
  }
}
