/**
 * Converts a scenario file into the `Scenario` that the simulator runs: parses values with units, replaces names with
 * indices, and fills in defaults.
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
import { bytesPerMs, parseFraction, sizeBytes, timeMs } from './units.ts'
import { workloadSpec } from './workload-spec.ts'

/** Returns a field's location (file, line and path), for error messages. */
export type LocateField = (path: FieldPath) => string

/** A `LocateField` for when the source file is unavailable. It returns only the field's path. */
export function fieldPath(path: FieldPath): string {
  return path.join('.')
}

/** The default number of runs for each parameter combination of a sweep. */
export const DEFAULT_REPLICATIONS = 3

/**
 * Resolves a scenario file's contents, and reads the files that it refers to, such as traces and matrices.
 * @param folder the base directory for paths in the scenario
 * @throws UsageError that names the field and the accepted values
 */
export function resolveScenario(
  file: ScenarioFile,
  folder: string,
  locate: LocateField
): { scenario: sim.Scenario; files: Files } {
  const files = new Files(folder)
  const { init = '0ms', transition = '0ms', measure } = file.phases
  const churn = new ChurnList(files)
  const { latency = 'regions8', loss = 0, private: isPrivate } = file.network ?? {}
  const classes = classesOf(file)
  const scenario: sim.Scenario = {
    name: file.name,
    level: file.level ?? 'S',
    seed: file.seed ?? 1,
    phases: { initMs: timeMs(init), transitionMs: timeMs(transition), measureMs: timeMs(measure) },
    population: classes.map((each, index) => {
      const classPath: FieldPath = Array.isArray(file.population) ? ['population', index] : ['population']
      const churnPath: FieldPath = each.churn === undefined ? ['churn'] : [...classPath, 'churn']
      return nodeClass(each, churn.index(each.churn ?? file.churn, locate(churnPath)), (field) =>
        locate([...classPath, field])
      )
    }),
    churn: churn.specs,
    network: {
      latency: latencySpec(latency, files, locate),
      loss: parseFraction(loss),
      ...withoutUndefined({ isPrivate })
    },
    protocol: protocolOptions(file),
    workload: {},
    faults: (file.faults ?? []).map(faultSpec),
    adversaries: (file.adversary ?? []).map(adversarySpec),
    modules: modulesOf(file, files, locate),
    ...(file.prices === undefined ? {} : { prices: pricesSpec(file.prices) }),
    ...(file.diurnal === undefined
      ? {}
      : { diurnal: { periodMs: timeMs(file.diurnal.period ?? '1d'), depth: parseFraction(file.diurnal.depth) } })
  }
  // A job trace is fitted to the population and the phases.
  scenario.workload = workloadSpec(file.workload, scenario, files, locate)
  return { scenario, files }
}

function classesOf({ population }: ScenarioFile): NodeClassFile[] {
  return typeof population === 'number' ? [{ class: 'node', count: population }] : population
}

/** The scenario's distinct churn specifications, in order of first use. Classes refer to them by index. */
class ChurnList {
  readonly specs: sim.ChurnSpec[] = []
  readonly #indexByKey = new Map<string, number>()
  readonly #files: Files

  constructor(files: Files) {
    this.#files = files
  }

  /** Index of a specification, which is added if it is new; -1 for no churn. */
  index(config: ChurnFile | undefined, location: string): number {
    const key = JSON.stringify(config ?? 'none')
    const cachedIndex = this.#indexByKey.get(key)
    if (cachedIndex !== undefined) return cachedIndex
    const spec = churnSpec(config, this.#files, location)
    const index = spec === undefined ? -1 : this.specs.push(spec) - 1
    this.#indexByKey.set(key, index)
    return index
  }
}

function nodeClass(config: NodeClassFile, churn: number, locate: (field: string) => string): sim.NodeClass {
  const { bandwidth = 'unlimited', region, nat = 'public', relays, gpu, price = 1 } = config
  const { up, down } = typeof bandwidth === 'string' ? { up: bandwidth, down: bandwidth } : bandwidth
  return {
    name: config.class,
    count: config.count,
    upBytesPerMs: bytesPerMs(up),
    downBytesPerMs: bytesPerMs(down),
    region: regionIndex(region),
    nat: typeof nat === 'string' ? nat : natMix(nat),
    churn,
    ...(relays === undefined ? {} : { relayBytesPerMs: relays === 'none' ? 0 : bytesPerMs(relays) }),
    ...(gpu === undefined ? {} : { gpu: gpuOf(gpu, price, locate('gpu')) })
  }
}

function natMix(config: Exclude<NodeClassFile['nat'], string | undefined>): sim.NatMix {
  const { public: publicShare = 0, easy = 0, hard = 0, blocked = 0 } = config
  return {
    public: parseFraction(publicShare),
    easy: parseFraction(easy),
    hard: parseFraction(hard),
    blocked: parseFraction(blocked)
  }
}

function gpuOf(text: string, price: number, location: string): NonNullable<sim.NodeClass['gpu']> {
  let claimed: ClaimedGpu[]
  try {
    claimed = parseClaimedGpus(text)
  } catch (cause) {
    throw new UsageError(`${location}: ${(cause as Error).message}`, '', { cause })
  }
  const [{ model, vramMib } = { model: '', vramMib: 0 }] = claimed
  if (claimed.some((unit) => unit.model !== model || unit.vramMib !== vramMib))
    throw new UsageError(`${location}: '${text}' is not accepted; use one kind of GPU for each class`)
  return { model, vramMib, units: claimed.length, microPerGpuHour: Math.round(price * 1e6) }
}

function regionIndex(region: NodeClassFile['region']): number {
  if (region === undefined) return -1
  return typeof region === 'number' ? region : REGIONS.indexOf(region)
}

/** Each delay is multiplied by a log-normal factor. This is the default standard deviation of its logarithm. */
const DEFAULT_JITTER = 0.1

function latencySpec(config: LatencyFile, files: Files, locate: LocateField): sim.LatencySpec {
  if (config === 'regions8') return { type: 'regions8', jitter: DEFAULT_JITTER }
  const location = locate(['network', 'latency'])
  switch (config.type) {
    case 'regions8':
      return { type: 'regions8', jitter: config.jitter ?? DEFAULT_JITTER }
    case 'constant':
      return { type: 'constant', ms: timeMs(config.delay) }
    case 'uniform': {
      const leastMs = timeMs(config.least)
      const mostMs = timeMs(config.most)
      if (mostMs < leastMs)
        throw new UsageError(
          `${locate(['network', 'latency', 'most'])}: ${config.most} is not accepted; use a time of at least ${config.least}`
        )
      return { type: 'uniform', leastMs, mostMs }
    }
    case 'coordinates': {
      const points = files.rows(config.file, location, 3).map(([x = 0, y = 0, height = 0]) => [x, y, height] as const)
      return { type: 'coordinates', jitter: config.jitter ?? DEFAULT_JITTER, points }
    }
    case 'matrix': {
      const factor = (config.unit === 's' ? 1000 : 1) * (config.of === 'rtt' ? 0.5 : 1)
      const delaysMs = files.rows(config.file, location).map((row) => row.map((value) => value * factor))
      if (delaysMs.length !== delaysMs[0]?.length)
        throw new UsageError(
          `${location}: ${config.file} has ${delaysMs.length} rows of ${delaysMs[0]?.length}; the matrix must be square`
        )
      return { type: 'matrix', jitter: config.jitter ?? DEFAULT_JITTER, delaysMs }
    }
    default:
      return config satisfies never
  }
}

/** The default fraction by which a provider adjusts its price in each interval. */
const DEFAULT_PRICE_STEP = 0.1

function pricesSpec({ every, step = DEFAULT_PRICE_STEP, least = 0 }: PricesFile): sim.PricesSpec {
  return { everyMs: timeMs(every), step: parseFraction(step), leastMicroPerGpuHour: Math.round(least * 1e6) }
}

function protocolOptions({ protocol = {} }: ScenarioFile): sim.Scenario['protocol'] {
  const { kad = {}, gossip = {}, swarm } = protocol
  const kadOptions: Partial<KadOptions> = {
    ...(kad.like === undefined ? {} : KAD_NETWORKS[kad.like]),
    ...withoutUndefined({
      k: kad.k,
      alpha: kad.alpha,
      resiliency: kad.resiliency === 'all' ? Infinity : kad.resiliency,
      timeoutMs: mapDefined(kad.timeout, timeMs),
      dialLimitMs: mapDefined(kad.dialLimit, timeMs),
      lookupTimeoutMs: mapDefined(kad.lookupTimeout, timeMs),
      requestBytes: mapDefined(kad.request, sizeBytes),
      answerBytes: mapDefined(kad.answer, sizeBytes)
    })
  }
  const gossipOptions: Partial<GossipOptions> = withoutUndefined({
    d: gossip.d,
    dLow: gossip.dLow,
    dHigh: gossip.dHigh,
    dLazy: gossip.dLazy,
    dOut: gossip.dOut,
    gossipFactor: mapDefined(gossip.factor, parseFraction),
    heartbeatMs: mapDefined(gossip.heartbeat, timeMs),
    historyLength: gossip.history,
    historyGossip: gossip.historyGossip,
    pruneBackoffMs: mapDefined(gossip.pruneBackoff, timeMs),
    seenTtlMs: mapDefined(gossip.seen, timeMs),
    idontwantBytes: gossip.idontwant === 'never' ? Infinity : mapDefined(gossip.idontwant, sizeBytes),
    floodPublish: gossip.floodPublish,
    validationMs: mapDefined(gossip.validation, timeMs),
    dials: gossip.dials,
    maxLinks: gossip.links
  })
  return {
    kad: kadOptions,
    gossip: gossipOptions,
    ...(swarm === undefined ? {} : { heartbeatMs: timeMs(swarm.heartbeat) })
  }
}

/** Resolves a fault. Its "part" field is the fraction of nodes that it affects. */
function faultSpec(config: FaultFile): sim.FaultSpec {
  const atMs = timeMs(config.at)
  switch (config.kind) {
    case 'mass-leave': {
      const returnSpec = config.back === undefined ? {} : { backAfterMs: timeMs(config.back) }
      return { kind: config.kind, atMs, part: parseFraction(config.part), how: config.how ?? 'crash', ...returnSpec }
    }
    case 'flash-crowd':
      return { kind: config.kind, atMs, part: parseFraction(config.part), overMs: timeMs(config.over ?? '1m') }
    case 'regional-outage':
      return { kind: config.kind, atMs, region: regionIndex(config.region), forMs: timeMs(config.for) }
    case 'partition':
      return { kind: config.kind, atMs, forMs: timeMs(config.for), part: parseFraction(config.part) }
    case 'rolling-upgrade':
      return { kind: config.kind, atMs, overMs: timeMs(config.over), downMs: timeMs(config.down) }
    default:
      return config satisfies never
  }
}

function adversarySpec(config: AdversaryFile): sim.AdversarySpec {
  switch (config.kind) {
    case 'sybil':
      return {
        kind: config.kind,
        part: parseFraction(config.part),
        target: config.target ?? 0,
        ...withoutUndefined({ tries: config.tries })
      }
    case 'eclipse':
      return { kind: config.kind, identities: config.identities, victim: config.victim ?? 0 }
    default:
      return { kind: config.kind, part: parseFraction(config.part) }
  }
}

function modulesOf({ modules = {} }: ScenarioFile, files: Files, locate: LocateField): sim.ModuleSpec {
  const entries = Object.entries(withoutUndefined(modules)).map(([name, path]) => {
    files.text(path as string, locate(['modules', name]))
    return [name, files.resolve(path as string)]
  })
  return Object.fromEntries(entries) as sim.ModuleSpec
}

function mapDefined<A, B>(value: A | undefined, transform: (value: A) => B): B | undefined {
  return value === undefined ? undefined : transform(value)
}

/** A copy without the properties that are undefined. */
function withoutUndefined<T extends object>(object: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as {
    [K in keyof T]?: Exclude<T[K], undefined>
  }
}
