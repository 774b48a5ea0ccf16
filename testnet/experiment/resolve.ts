/**
 * Turns a scenario file into the `Scenario` that the simulator runs: units become numbers, names indices, and defaults
 * are filled in.
 */
import { type ClaimedGpu, parseClaimedGpus } from '../../protocol/fit/gpu-grammar.ts'
import { UsageError } from '../../node/app/command/errors.ts'
import type { FieldPath } from '../../node/core/text/schema-fields.ts'
import { REGIONS } from '../sim/net/latency.ts'
import type { GossipOptions } from '../sim/scenario/gossip-options.ts'
import { KAD_NETWORKS } from '../sim/scenario/kad-networks.ts'
import type { KadOptions } from '../sim/scenario/kad-options.ts'
import type * as sim from '../sim/scenario/scenario.ts'
import { churnSpec } from './churn-spec.ts'
import { Files } from './files.ts'
import type {
  AdversaryFile,
  ChurnFile,
  FaultFile,
  LatencyFile,
  NodeClassFile,
  PricesFile,
  ScenarioFile
} from './schema.ts'
import { bytesPerMs, part, sizeBytes, timeMs } from './units.ts'
import { workloadSpec } from './workload-spec.ts'

/** Says where a field stands (file, line and field), for error messages. */
export type LocateField = (path: FieldPath) => string

/** A `LocateField` for scenarios whose file is no longer at hand: it gives the field's path alone. */
export function fieldPath(path: FieldPath): string {
  return path.join('.')
}

/** Runs of each cell if neither the file nor the command line says how many. */
export const DEFAULT_REPLICATIONS = 3

/**
 * Resolves a scenario file's content. Files that it names, such as traces and matrices, are read here.
 * @param folder what paths in the scenario are relative to
 * @throws UsageError naming the field and what is accepted
 */
export function resolveScenario(
  file: ScenarioFile,
  folder: string,
  at: LocateField
): { scenario: sim.Scenario; files: Files } {
  const files = new Files(folder)
  const { init = '0ms', transition = '0ms', measure } = file.phases
  const churn = new ChurnList(files)
  const { latency = 'regions8', loss = 0 } = file.network ?? {}
  const classes = classesOf(file)
  const scenario: sim.Scenario = {
    name: file.name,
    level: file.level ?? 'S',
    seed: file.seed ?? 1,
    phases: { initMs: timeMs(init), transitionMs: timeMs(transition), measureMs: timeMs(measure) },
    population: classes.map((each, index) => {
      const own: FieldPath = Array.isArray(file.population) ? ['population', index] : ['population']
      const where: FieldPath = each.churn === undefined ? ['churn'] : [...own, 'churn']
      return nodeClass(each, churn.index(each.churn ?? file.churn, at(where)), (field) => at([...own, field]))
    }),
    churn: churn.specs,
    network: { latency: latencySpec(latency, files, at), loss: part(loss) },
    protocol: protocolOptions(file),
    workload: workloadSpec(file.workload, files, at),
    faults: (file.faults ?? []).map(faultSpec),
    adversaries: (file.adversary ?? []).map(adversarySpec),
    modules: modulesOf(file, files, at),
    ...(file.prices === undefined ? {} : { prices: pricesSpec(file.prices) }),
    ...(file.diurnal === undefined
      ? {}
      : { diurnal: { periodMs: timeMs(file.diurnal.period ?? '1d'), depth: part(file.diurnal.depth) } })
  }
  return { scenario, files }
}

function classesOf({ population }: ScenarioFile): NodeClassFile[] {
  return typeof population === 'number' ? [{ class: 'node', count: population }] : population
}

/** The scenario's different churn specifications, in order of their first use. Classes refer to them by index. */
class ChurnList {
  readonly specs: sim.ChurnSpec[] = []
  readonly #known = new Map<string, number>()
  readonly #files: Files

  constructor(files: Files) {
    this.#files = files
  }

  /** Index of a specification, which is added if it is new; -1 for no churn. */
  index(given: ChurnFile | undefined, at: string): number {
    const key = JSON.stringify(given ?? 'none')
    const known = this.#known.get(key)
    if (known !== undefined) return known
    const spec = churnSpec(given, this.#files, at)
    const index = spec === undefined ? -1 : this.specs.push(spec) - 1
    this.#known.set(key, index)
    return index
  }
}

function nodeClass(given: NodeClassFile, churn: number, at: (field: string) => string): sim.NodeClass {
  const { bandwidth = 'unlimited', region, nat = 'public', relays, gpu, price = 1 } = given
  const { up, down } = typeof bandwidth === 'string' ? { up: bandwidth, down: bandwidth } : bandwidth
  return {
    name: given.class,
    count: given.count,
    upBytesPerMs: bytesPerMs(up),
    downBytesPerMs: bytesPerMs(down),
    region: regionIndex(region),
    nat: typeof nat === 'string' ? nat : natMix(nat),
    churn,
    ...(relays === undefined ? {} : { relayBytesPerMs: relays === 'none' ? 0 : bytesPerMs(relays) }),
    ...(gpu === undefined ? {} : { gpu: gpuOf(gpu, price, at('gpu')) })
  }
}

function natMix(given: Exclude<NodeClassFile['nat'], string | undefined>): sim.NatMix {
  const { public: open = 0, easy = 0, hard = 0, blocked = 0 } = given
  return { public: part(open), easy: part(easy), hard: part(hard), blocked: part(blocked) }
}

function gpuOf(text: string, price: number, at: string): NonNullable<sim.NodeClass['gpu']> {
  let claimed: ClaimedGpu[]
  try {
    claimed = parseClaimedGpus(text)
  } catch (cause) {
    throw new UsageError(`${at}: ${(cause as Error).message}`, '', { cause })
  }
  const [{ model, vramMib } = { model: '', vramMib: 0 }] = claimed
  if (claimed.some((unit) => unit.model !== model || unit.vramMib !== vramMib))
    throw new UsageError(`${at}: '${text}' is not accepted; use one kind of GPU for each class`)
  return { model, vramMib, units: claimed.length, microPerGpuHour: Math.round(price * 1e6) }
}

function regionIndex(region: NodeClassFile['region']): number {
  if (region === undefined) return -1
  return typeof region === 'number' ? region : REGIONS.indexOf(region)
}

/** Standard deviation of the logarithm of a factor on each delay. */
const DEFAULT_JITTER = 0.1

function latencySpec(given: LatencyFile, files: Files, at: LocateField): sim.LatencySpec {
  if (given === 'regions8') return { type: 'regions8', jitter: DEFAULT_JITTER }
  const place = at(['network', 'latency'])
  switch (given.type) {
    case 'regions8':
      return { type: 'regions8', jitter: given.jitter ?? DEFAULT_JITTER }
    case 'constant':
      return { type: 'constant', ms: timeMs(given.delay) }
    case 'uniform': {
      const leastMs = timeMs(given.least)
      const mostMs = timeMs(given.most)
      if (mostMs < leastMs)
        throw new UsageError(
          `${at(['network', 'latency', 'most'])}: ${given.most} is not accepted; use a time of at least ${given.least}`
        )
      return { type: 'uniform', leastMs, mostMs }
    }
    case 'coordinates': {
      const points = files.rows(given.file, place, 3).map(([x = 0, y = 0, height = 0]) => [x, y, height] as const)
      return { type: 'coordinates', jitter: given.jitter ?? DEFAULT_JITTER, points }
    }
    case 'matrix': {
      const factor = (given.unit === 's' ? 1000 : 1) * (given.of === 'rtt' ? 0.5 : 1)
      const delaysMs = files.rows(given.file, place).map((row) => row.map((value) => value * factor))
      if (delaysMs.length !== delaysMs[0]?.length)
        throw new UsageError(
          `${place}: ${given.file} has ${delaysMs.length} rows of ${delaysMs[0]?.length}; the matrix must be square`
        )
      return { type: 'matrix', jitter: given.jitter ?? DEFAULT_JITTER, delaysMs }
    }
    default:
      return given satisfies never
  }
}

/** By which part a provider changes its price at a time. */
const DEFAULT_PRICE_STEP = 0.1

function pricesSpec({ every, step = DEFAULT_PRICE_STEP, least = 0 }: PricesFile): sim.PricesSpec {
  return { everyMs: timeMs(every), step: part(step), leastMicroPerGpuHour: Math.round(least * 1e6) }
}

function protocolOptions({ protocol = {} }: ScenarioFile): sim.Scenario['protocol'] {
  const { kad = {}, gossip = {}, swarm } = protocol
  const kadOptions: Partial<KadOptions> = {
    ...(kad.like === undefined ? {} : KAD_NETWORKS[kad.like]),
    ...withoutUndefined({
      k: kad.k,
      alpha: kad.alpha,
      resiliency: kad.resiliency === 'all' ? Infinity : kad.resiliency,
      timeoutMs: convert(kad.timeout, timeMs),
      dialLimitMs: convert(kad.dialLimit, timeMs),
      lookupTimeoutMs: convert(kad.lookupTimeout, timeMs),
      requestBytes: convert(kad.request, sizeBytes),
      answerBytes: convert(kad.answer, sizeBytes)
    })
  }
  const gossipOptions: Partial<GossipOptions> = withoutUndefined({
    d: gossip.d,
    dLow: gossip.dLow,
    dHigh: gossip.dHigh,
    dLazy: gossip.dLazy,
    dOut: gossip.dOut,
    gossipFactor: convert(gossip.factor, part),
    heartbeatMs: convert(gossip.heartbeat, timeMs),
    historyLength: gossip.history,
    historyGossip: gossip.historyGossip,
    pruneBackoffMs: convert(gossip.pruneBackoff, timeMs),
    seenTtlMs: convert(gossip.seen, timeMs),
    idontwantBytes: gossip.idontwant === 'never' ? Infinity : convert(gossip.idontwant, sizeBytes),
    floodPublish: gossip.floodPublish,
    validationMs: convert(gossip.validation, timeMs),
    dials: gossip.dials,
    maxLinks: gossip.links
  })
  return {
    kad: kadOptions,
    gossip: gossipOptions,
    ...(swarm === undefined ? {} : { heartbeatMs: timeMs(swarm.heartbeat) })
  }
}

function faultSpec(given: FaultFile): sim.FaultSpec {
  const atMs = timeMs(given.at)
  switch (given.kind) {
    case 'mass-leave': {
      const back = given.back === undefined ? {} : { backAfterMs: timeMs(given.back) }
      return { kind: given.kind, atMs, part: part(given.part), how: given.how ?? 'crash', ...back }
    }
    case 'flash-crowd':
      return { kind: given.kind, atMs, part: part(given.part), overMs: timeMs(given.over ?? '1m') }
    case 'regional-outage':
      return { kind: given.kind, atMs, region: regionIndex(given.region), forMs: timeMs(given.for) }
    case 'partition':
      return { kind: given.kind, atMs, forMs: timeMs(given.for), part: part(given.part) }
    case 'rolling-upgrade':
      return { kind: given.kind, atMs, overMs: timeMs(given.over), downMs: timeMs(given.down) }
    default:
      return given satisfies never
  }
}

function adversarySpec(given: AdversaryFile): sim.AdversarySpec {
  switch (given.kind) {
    case 'sybil':
      return {
        kind: given.kind,
        part: part(given.part),
        target: given.target ?? 0,
        ...withoutUndefined({ tries: given.tries })
      }
    case 'eclipse':
      return { kind: given.kind, identities: given.identities, victim: given.victim ?? 0 }
    default:
      return { kind: given.kind, part: part(given.part) }
  }
}

function modulesOf({ modules = {} }: ScenarioFile, files: Files, at: LocateField): sim.ModuleSpec {
  const entries = Object.entries(withoutUndefined(modules)).map(([name, path]) => {
    files.text(path as string, at(['modules', name]))
    return [name, files.resolve(path as string)]
  })
  return Object.fromEntries(entries) as sim.ModuleSpec
}

function convert<A, B>(value: A | undefined, change: (value: A) => B): B | undefined {
  return value === undefined ? undefined : change(value)
}

/** A copy without the properties that are undefined. */
function withoutUndefined<T extends object>(object: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as {
    [K in keyof T]?: Exclude<T[K], undefined>
  }
}
