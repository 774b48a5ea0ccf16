/** Splits a model by layers across several GPUs, and decides how many layers each gets (README, section 5.5). */
import type { PeerId, UnitOffer } from '../messages/messages.ts'

/** Every further member adds round trips to each token. */
export const MAX_SPLIT_NODES = 4

/** A model's demand for GPU memory. */
export interface Split {
  layers: number
  /** The largest layer, with its KV cache or activations. */
  layerMib: number
  /** Each member's overhead. */
  memberMib: number
  /** The extra memory needed only by rank 0, and only by the last rank. */
  firstMib: number
  lastMib: number
  /** The name of the model's dataset. */
  data: string
  /** Whether rank 0 gets the whole dataset. */
  firstHasData: boolean
  /** What the members of a split must guarantee, beyond `needs.isolation`. */
  isolation?: 'network' | undefined
  /** The cost of one token: round trips per worker, and the weights that are read. */
  token?: { roundTrips: number; readMib: number } | undefined
  /** Smaller quantizations. `totalMib` includes everything except `memberMib`. */
  smaller?: Array<{ label: string; totalMib: number }> | undefined
}

/** One member of a split. Lists of them are ordered by rank. */
export interface Stage {
  peer: PeerId
  layers: number
}

export function gpuMib([unit]: readonly UnitOffer[]): number {
  return unit === undefined ? 0 : unit.vramMib || unit.memoryGb * 1024
}

/** The model's memory without the members' overhead. */
export function modelMib({ layers, layerMib, firstMib, lastMib }: Split): number {
  return layers * layerMib + firstMib + lastMib
}

/** The part of `modelMib` that a rank holds besides its layers. */
export function nonLayerMib({ firstMib, lastMib }: Split, rank: number, nodes: number): number {
  return (rank === 0 ? firstMib : 0) + (rank === nodes - 1 ? lastMib : 0)
}

/** The most layers that a GPU can hold at this rank. */
export function layerCapacity(split: Split, mib: number, rank: number, nodes: number): number {
  return Math.max(0, Math.floor((mib - split.memberMib - nonLayerMib(split, rank, nodes)) / split.layerMib))
}

/** Whether every member can hold a layer, and all of them together the model. */
export function canHold(layers: number, capacities: readonly number[]): boolean {
  const total = capacities.reduce((sum, capacity) => sum + capacity, 0)
  return capacities.length <= layers && layers <= total && capacities.every((capacity) => capacity >= 1)
}

/**
 * Divides the layers in proportion to the capacities, so that all GPUs keep some headroom. The capacities must satisfy
 * `canHold`.
 */
export function partition(layers: number, capacities: readonly number[]): number[] {
  const stages = capacities.map((capacity) => ({ capacity, count: 1 }))
  for (let remaining = layers - stages.length; remaining > 0; remaining--)
    stages.reduce((a, b) => ((b.count + 1) / b.capacity < (a.count + 1) / a.capacity ? b : a)).count++
  return stages.map(({ count }) => count)
}

/** The GPU memory that a member needs for a single layer. */
export function memberMemoryGb({ memberMib, layerMib }: Pick<Split, 'memberMib' | 'layerMib'>): number {
  return Math.floor((memberMib + layerMib) / 1024)
}
