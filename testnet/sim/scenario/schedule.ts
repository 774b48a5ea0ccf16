/** Makes the schedule of a scenario from the churn of each population, the daily wave and the faults. */
import { placeNodes } from './placement.ts'
import { Purpose, Stream } from '../math/random.ts'
import type { ChurnModule, Session } from './modules.ts'
import { durationMs, type NodeClass, nodeCount, type Scenario } from './scenario.ts'
import { applyFaults, arrivals, type FaultOptions } from './faults.ts'
import { drawLives, type Lives } from '../churn/lives.ts'
import { eventsOf, type Schedule, scheduleHead } from '../churn/schedule.ts'
import { ScheduleError } from '../churn/schedule-file.ts'
import { arrivingAt, type Span, type Window } from '../churn/span.ts'
import { livesOfSchedule } from '../churn/replay.ts'

export interface ScheduleExtras {
  /** The user's own churn module, which replaces all models and traces. */
  churn?: ChurnModule | undefined
  /** Region of each node. @default as the scenario places them */
  regions?: ArrayLike<number>
}

/**
 * Draws the schedule of one run. Each node has its own random stream, so a fault, another population or one more node
 * does not change the life of any other node. Populations with the same schedule (a trace) take its places one after
 * the other.
 * @throws ScheduleError if a trace has too few places or is too short, or a fault is impossible
 */
export function scheduleOf(scenario: Scenario, seed: number, extras: ScheduleExtras = {}): Schedule {
  const nodes = nodeCount(scenario)
  const endMs = durationMs(scenario)
  const options: FaultOptions = { nodes, seed, regions: extras.regions ?? placeNodes(scenario, seed).region }
  const crowd = arrivals(scenario.faults, options)
  const lives =
    extras.churn === undefined ? drawAll(scenario, seed, crowd) : ownLives(scenario, seed, extras.churn, crowd)
  const after = applyFaults(lives.spans, scenario.faults, options)
  const name = extras.churn === undefined ? nameOf(scenario) : 'own churn module'
  return { ...scheduleHead(name, seed, endMs, lives.classes, lives.zones), ...eventsOf(after, endMs) }
}

function nameOf({ churn, population, faults }: Scenario): string {
  const used = churn.filter((_, index) => population.some((each) => each.churn === index))
  const names = used.map((spec) => (spec.type === 'model' ? spec.model.name : spec.schedule.model))
  return [...(names.length === 0 ? ['none'] : names), ...faults.map(({ kind }) => kind)].join(' + ')
}

/** The lives of all populations, in their order. */
function drawAll(scenario: Scenario, seed: number, crowd: ReadonlyMap<number, number>): Lives {
  const all: Lives = { spans: [], classes: [], zones: [] }
  const taken = new Map<number, number>()
  const zoneBase = new Map<number, number>()
  let zones = 0
  for (const [population, each] of scenario.population.entries()) {
    const firstNode = all.classes.length
    const lives = drawPopulation(scenario, { seed, population, each, firstNode, crowd, taken })
    const used = lives.zones.reduce((most, zone) => Math.max(most, zone + 1), 0)
    const spec = scenario.churn[each.churn]
    // Populations of one model share its zones. Gangs belong to one population each.
    const isShared = spec?.type === 'model' && spec.model.zones !== undefined
    const base = (isShared ? zoneBase.get(each.churn) : undefined) ?? zones
    if (isShared) zoneBase.set(each.churn, base)
    zones = Math.max(zones, base + (isShared ? (spec.model.zones ?? []).length : used))
    // Not `push(...)`: a call takes no more than about 100,000 arguments.
    for (const spans of lives.spans) all.spans.push(spans)
    for (const index of lives.classes) all.classes.push(index)
    for (const zone of lives.zones) all.zones.push(zone === -1 ? -1 : base + zone)
  }
  return all
}

interface Drawing {
  seed: number
  population: number
  each: NodeClass
  firstNode: number
  crowd: ReadonlyMap<number, number>
  /** How many places of each schedule are taken. */
  taken: Map<number, number>
}

function drawPopulation(scenario: Scenario, { seed, population, each, firstNode, crowd, taken }: Drawing): Lives {
  const { count, churn } = each
  const endMs = durationMs(scenario)
  const arrival = (node: number): number | undefined => crowd.get(node)
  const spec = scenario.churn[churn]
  if (spec === undefined) {
    const classes = Array.from({ length: count }, () => -1)
    const spans = classes.map((_, place) => [always(arrival(firstNode + place) ?? 0, endMs)])
    return { spans, classes, zones: [...classes] }
  }
  if (spec.type === 'model') {
    const { diurnal } = scenario
    return drawLives(spec.model, {
      nodes: count,
      durationMs: endMs,
      seed,
      diurnal,
      firstNode,
      population,
      domain: churn,
      arrival
    })
  }
  const from = taken.get(churn) ?? 0
  taken.set(churn, from + count)
  const window = spec.type === 'trace' ? traceWindow(spec.schedule, seed, endMs) : { from: 0, to: endMs }
  const lives = livesOfSchedule(spec.schedule, from, count, window)
  return { ...lives, spans: lives.spans.map((spans, place) => withArrival(spans, arrival(firstNode + place))) }
}

/** Number of the random stream for the windows of traces. It is below those of all nodes, zones and causes. */
const WINDOW_STREAM = -2_100_000_000

/**
 * The part of a trace that a run takes: any of its length, drawn by the seed. All traces of a run are entered at the
 * same part of their length, so that traces recorded side by side stay side by side. A trace that is as long as the run
 * has one window only, and one that is shorter is refused when it is read.
 */
function traceWindow({ durationMs: coveredMs }: Schedule, seed: number, lengthMs: number): Window {
  const part = new Stream(seed, Purpose.churn, WINDOW_STREAM).uniform()
  const from = Math.floor(part * Math.max(0, coveredMs - lengthMs + 1))
  return { from, to: from + lengthMs }
}

function always(from: number, to: number): Span {
  return { from, to, identity: 0, crash: false }
}

function withArrival(spans: Span[], atMs: number | undefined): Span[] {
  return atMs === undefined ? spans : arrivingAt(spans, atMs)
}

/** The lives that the user's churn module gives. */
function ownLives(scenario: Scenario, seed: number, churn: ChurnModule, crowd: ReadonlyMap<number, number>): Lives {
  const endMs = durationMs(scenario)
  const names = scenario.population.flatMap(({ name, count }) => Array.from({ length: count }, () => name))
  const spans = names.map((className, node) => {
    const stream = new Stream(seed, Purpose.churn, node)
    return withArrival(spansOf(churn({ node, className, durationMs: endMs, stream }), node, endMs), crowd.get(node))
  })
  const none = names.map(() => -1)
  return { spans, classes: none, zones: [...none] }
}

function spansOf(own: Iterable<Session>, node: number, endMs: number): Span[] {
  const spans: Span[] = []
  let before = 0
  let identity = 0
  for (const { fromMs, toMs, end = 'crash', rotates = false } of own) {
    const from = Math.round(fromMs)
    const to = Math.round(Math.min(toMs, endMs))
    if (from >= endMs) break
    if (!(from >= before && to > from))
      throw new ScheduleError(
        `the churn module gives node ${node} a session from ${fromMs} to ${toMs} ms after one that ends at ${before} ms; sessions come in order, end after they begin, and do not overlap`
      )
    spans.push({ from, to, identity, crash: end === 'crash' })
    before = to
    if (rotates) identity++
  }
  return spans
}
