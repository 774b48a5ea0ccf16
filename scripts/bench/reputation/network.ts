/**
 * A network of 64 peers in which GPUs are short: the very machines that nodes run, with all their messages, over
 * simulated links. People ask again whenever their job found no free machine. Reputation needs days to grow, and days of
 * all messages take long, so the peers begin with the ledgers that the market without messages leaves them.
 */
import { quantile } from '../bench.ts'
import { MachinesPart } from '../../../testnet/sim/machines/part.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import { Run } from '../../../testnet/sim/run.ts'
import { type NodeClass, PLAIN_PLACE, type Scenario } from '../../../testnet/sim/scenario/scenario.ts'
import { EPOCH_AT } from '../../../testnet/sim/machines/times.ts'
import { named, PLAIN_JOBS } from '../../../testnet/sim/workload/jobs.ts'
import { ledgersAfter, type ReputationMarketResult } from './market.ts'
import { type Kind, kindsIn, SMALL_WORLD } from './worlds.ts'

export interface ReputationNetworkOptions {
  seed: number
  /** Leaves out everybody who gives nothing. */
  onlyGivers?: boolean
  /** Only the last three quarters count. */
  hours: number
  /** How old the network is when they begin. */
  days: number
  onHour?: (hour: number) => void
}

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
/** The givers' own demand, as a part of what their GPUs can do. */
const LOAD = 0.7
/** The reference GPU, so that an hour is an hour. */
const GPU = { model: 'V100', vramMib: 16_384, units: 1, microPerGpuHour: 0 }

/** Work that a user wants done. It is submitted as a new job whenever all machines were busy for half an hour. */
interface WorkRequest {
  node: number
  kind: Kind
  askedAt: number
  durationMs: number
}

export function runReputationNetwork(options: ReputationNetworkOptions): ReputationMarketResult {
  return new Network(options).run()
}

class Network {
  readonly #options: ReputationNetworkOptions
  readonly #kinds: Kind[]
  readonly #random: Stream
  readonly #part: MachinesPart
  readonly #run: Run
  readonly #endMs: number
  readonly #countsFrom: number
  /** By the id of the job that stands for it now. */
  readonly #requests = new Map<string, WorkRequest>()
  #open: WorkRequest[] = []
  #jobs = 0
  readonly #waits: number[] = []
  readonly #taken: Record<Kind, number> = { giver: 0, rider: 0, fake: 0, newcomer: 0 }
  #served = 0

  constructor(options: ReputationNetworkOptions) {
    this.#options = options
    const { seed, hours, days, onlyGivers = false } = options
    this.#kinds = kindsIn(SMALL_WORLD, onlyGivers)
    this.#random = new Stream(seed, Purpose.workload)
    this.#endMs = hours * HOUR_MS
    this.#countsFrom = this.#endMs / 4
    // Newcomers come last, so the others keep their numbers.
    const world = { ...SMALL_WORLD, counts: SMALL_WORLD.counts.filter(([kind]) => kind !== 'newcomer') }
    const ledgers = days === 0 ? [] : ledgersAfter({ seed, load: LOAD, days, onlyGivers, world, endAt: EPOCH_AT })
    this.#part = new MachinesPart({
      ledgerOf: (node) => ledgers[node],
      // The fakes belong to one attacker, who has one network.
      originOf: (node) => (this.#kinds[node] === 'fake' ? 'fakes' : `network ${node}`),
      onLine: ({ event, job = '' }) => {
        if (event === 'job:started') this.#started(job)
        if (event === 'job:ended') this.#ended(job)
      }
    })
    this.#run = new Run(scenarioOf(this.#kinds, this.#endMs), seed, { parts: [this.#part] })
  }

  run(): ReputationMarketResult {
    const { batch, meanRunMs } = SMALL_WORLD
    const everyMs = (batch * meanRunMs) / LOAD
    const next = this.#kinds.map((kind, node) => this.#firstMs(kind, node, everyMs))
    for (let at = 0; at < this.#endMs; at += MINUTE_MS) {
      this.#run.advance(at)
      for (const [node, kind] of this.#kinds.entries())
        while ((next[node] as number) <= at) {
          for (let count = kind === 'giver' ? batch : 1; count > 0; count--) this.#addRequest(node, at)
          next[node] = kind === 'giver' ? (next[node] as number) + everyMs * this.#random.exponential() : Infinity
        }
      const open = this.#open
      this.#open = []
      for (const request of open) this.#submit(request)
      if (at % HOUR_MS === 0) this.#options.onHour?.(at / HOUR_MS)
    }
    const { violations } = this.#run.finish()
    if (violations.length > 0) throw new Error(`${violations.length} invariant violations`)
    const all = Object.values(this.#taken).reduce((sum, ms) => sum + ms, 0)
    return {
      waitP50: quantile(this.#waits, 0.5) / MINUTE_MS,
      waitP95: quantile(this.#waits, 0.95) / MINUTE_MS,
      fakes: this.#taken.fake / all,
      newcomers: this.#served / Math.max(1, this.#kinds.filter((kind) => kind === 'newcomer').length)
    }
  }

  /** Newcomers come one after the other, the last a quarter before the end. */
  #firstMs(kind: Kind, node: number, everyMs: number): number {
    if (kind === 'giver') return everyMs * this.#random.exponential()
    if (kind !== 'newcomer') return 0
    const first = this.#kinds.indexOf('newcomer')
    const count = this.#kinds.length - this.#kinds.indexOf('newcomer')
    return this.#countsFrom + ((node - first) * this.#endMs) / 2 / count
  }

  #addRequest(node: number, askedAt: number): void {
    const { meanRunMs, mostRunMs } = SMALL_WORLD
    const durationMs = Math.ceil(Math.min(mostRunMs, meanRunMs * this.#random.exponential()))
    this.#open.push({ node, kind: this.#kinds[node] as Kind, askedAt, durationMs })
  }

  #submit(request: WorkRequest): void {
    const { node, durationMs } = request
    this.#requests.set(named(this.#part.peerId(node), this.#jobs++).job, request)
    this.#part.request({ kind: 'job', node, nodes: 1, durationMs })
  }

  #started(job: string): void {
    const request = this.#requests.get(job)
    if (request === undefined) return
    this.#requests.delete(job)
    const { kind, node, askedAt, durationMs } = request
    const now = this.#run.nowMs
    if (now > this.#countsFrom) {
      this.#taken[kind] += durationMs
      if (kind === 'giver') this.#waits.push(now - askedAt)
      if (kind === 'newcomer') this.#served++
    }
    if (kind === 'fake' || kind === 'rider') this.#addRequest(node, now)
  }

  /** It ended before it could start. */
  #ended(job: string): void {
    const request = this.#requests.get(job)
    if (request === undefined) return
    this.#requests.delete(job)
    this.#open.push(request)
  }
}

function scenarioOf(kinds: readonly Kind[], measureMs: number): Scenario {
  const population = [...Map.groupBy(kinds, (kind) => kind)].map(
    ([name, { length: count }]): NodeClass => ({
      name,
      count,
      ...(name === 'giver' ? { gpu: GPU } : {}),
      ...PLAIN_PLACE
    })
  )
  return {
    name: 'standing',
    level: 'S',
    seed: 1,
    phases: { initMs: 0, transitionMs: 0, measureMs },
    population,
    churn: [],
    network: { latency: { type: 'regions8', jitter: 0.1 }, loss: 0 },
    protocol: { kad: {}, gossip: {} },
    workload: { jobs: { ...PLAIN_JOBS, calls: true } },
    faults: [],
    adversaries: [],
    modules: {}
  }
}
