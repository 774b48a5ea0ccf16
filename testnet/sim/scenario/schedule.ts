/**
 * Builds a scenario's churn schedule from the churn of each population (a class of identical nodes), the diurnal cycle
 * and the faults.
 */
import { placeNodes } from './placement.ts'
import { Purpose, Stream } from '../math/random.ts'
import type { ChurnModule, Session } from './modules.ts'
import { durationMs, type NodeClass, nodeCount, type Scenario } from './scenario.ts'
import { applyFaults, arrivals, type FaultOptions } from './faults.ts'
import { drawSlotHistories, type SlotHistories } from '../churn/lives.ts'
import { eventsOf, type Schedule, scheduleHead } from '../churn/schedule.ts'
import { ScheduleError } from '../churn/schedule-file.ts'
import { arrivingAt, type Span, type Window } from '../churn/span.ts'
import { historiesOfSchedule } from '../churn/replay.ts'

export interface ScheduleExtras {
  /** A user-supplied churn module, which replaces all models and traces. */
  churn?: ChurnModule | undefined
  /** Region of each node. @default as the scenario places them */
  regions?: ArrayLike<number>
}

/**
 * Generates the schedule of one run. Each node has its own random stream, so adding a fault, a population or a node
 * does not change any other node's timeline. Populations that share a recorded schedule (a trace) take consecutive
 * ranges of its nodes.
 * @throws ScheduleError if a trace has too few nodes or is too short, or a fault is impossible
 */
export function scheduleOf(scenario: Scenario, seed: number, extras: ScheduleExtras = {}): Schedule {
  const nodes = nodeCount(scenario)
  const endMs = durationMs(scenario)
  const options: FaultOptions = { nodes, seed, regions: extras.regions ?? placeNodes(scenario, seed).region }
  const crowdArrivals = arrivals(scenario.faults, options)
  const timelines =
    extras.churn === undefined
      ? drawAllTimelines(scenario, seed, crowdArrivals)
      : customTimelines(scenario, seed, extras.churn, crowdArrivals)
  const spansWithFaults = applyFaults(timelines.spans, scenario.faults, options)
  const name = extras.churn === undefined ? nameOf(scenario) : 'own churn module'
  return { ...scheduleHead(name, seed, endMs, timelines.classes, timelines.zones), ...eventsOf(spansWithFaults, endMs) }
}

function nameOf({ churn, population, faults }: Scenario): string {
  const usedSpecs = churn.filter((_, index) => population.some((each) => each.churn === index))
  const names = usedSpecs.map((spec) => (spec.type === 'model' ? spec.model.name : spec.schedule.model))
  return [...(names.length === 0 ? ['none'] : names), ...faults.map(({ kind }) => kind)].join(' + ')
}

/** The online timelines of all populations, in order. */
function drawAllTimelines(scenario: Scenario, seed: number, crowdArrivals: ReadonlyMap<number, number>): SlotHistories {
  const all: SlotHistories = { spans: [], classes: [], zones: [] }
  const usedTraceNodes = new Map<number, number>()
  const zoneBase = new Map<number, number>()
  let zones = 0
  for (const [population, nodeClass] of scenario.population.entries()) {
    const firstNode = all.classes.length
    const timelines = drawPopulation(scenario, {
      seed,
      population,
      nodeClass,
      firstNode,
      crowdArrivals,
      usedTraceNodes
    })
    const zoneCount = timelines.zones.reduce((most, zone) => Math.max(most, zone + 1), 0)
    const spec = scenario.churn[nodeClass.churn]
    // Populations with the same model share its failure zones. Gangs (groups of nodes that fail together) belong to a
    // single population.
    const isShared = spec?.type === 'model' && spec.model.zones !== undefined
    const base = (isShared ? zoneBase.get(nodeClass.churn) : undefined) ?? zones
    if (isShared) zoneBase.set(nodeClass.churn, base)
    zones = Math.max(zones, base + (isShared ? (spec.model.zones ?? []).length : zoneCount))
    // Avoid `push(...)`: a call accepts only about 100,000 arguments.
    for (const spans of timelines.spans) all.spans.push(spans)
    for (const index of timelines.classes) all.classes.push(index)
    for (const zone of timelines.zones) all.zones.push(zone === -1 ? -1 : base + zone)
  }
  return all
}

interface PopulationContext {
  seed: number
  population: number
  nodeClass: NodeClass
  firstNode: number
  crowdArrivals: ReadonlyMap<number, number>
  /** The number of nodes already taken from each recorded schedule. */
  usedTraceNodes: Map<number, number>
}

function drawPopulation(
  scenario: Scenario,
  { seed, population, nodeClass, firstNode, crowdArrivals, usedTraceNodes }: PopulationContext
): SlotHistories {
  const { count, churn } = nodeClass
  const endMs = durationMs(scenario)
  const arrival = (node: number): number | undefined => crowdArrivals.get(node)
  const spec = scenario.churn[churn]
  if (spec === undefined) {
    const classes = Array.from({ length: count }, () => -1)
    const spans = classes.map((_, offset) => [onlineSpan(arrival(firstNode + offset) ?? 0, endMs)])
    return { spans, classes, zones: [...classes] }
  }
  if (spec.type === 'model') {
    const { diurnal } = scenario
    return drawSlotHistories(spec.model, {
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
  const from = usedTraceNodes.get(churn) ?? 0
  usedTraceNodes.set(churn, from + count)
  const window = spec.type === 'trace' ? traceWindow(spec.schedule, seed, endMs) : { from: 0, to: endMs }
  const timelines = historiesOfSchedule(spec.schedule, from, count, window)
  return {
    ...timelines,
    spans: timelines.spans.map((spans, offset) => withArrival(spans, arrival(firstNode + offset)))
  }
}

/** The id of the random stream for trace windows. It is below the stream ids of all nodes, zones and failure causes. */
const WINDOW_STREAM = -2_100_000_000

/**
 * Picks the window of a trace that a run replays, with a start position drawn from the seed. All traces of a run start
 * at the same relative position, so that traces recorded in parallel stay aligned. A trace as long as the run has only
 * one window, and a shorter one is rejected when it is read.
 */
function traceWindow({ durationMs: coveredMs }: Schedule, seed: number, lengthMs: number): Window {
  const fraction = new Stream(seed, Purpose.churn, WINDOW_STREAM).uniform()
  const from = Math.floor(fraction * Math.max(0, coveredMs - lengthMs + 1))
  return { from, to: from + lengthMs }
}

function onlineSpan(from: number, to: number): Span {
  return { from, to, identity: 0, crash: false }
}

function withArrival(spans: Span[], atMs: number | undefined): Span[] {
  return atMs === undefined ? spans : arrivingAt(spans, atMs)
}

/** The timelines produced by the user's churn module. */
function customTimelines(
  scenario: Scenario,
  seed: number,
  churn: ChurnModule,
  crowdArrivals: ReadonlyMap<number, number>
): SlotHistories {
  const endMs = durationMs(scenario)
  const names = scenario.population.flatMap(({ name, count }) => Array.from({ length: count }, () => name))
  const spans = names.map((className, node) => {
    const stream = new Stream(seed, Purpose.churn, node)
    return withArrival(
      spansOf(churn({ node, className, durationMs: endMs, stream }), node, endMs),
      crowdArrivals.get(node)
    )
  })
  const unassigned = names.map(() => -1)
  return { spans, classes: unassigned, zones: [...unassigned] }
}

function spansOf(sessions: Iterable<Session>, node: number, endMs: number): Span[] {
  const spans: Span[] = []
  let previousEndMs = 0
  let identity = 0
  for (const { fromMs, toMs, end = 'crash', rotates = false } of sessions) {
    const from = Math.round(fromMs)
    const to = Math.round(Math.min(toMs, endMs))
    if (from >= endMs) break
    if (!(from >= previousEndMs && to > from))
      throw new ScheduleError(
        `the churn module gives node ${node} a session from ${fromMs} to ${toMs} ms after one that ends at ${previousEndMs} ms; sessions come in order, end after they begin, and do not overlap`
      )
    spans.push({ from, to, identity, crash: end === 'crash' })
    previousEndMs = to
    if (rotates) identity++
  }
  return spans
}
