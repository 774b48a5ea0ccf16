/** The online sessions of individual nodes, and the choice of nodes that a report plots. */
import type { Schedule } from '../sim/churn/schedule.ts'
import { Purpose, Stream } from '../sim/math/random.ts'
import { nodeCount, type Scenario } from '../sim/scenario/scenario.ts'
import type { Presence } from './outcome.ts'

/** A report shows the sessions of this many nodes. */
export const SHOWN_NODES = 48

/** The ID of the random stream that samples the first class. Later classes count down from it. */
const CHOICE_STREAM = -700

/**
 * Chooses the nodes whose sessions a report shows, as one list per population class. Every class is represented, and
 * larger ones get more nodes. Nodes are sampled at random, because a class's first nodes may belong to one group that
 * fails together.
 */
export function shownNodes(scenario: Scenario): number[][] {
  const { population, seed } = scenario
  const totalNodes = nodeCount(scenario)
  const rows = Math.min(totalNodes, SHOWN_NODES)
  // Allocate half of the rows evenly and half by class size, so that a small class gets more than one row.
  const evenShare = rows / 2 / population.length
  const cumulativeRows = population.reduce<number[]>((sums, { count }) => {
    const classRows = totalNodes <= SHOWN_NODES ? count : evenShare + (rows / 2) * (count / totalNodes)
    return [...sums, (sums.at(-1) ?? 0) + classRows]
  }, [])
  let firstNode = 0
  return population.map(({ count }, index) => {
    const nodes = Array.from({ length: count }, (_, offset) => firstNode + offset)
    firstNode += count
    const sampleSize = Math.round(cumulativeRows[index] ?? 0) - Math.round(cumulativeRows[index - 1] ?? 0)
    const chosen = new Stream(seed, Purpose.topology, CHOICE_STREAM - index).shuffle(nodes).slice(0, sampleSize)
    return chosen.toSorted((a, b) => a - b)
  })
}

/** The online sessions of the given nodes, in the same order. */
export function presenceOf({ online, events }: Schedule, nodes: readonly number[], endMs: number): Presence {
  const rows = new Map(nodes.map((node) => [node, [] as Presence[number]]))
  const onlineSince = new Map(online.filter((node) => rows.has(node)).map((node) => [node, 0]))
  for (const { t, node, event } of events) {
    const row = rows.get(node)
    if (row === undefined || t >= endMs) continue
    const from = onlineSince.get(node)
    const comesOnline = event === 'up' || event === 'resume'
    if (comesOnline && from === undefined) onlineSince.set(node, t)
    else if (!comesOnline && from !== undefined) {
      row.push([from, t])
      onlineSince.delete(node)
    }
  }
  for (const [node, from] of onlineSince) rows.get(node)?.push([from, endMs])
  return [...rows.values()]
}
