/**
 * Models of the one-way latency between two nodes, in integer milliseconds. None stores a value per pair of nodes,
 * which would need too much memory.
 */
import { Purpose, Stream } from '../math/random.ts'
import { NodeDraws } from './draws.ts'
import { Jitter } from './jitter.ts'

/** A latency model. */
export interface Latency {
  name: string
  /** The delay of one message in integer ms, at least 1. Jitter is sampled for each message. */
  delayMs(from: number, to: number): number
}

/**
 * The regions of gossipsub-interop in libp2p/test-plans (`network_graph.py`, Apache-2.0/MIT), in the original order.
 */
export const REGIONS = [
  'australia',
  'east_asia',
  'europe',
  'na_west',
  'na_east',
  'south_america',
  'south_africa',
  'west_asia'
] as const

/**
 * One-way delays in ms from the same source, from the row's region to the column's. One pair is asymmetric, as in the
 * original.
 */
export const REGION_DELAYS: readonly (readonly number[])[] = [
  [2, 110, 165, 110, 150, 190, 220, 180],
  [110, 4, 125, 100, 140, 175, 175, 110],
  [165, 125, 2, 110, 70, 140, 95, 60],
  [110, 100, 110, 2, 60, 100, 160, 150],
  [150, 140, 70, 60, 2, 100, 130, 110],
  [190, 175, 140, 100, 100, 7, 195, 145],
  [220, 175, 95, 160, 130, 190, 7, 110],
  [180, 110, 60, 150, 110, 145, 110, 5]
]

/** Region weights from the same source. They are node counts in the Ethereum network. */
export const REGION_WEIGHTS: readonly number[] = [290, 1059, 5599, 1240, 2894, 36, 47, 161]

/** Assigns each node a weighted random region. */
export function assignRegions(nodes: number, seed: number, weights: readonly number[] = REGION_WEIGHTS): Uint16Array {
  return Uint16Array.from({ length: nodes }, (_, node) => drawRegion(node, seed, weights))
}

/** Draws the region of one node, from the node's own stream. */
export function drawRegion(node: number, seed: number, weights: readonly number[] = REGION_WEIGHTS): number {
  let remainingWeight = new Stream(seed, Purpose.topology, node).below(weights.reduce((sum, weight) => sum + weight, 0))
  return weights.findIndex((weight) => (remainingWeight -= weight) < 0)
}

/**
 * Latency from a matrix of delays between regions.
 * @param regions each node's index into `delays`
 * @param jitter the sigma of a lognormal factor with median 1, sampled for each message
 */
export function regionLatency(
  regions: ArrayLike<number>,
  seed: number,
  jitter = 0.1,
  delays: readonly (readonly number[])[] = REGION_DELAYS
): Latency {
  const width = delays.length
  const table = Float64Array.from(delays.flat())
  const nodeRegions = Uint16Array.from(regions)
  const jitters = new Jitter(nodeRegions.length, seed, jitter)
  return {
    name: `${width} regions (jitter ${jitter})`,
    delayMs: (from, to) =>
      jitters.apply(from, table[(nodeRegions[from] as number) * width + (nodeRegions[to] as number)] as number)
  }
}

/** Vivaldi coordinates: x, y, and a height that models the access link. The unit is one-way ms. */
export type Coordinates = readonly [x: number, y: number, height: number]

/**
 * Delays between coordinates: the distance in the plane plus both heights.
 * @param sites each node's index into `points`
 */
export function coordinateLatency(
  sites: ArrayLike<number>,
  points: readonly Coordinates[],
  seed: number,
  jitter = 0.1
): Latency {
  const axisValues = (axis: 0 | 1 | 2): Float64Array =>
    Float64Array.from(sites, (site) => (points[site] as Coordinates)[axis])
  const x = axisValues(0)
  const y = axisValues(1)
  const height = axisValues(2)
  const jitters = new Jitter(x.length, seed, jitter)
  return {
    name: `coordinates of ${points.length} points (jitter ${jitter})`,
    delayMs(from, to) {
      const dx = (x[from] as number) - (x[to] as number)
      const dy = (y[from] as number) - (y[to] as number)
      const heights = Math.abs(height[from] as number) + Math.abs(height[to] as number)
      return jitters.apply(from, Math.sqrt(dx * dx + dy * dy) + heights)
    }
  }
}

/** Uniformly distributed delays, sampled for each message as in PeerSim's transport. */
export function uniformLatency(minMs: number, maxMs: number, seed: number, nodes = 1): Latency {
  if (!(minMs >= 1 && maxMs >= minMs))
    throw new RangeError(`latency from ${minMs} to ${maxMs} ms; use 1 <= least <= most`)
  const draws = new NodeDraws(nodes, seed, Purpose.latency)
  const width = Math.floor(maxMs - minMs + 1)
  const delayMs = (from: number): number =>
    minMs + Math.floor((draws.uint32(nodes === 1 ? 0 : from) / 4_294_967_296) * width)
  return { name: `uniform ${minMs}-${maxMs} ms`, delayMs }
}

/** The same delay for all messages. */
export function constantLatency(ms: number): Latency {
  return { name: `${ms} ms`, delayMs: () => ms }
}
