/**
 * Applies a scenario's faults to each node's timeline of online spans. Partitions do not change timelines, so the
 * network model applies those.
 */
import { Purpose, Stream } from '../math/random.ts'
import type { FaultSpec } from './scenario.ts'
import { ScheduleError } from '../churn/schedule-file.ts'
import { withHang, type Span, withOutage } from '../churn/span.ts'

export interface FaultOptions {
  nodes: number
  seed: number
  /** Each node's region index, as used by `regional-outage`. */
  regions: ArrayLike<number>
}

type FaultOfKind<K extends FaultSpec['kind']> = Extract<FaultSpec, { kind: K }>

/**
 * Maps each node that joins in a flash crowd to its arrival time in ms. Arrivals are uniform over `overMs`, and no node
 * is in two crowds.
 * @throws ScheduleError if the crowds together need more nodes than exist
 */
export function arrivals(faults: readonly FaultSpec[], { nodes, seed }: FaultOptions): Map<number, number> {
  const arrivalTimes = new Map<number, number>()
  for (const [index, fault] of faults.entries()) {
    if (fault.kind !== 'flash-crowd') continue
    const stream = streamOf(seed, index)
    const available = shuffledNodes(nodes, stream).filter((node) => !arrivalTimes.has(node))
    const count = countOf(fault.part, nodes, fault.kind)
    if (count > available.length)
      throw new ScheduleError(
        `flash-crowd: all crowds together have more than all ${nodes} nodes; make their parts smaller`
      )
    for (const node of available.slice(0, count))
      arrivalTimes.set(node, Math.max(1, Math.round(fault.atMs + fault.overMs * stream.uniform())))
  }
  return arrivalTimes
}

/**
 * Applies the faults that take nodes offline. A fault's `part` field is the fraction of nodes that it affects. Which
 * nodes they are depends only on the seed and the fault's index in the list, and a larger fraction includes the nodes
 * of a smaller one.
 * @throws ScheduleError if a fraction is outside 0 to 1
 */
export function applyFaults(
  timelines: readonly Span[][],
  faults: readonly FaultSpec[],
  options: FaultOptions
): Span[][] {
  return faults.reduce((current, fault, index) => applyFault(current, fault, index, options), [...timelines])
}

function applyFault(
  timelines: Span[][],
  fault: FaultSpec,
  index: number,
  { nodes, seed, regions }: FaultOptions
): Span[][] {
  switch (fault.kind) {
    case 'mass-leave': {
      const chosen = shuffledNodes(nodes, streamOf(seed, index)).slice(0, countOf(fault.part, nodes, fault.kind))
      return updateTimelines(timelines, chosen, (spans) => massLeave(spans, fault))
    }
    case 'regional-outage': {
      const nodesInRegion = timelines.flatMap((_, node) => (regions[node] === fault.region ? [node] : []))
      return updateTimelines(timelines, nodesInRegion, (spans) =>
        withOutage(spans, windowOf(fault.atMs, fault.forMs), true)
      )
    }
    case 'rolling-upgrade': {
      const order = shuffledNodes(nodes, streamOf(seed, index))
      return updateTimelines(timelines, order, (spans, position) => withUpgradeDowntime(spans, fault, position / nodes))
    }
    case 'flash-crowd':
    case 'partition':
      return timelines
  }
}

function massLeave(spans: Span[], { atMs, how, backAfterMs = Infinity }: FaultOfKind<'mass-leave'>): Span[] {
  const window = windowOf(atMs, backAfterMs)
  return how === 'hang' ? withHang(spans, window) : withOutage(spans, window, how === 'crash')
}

/** Takes one node down for its upgrade. `share` is the fraction of nodes that are upgraded before it. */
function withUpgradeDowntime(
  spans: Span[],
  { atMs, overMs, downMs }: FaultOfKind<'rolling-upgrade'>,
  share: number
): Span[] {
  return withOutage(spans, windowOf(Math.round(atMs + overMs * share), downMs), false)
}

function windowOf(from: number, forMs: number): { from: number; to: number } {
  return { from, to: from + Math.max(1, forMs) }
}

function updateTimelines(
  timelines: Span[][],
  chosen: readonly number[],
  change: (spans: Span[], position: number) => Span[]
): Span[][] {
  const next = [...timelines]
  for (const [position, node] of chosen.entries()) next[node] = change(next[node] as Span[], position)
  return next
}

function streamOf(seed: number, index: number): Stream {
  return new Stream(seed, Purpose.churn, -2_000_000 - index)
}

function shuffledNodes(nodes: number, stream: Stream): number[] {
  return stream.shuffle(Array.from({ length: nodes }, (_, node) => node))
}

function countOf(fraction: number, nodes: number, kind: string): number {
  if (!(fraction >= 0 && fraction <= 1)) throw new ScheduleError(`${kind}: part is ${fraction}; it must be from 0 to 1`)
  return Math.round(fraction * nodes)
}
