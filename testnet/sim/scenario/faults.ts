/** Applies a scenario's faults to the lives of its nodes. A partition changes no life, so the network applies it. */
import { Purpose, Stream } from '../math/random.ts'
import type { FaultSpec } from './scenario.ts'
import { ScheduleError } from '../churn/schedule-file.ts'
import { withHang, type Span, without } from '../churn/span.ts'

export interface FaultOptions {
  nodes: number
  seed: number
  /** Region of each node, with the numbers that `regional-outage` uses. */
  regions: ArrayLike<number>
}

type Kind<K extends FaultSpec['kind']> = Extract<FaultSpec, { kind: K }>

/**
 * The nodes that arrive in flash crowds, with the ms at which they do. They arrive evenly over `overMs`, and no node is
 * in two crowds.
 * @throws ScheduleError if the crowds together have more than all nodes
 */
export function arrivals(faults: readonly FaultSpec[], { nodes, seed }: FaultOptions): Map<number, number> {
  const found = new Map<number, number>()
  for (const [index, fault] of faults.entries()) {
    if (fault.kind !== 'flash-crowd') continue
    const stream = streamOf(seed, index)
    const free = shuffled(nodes, stream).filter((node) => !found.has(node))
    const count = countOf(fault.part, nodes, fault.kind)
    if (count > free.length)
      throw new ScheduleError(
        `flash-crowd: all crowds together have more than all ${nodes} nodes; make their parts smaller`
      )
    for (const node of free.slice(0, count))
      found.set(node, Math.max(1, Math.round(fault.atMs + fault.overMs * stream.uniform())))
  }
  return found
}

/**
 * Applies the faults that take nodes away. The chosen nodes depend only on the seed and on the fault's index in the
 * list, and a larger part includes the nodes of a smaller one.
 * @throws ScheduleError for a part outside 0 to 1
 */
export function applyFaults(lives: readonly Span[][], faults: readonly FaultSpec[], options: FaultOptions): Span[][] {
  return faults.reduce((now, fault, index) => applyFault(now, fault, index, options), [...lives])
}

function applyFault(
  lives: Span[][],
  fault: FaultSpec,
  index: number,
  { nodes, seed, regions }: FaultOptions
): Span[][] {
  switch (fault.kind) {
    case 'mass-leave': {
      const chosen = shuffled(nodes, streamOf(seed, index)).slice(0, countOf(fault.part, nodes, fault.kind))
      return changeLives(lives, chosen, (spans) => massLeave(spans, fault))
    }
    case 'regional-outage': {
      const inside = lives.flatMap((_, node) => (regions[node] === fault.region ? [node] : []))
      return changeLives(lives, inside, (spans) => without(spans, windowOf(fault.atMs, fault.forMs), true))
    }
    case 'rolling-upgrade': {
      const order = shuffled(nodes, streamOf(seed, index))
      return changeLives(lives, order, (spans, position) => upgraded(spans, fault, position / nodes))
    }
    case 'flash-crowd':
    case 'partition':
      return lives
  }
}

function massLeave(spans: Span[], { atMs, how, backAfterMs = Infinity }: Kind<'mass-leave'>): Span[] {
  const window = windowOf(atMs, backAfterMs)
  return how === 'hang' ? withHang(spans, window) : without(spans, window, how === 'crash')
}

/** Takes one node down for its upgrade. `share` is the part of the nodes that are upgraded before it. */
function upgraded(spans: Span[], { atMs, overMs, downMs }: Kind<'rolling-upgrade'>, share: number): Span[] {
  return without(spans, windowOf(Math.round(atMs + overMs * share), downMs), false)
}

function windowOf(from: number, forMs: number): { from: number; to: number } {
  return { from, to: from + Math.max(1, forMs) }
}

function changeLives(
  lives: Span[][],
  chosen: readonly number[],
  change: (spans: Span[], position: number) => Span[]
): Span[][] {
  const next = [...lives]
  for (const [position, node] of chosen.entries()) next[node] = change(next[node] as Span[], position)
  return next
}

function streamOf(seed: number, index: number): Stream {
  return new Stream(seed, Purpose.churn, -2_000_000 - index)
}

function shuffled(nodes: number, stream: Stream): number[] {
  return stream.shuffle(Array.from({ length: nodes }, (_, node) => node))
}

function countOf(part: number, nodes: number, kind: string): number {
  if (!(part >= 0 && part <= 1)) throw new ScheduleError(`${kind}: part is ${part}; it must be from 0 to 1`)
  return Math.round(part * nodes)
}
