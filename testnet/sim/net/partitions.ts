/** Partitions of the network. There can be up to 31 at the same time, each with two sides. */
import { Purpose, Stream } from '../math/random.ts'

/** The beginning or end of a scenario's partition number `index`, at time `t`. */
export interface PartitionChange {
  t: number
  index: number
  part: number
  begins: boolean
}

/** The changes that a scenario's faults cause, in order of time. */
export function partitionChanges(
  partitions: ReadonlyArray<{ atMs: number; forMs: number; part: number }>
): PartitionChange[] {
  return partitions
    .flatMap(({ atMs, forMs, part }, index) => [
      { t: atMs, index, part, begins: true },
      { t: atMs + forMs, index, part, begins: false }
    ])
    .sort((a, b) => a.t - b.t)
}

/**
 * Each partition has one bit per node, which gives the node's side. Two nodes cannot reach each other if they differ in
 * the bit of an active partition.
 */
export class Partitions {
  /** Bits of the active partitions. */
  #active = 0
  #sides: Int32Array
  #seed: number

  constructor(nodes: number, seed: number) {
    this.#sides = new Int32Array(nodes)
    this.#seed = seed
  }

  /** Whether there is an active partition. */
  get hasActivePartition(): boolean {
    return this.#active !== 0
  }

  /**
   * Begins a partition.
   * @param index the partition's index in the scenario, from 0 to 30
   * @param fraction the probability that a node is on the smaller side
   */
  begin(index: number, fraction: number): void {
    this.split(
      index,
      (node) => new Stream(this.#seed, Purpose.topology, -1000 * (index + 1) - node).uniform() < fraction
    )
  }

  /** Begins a partition with given sides. */
  split(index: number, isOnSmallerSide: (node: number) => boolean): void {
    const bit = 1 << index
    for (let node = 0; node < this.#sides.length; node++) {
      const sides = this.#sides[node] as number
      this.#sides[node] = isOnSmallerSide(node) ? sides | bit : sides & ~bit
    }
    this.#active |= bit
  }

  end(index: number): void {
    this.#active &= ~(1 << index)
  }

  apply({ index, part, begins }: PartitionChange): void {
    if (begins) this.begin(index, part)
    else this.end(index)
  }

  isCut(a: number, b: number): boolean {
    return (((this.#sides[a] as number) ^ (this.#sides[b] as number)) & this.#active) !== 0
  }
}
