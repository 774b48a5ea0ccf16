/**
 * Samples the session history of each slot in a population from a churn model. A slot holds one node at a time; a new
 * node may replace one that has left.
 */
import { Purpose, Stream } from '../math/random.ts'
import { type Diurnal, correctForWave, Wave } from './diurnal.ts'
import type { ChurnClass, ChurnModel, Domain } from './model.ts'
import { fromZero, intersectWithUptime, sampleSessions, type Span } from './span.ts'

/** Session histories. Each array has one entry per slot. */
export interface SlotHistories {
  spans: Span[][]
  /** Index into the model's classes. */
  classes: number[]
  /** The index of the slot's failure domain (a zone, or a gang of consecutive slots that fail together), or -1. */
  zones: number[]
}

/** `firstNode`, `population` and `domain` give each population of a run its own random streams. */
export interface SlotHistoriesOptions {
  nodes: number
  durationMs: number
  seed: number
  diurnal?: Diurnal | undefined
  /** The run-wide index of the first slot. @default 0 */
  firstNode?: number
  /** The population's index in the run. @default 0 */
  population?: number
  /** The model's index in the run. Populations with the same model share its zones. @default 0 */
  domain?: number
  /** Returns when a slot is first occupied, given its run-wide index, or undefined if it is occupied from the start. */
  arrival?: (node: number) => number | undefined
}

/** The days of warm-up before the run, so that the diurnal wave is already in effect at time 0. */
const WARM_UP_DAYS = 3

/**
 * Samples the histories in steady state: as many nodes are online at time 0 as later, each partway through a session.
 */
export function drawSlotHistories(model: ChurnModel, options: SlotHistoriesOptions): SlotHistories {
  const {
    nodes,
    durationMs,
    seed,
    diurnal,
    firstNode = 0,
    population = 0,
    domain = 0,
    arrival = () => undefined
  } = options
  const classes = assignClasses(model, nodes, seed, population)
  const { zoneOf, domains } = failureDomains(model, nodes, (index) => {
    const stream = model.gang === undefined ? -2 - index - 10_000 * domain : -1_000_000_000 - firstNode - index
    return new Stream(seed, Purpose.churn, stream)
  })
  const domainUpSpans = domains.map(({ up, down, stream }) =>
    sampleSessions({ name: '', share: 1, on: up, off: down, returns: 1, crashes: 1 }, { endMs: durationMs }, stream)
  )
  const wave = diurnal === undefined ? undefined : new Wave(diurnal)
  const correctedClasses = wave === undefined ? model.classes : model.classes.map((each) => correctForWave(each, wave))
  const spans = classes.map((classIndex, slot) => {
    const node = firstNode + slot
    const history = drawHistory(correctedClasses[classIndex] as ChurnClass, {
      durationMs,
      wave,
      arrival: arrival(node),
      stream: new Stream(seed, Purpose.churn, node),
      causeOf: causesOf(model.classes[classIndex] as ChurnClass, seed, node)
    })
    const zone = zoneOf[slot] as number
    return zone === -1 ? history : intersectWithUptime(history, domainUpSpans[zone] as Span[])
  })
  return { spans, classes, zones: zoneOf }
}

interface HistoryOptions {
  durationMs: number
  wave: Wave | undefined
  arrival: number | undefined
  stream: Stream
  causeOf: (() => string) | undefined
}

/**
 * Returns a sampler of crash causes, weighted by their counts. It has its own random stream, so it does not affect
 * other draws.
 */
function causesOf({ causes }: ChurnClass, seed: number, node: number): (() => string) | undefined {
  if (causes === undefined) return undefined
  const stream = new Stream(seed, Purpose.churn, -1_500_000_000 - node)
  const total = causes.reduce((sum, [, count]) => sum + count, 0)
  return () => {
    let remaining = stream.below(total)
    return causes.find(([, count]) => (remaining -= count) < 0)?.[0] ?? ''
  }
}

function drawHistory(churnClass: ChurnClass, { durationMs, wave, arrival, stream, causeOf }: HistoryOptions): Span[] {
  if (arrival !== undefined)
    return sampleSessions(churnClass, { beginMs: arrival, endMs: durationMs, fresh: true, wave, causeOf }, stream)
  const beginMs = wave === undefined ? 0 : -WARM_UP_DAYS * wave.periodMs
  return fromZero(sampleSessions(churnClass, { beginMs, endMs: durationMs, wave, causeOf }, stream))
}

/** Probability that a node of a class is online at a random moment. */
export function availability({ on, off }: ChurnClass): number {
  return on === undefined || off === undefined ? 1 : on.mean / (on.mean + off.mean)
}

/**
 * Assigns a class to each slot. A class's share refers to the online nodes, so a class that is often offline needs more
 * slots.
 */
function assignClasses({ classes }: ChurnModel, nodes: number, seed: number, population: number): number[] {
  const weights = classes.map((each) => each.share / availability(each))
  const total = weights.reduce((sum, weight) => sum + weight, 0)
  const classEnds = weights.map((_, index) => {
    const sum = weights.slice(0, index + 1).reduce((all, each) => all + each, 0)
    return Math.round((nodes * sum) / total)
  })
  const assigned = classEnds.flatMap((end, index) =>
    Array.from({ length: end - (classEnds[index - 1] ?? 0) }, () => index)
  )
  return new Stream(seed, Purpose.churn, population === 0 ? -1 : -1_000_000 - population).shuffle(assigned)
}

interface DomainWithStream extends Domain {
  stream: Stream
}

/** Assigns slots to failure domains: to zones round-robin, or to gangs of `size` consecutive slots. */
function failureDomains(
  { zones, gang }: ChurnModel,
  nodes: number,
  streamOf: (index: number) => Stream
): { zoneOf: number[]; domains: DomainWithStream[] } {
  const size = gang?.size ?? 1
  const count = zones?.length ?? (gang === undefined ? 0 : Math.ceil(nodes / size))
  const zoneOf = Array.from({ length: nodes }, (_, slot) => {
    if (count === 0) return -1
    return zones === undefined ? Math.floor(slot / size) : slot % count
  })
  const domains = Array.from({ length: count }, (_, index) => ({
    ...((zones?.[index] ?? gang) as Domain),
    stream: streamOf(zones === undefined ? index * size : index)
  }))
  return { zoneOf, domains }
}
