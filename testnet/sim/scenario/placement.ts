/**
 * Assigns each node of a scenario its class, region, access link and NAT type, and creates the latency model between
 * nodes.
 */
import { Purpose, Stream } from '../math/random.ts'
import type { LatencyModule } from './modules.ts'
import { type LatencySpec, NATS, type NodeClass, nodeCount, RELAY_BYTES_PER_MS, type Scenario } from './scenario.ts'
import {
  constantLatency,
  coordinateLatency,
  drawRegion,
  type Latency,
  REGION_WEIGHTS,
  regionLatency,
  uniformLatency
} from '../net/latency.ts'
import { SwarmError } from '../../../protocol/errors.ts'

/** The id of the random stream for the first class's NAT mix. Later classes count down from it. */
const NAT_STREAM = -501

/** A scenario's network settings are invalid. The message names the field. */
export class NetworkError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('NetworkError', 'bad-network', message, options)
  }
}

/** Arrays with one entry for each node. */
export interface Placement {
  classOf: Uint16Array
  /** Index into REGIONS, the rows of the latency matrix or the points of the coordinates. */
  region: Uint16Array
  /** UDP reachability, as an index into `UDP_REACHES`, which has the same order as `NATS`. */
  udp: Uint8Array
  /** 1 for nodes behind NAT. */
  relay: Uint8Array
  /** The bandwidth that a node offers as a relay, if it is public. */
  relayBytesPerMs: Float64Array
  upBytesPerMs: Float64Array
  downBytesPerMs: Float64Array
}

/**
 * Assigns nodes to the classes in order. If a class has region -1, each node's region is drawn from its own random
 * stream.
 * @throws NetworkError
 */
export function placeNodes(scenario: Scenario, seed: number): Placement {
  const nodes = nodeCount(scenario)
  const weights = regionWeights(scenario.network.latency)
  const placement: Placement = {
    classOf: new Uint16Array(nodes),
    region: new Uint16Array(nodes),
    udp: new Uint8Array(nodes),
    relay: new Uint8Array(nodes),
    relayBytesPerMs: new Float64Array(nodes),
    upBytesPerMs: new Float64Array(nodes),
    downBytesPerMs: new Float64Array(nodes)
  }
  let node = 0
  for (const [index, nodeClass] of scenario.population.entries()) {
    if (nodeClass.region >= weights.length)
      throw new NetworkError(
        `population '${nodeClass.name}': region ${nodeClass.region}; the latency has the regions 0 to ${weights.length - 1}`
      )
    const udpReachAt = assignUdpReach(nodeClass, index, seed)
    const relayBandwidth = Math.min(
      nodeClass.relayBytesPerMs ?? RELAY_BYTES_PER_MS,
      nodeClass.upBytesPerMs,
      nodeClass.downBytesPerMs
    )
    for (const firstNode = node, end = node + nodeClass.count; node < end; node++) {
      placement.classOf[node] = index
      placement.region[node] = nodeClass.region === -1 ? drawRegion(node, seed, weights) : nodeClass.region
      placement.udp[node] = udpReachAt(node - firstNode)
      placement.relay[node] = placement.udp[node] === 0 ? 0 : 1
      placement.relayBytesPerMs[node] = relayBandwidth
      placement.upBytesPerMs[node] = nodeClass.upBytesPerMs
      placement.downBytesPerMs[node] = nodeClass.downBytesPerMs
    }
  }
  return placement
}

/**
 * Returns a function that gives the UDP reachability of each node in a class. A NAT mix is split in exact proportions,
 * in random order.
 */
function assignUdpReach({ nat, count }: NodeClass, index: number, seed: number): (node: number) => number {
  if (typeof nat === 'string') {
    const udp = nat === 'relay' ? NATS.indexOf('easy') : NATS.indexOf(nat)
    return () => udp
  }
  let cumulativeFraction = 0
  const ends = NATS.map((each) => Math.round((cumulativeFraction += nat[each]) * count))
  const order = Array.from({ length: count }, (_, node) => ends.findIndex((end) => node < end))
  const shuffled = new Stream(seed, Purpose.topology, NAT_STREAM - index).shuffle(order)
  return (node) => shuffled[node] as number
}

/**
 * The sampling weight of each region. Latency models without regions use those of `regions8`, so that regional outages
 * still work.
 */
function regionWeights(spec: LatencySpec): readonly number[] {
  const regions = spec.type === 'matrix' ? spec.delaysMs.length : spec.type === 'coordinates' ? spec.points.length : -1
  if (regions === -1) return REGION_WEIGHTS
  if (regions === 0 || regions > 65_536)
    throw new NetworkError(
      `network.latency: ${regions} ${spec.type === 'matrix' ? 'rows' : 'points'}; 1 to 65536 are accepted`
    )
  return Array.from({ length: regions }, () => 1)
}

/**
 * Creates the latency model for the placed nodes.
 * @param userModule a user module that overrides the scenario's latency
 * @throws NetworkError
 */
export function createLatency(
  spec: LatencySpec,
  region: Uint16Array,
  seed: number,
  userModule?: LatencyModule
): Latency {
  const nodes = region.length
  if (userModule !== undefined) return customLatency(userModule, region, seed)
  switch (spec.type) {
    case 'regions8':
      return regionLatency(region, seed, spec.jitter)
    case 'constant':
      return constantLatency(Math.max(1, Math.round(spec.ms)))
    case 'uniform':
      return uniformLatency(spec.leastMs, spec.mostMs, seed, nodes)
    case 'coordinates':
      return coordinateLatency(region, spec.points, seed, spec.jitter)
    case 'matrix':
      return regionLatency(region, seed, spec.jitter, checkSquare(spec.delaysMs))
  }
}

function customLatency(userModule: LatencyModule, region: Uint16Array, seed: number): Latency {
  const streams = new Map<number, Stream>()
  const delayMs = userModule({
    nodes: region.length,
    region,
    stream(node = -1) {
      const nodeStream = streams.get(node) ?? new Stream(seed, Purpose.latency, node)
      streams.set(node, nodeStream)
      return nodeStream
    }
  })
  return {
    name: 'own module',
    delayMs(from, to) {
      const ms = delayMs(from, to)
      if (!(ms >= 0 && ms < 1e9))
        throw new NetworkError(`the latency module gives ${ms} ms from node ${from} to ${to}; 0 or more is accepted`)
      return Math.max(1, Math.round(ms))
    }
  }
}

function checkSquare(delays: readonly (readonly number[])[]): readonly (readonly number[])[] {
  const invalidRow = delays.findIndex((row) => row.length !== delays.length || row.some((each) => !(each >= 0)))
  if (invalidRow === -1) return delays
  throw new NetworkError(
    `network.latency: row ${invalidRow + 1} of the matrix is not ${delays.length} delays of 0 ms or more`
  )
}
