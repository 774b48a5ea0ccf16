/**
 * Simulates 64 peers with scarce GPUs, running the production state machines and all their messages over simulated
 * links. Users resubmit whenever their job finds no free provider. Reputation takes days to build, which is slow to
 * simulate with messages, so the peers start with ledgers from the faster simulation in `market.ts`.
 * The kinds of peer are `giver` (a contributor), `rider` (a free rider), `fake` (a Sybil identity) and `newcomer`.
 */
import { quantile } from '../bench.ts'
import { MachinesPart } from '../../../testnet/sim/machines/part.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import { Run } from '../../../testnet/sim/run.ts'
import { type NodeClass, UNCONSTRAINED_NODE, type Scenario } from '../../../testnet/sim/scenario/scenario.ts'
import { EPOCH_AT } from '../../../testnet/sim/machines/times.ts'
import { jobIdentifiers, DEFAULT_JOBS_SPEC } from '../../../testnet/sim/workload/jobs.ts'
import { ledgersAfter, type ReputationMarketResult } from './market.ts'
import { type Kind, kindsIn, SMALL_WORLD } from './worlds.ts'

export interface ReputationNetworkOptions {
  seed: number
  /** Simulates only the contributors. */
  onlyGivers?: boolean
  /** The simulated duration. Only the last three quarters are measured. */
  hours: number
  /** The days of history in the initial ledgers. */
  days: number
  onHour?: (hour: number) => void
}

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
/** The contributors' own demand, as a fraction of their GPU capacity. */
const LOAD = 0.7
/** The reference GPU, on which an hour of use counts as exactly one hour in the ledger. */
const GPU = { model: 'V100', vramMib: 16_384, units: 1, microPerGpuHour: 0 }

/**
 * Work that a user wants done. It is resubmitted as a new job whenever all providers have been busy for half an hour.
 */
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
  readonly #stateMachines: MachinesPart
  readonly #run: Run
  readonly #endMs: number
  readonly #measureFromMs: number
  /** Submitted requests, keyed by the ID of their current job. */
  readonly #requests = new Map<string, WorkRequest>()
  #unsubmitted: WorkRequest[] = []
  #jobCount = 0
  readonly #waits: number[] = []
  readonly #usedMsByKind: Record<Kind, number> = { giver: 0, rider: 0, fake: 0, newcomer: 0 }
  #newcomersServed = 0

  constructor(options: ReputationNetworkOptions) {
    this.#options = options
    const { seed, hours, days, onlyGivers = false } = options
    this.#kinds = kindsIn(SMALL_WORLD, onlyGivers)
    this.#random = new Stream(seed, Purpose.workload)
    this.#endMs = hours * HOUR_MS
    this.#measureFromMs = this.#endMs / 4
    // Newcomers have the highest peer numbers, so omitting them does not renumber the others.
    const world = { ...SMALL_WORLD, counts: SMALL_WORLD.counts.filter(([kind]) => kind !== 'newcomer') }
    const ledgers = days === 0 ? [] : ledgersAfter({ seed, load: LOAD, days, onlyGivers, world, endAt: EPOCH_AT })
    this.#stateMachines = new MachinesPart({
      ledgerOf: (node) => ledgers[node],
      // The Sybil identities belong to one attacker, in one IP network.
      originOf: (node) => (this.#kinds[node] === 'fake' ? 'fakes' : `network ${node}`),
      onLine: ({ event, job = '' }) => {
        if (event === 'job:started') this.#onJobStarted(job)
        if (event === 'job:ended') this.#onJobEnded(job)
      }
    })
    this.#run = new Run(scenarioOf(this.#kinds, this.#endMs), seed, { parts: [this.#stateMachines] })
  }

  run(): ReputationMarketResult {
    const { batch, meanRunMs } = SMALL_WORLD
    const meanBatchGapMs = (batch * meanRunMs) / LOAD
    const nextRequestMs = this.#kinds.map((kind, node) => this.#firstRequestMs(kind, node, meanBatchGapMs))
    for (let at = 0; at < this.#endMs; at += MINUTE_MS) {
      this.#run.advance(at)
      for (const [node, kind] of this.#kinds.entries())
        while ((nextRequestMs[node] as number) <= at) {
          for (let count = kind === 'giver' ? batch : 1; count > 0; count--) this.#addRequest(node, at)
          nextRequestMs[node] =
            kind === 'giver' ? (nextRequestMs[node] as number) + meanBatchGapMs * this.#random.exponential() : Infinity
        }
      const unsubmitted = this.#unsubmitted
      this.#unsubmitted = []
      for (const request of unsubmitted) this.#submit(request)
      if (at % HOUR_MS === 0) this.#options.onHour?.(at / HOUR_MS)
    }
    const { violations } = this.#run.finish()
    if (violations.length > 0) throw new Error(`${violations.length} invariant violations`)
    const totalUsedMs = Object.values(this.#usedMsByKind).reduce((sum, ms) => sum + ms, 0)
    return {
      waitP50: quantile(this.#waits, 0.5) / MINUTE_MS,
      waitP95: quantile(this.#waits, 0.95) / MINUTE_MS,
      fakes: this.#usedMsByKind.fake / totalUsedMs,
      newcomers: this.#newcomersServed / Math.max(1, this.#kinds.filter((kind) => kind === 'newcomer').length)
    }
  }

  /** The time of a peer's first request. Newcomers arrive one by one, the last at three quarters of the simulation. */
  #firstRequestMs(kind: Kind, node: number, meanBatchGapMs: number): number {
    if (kind === 'giver') return meanBatchGapMs * this.#random.exponential()
    if (kind !== 'newcomer') return 0
    const first = this.#kinds.indexOf('newcomer')
    const count = this.#kinds.length - this.#kinds.indexOf('newcomer')
    return this.#measureFromMs + ((node - first) * this.#endMs) / 2 / count
  }

  #addRequest(node: number, askedAt: number): void {
    const { meanRunMs, mostRunMs } = SMALL_WORLD
    const durationMs = Math.ceil(Math.min(mostRunMs, meanRunMs * this.#random.exponential()))
    this.#unsubmitted.push({ node, kind: this.#kinds[node] as Kind, askedAt, durationMs })
  }

  #submit(request: WorkRequest): void {
    const { node, durationMs } = request
    this.#requests.set(jobIdentifiers(this.#stateMachines.peerId(node), this.#jobCount++).job, request)
    this.#stateMachines.request({ kind: 'job', node, nodes: 1, durationMs })
  }

  #onJobStarted(job: string): void {
    const request = this.#requests.get(job)
    if (request === undefined) return
    this.#requests.delete(job)
    const { kind, node, askedAt, durationMs } = request
    const now = this.#run.nowMs
    if (now > this.#measureFromMs) {
      this.#usedMsByKind[kind] += durationMs
      if (kind === 'giver') this.#waits.push(now - askedAt)
      if (kind === 'newcomer') this.#newcomersServed++
    }
    if (kind === 'fake' || kind === 'rider') this.#addRequest(node, now)
  }

  /** Requeues the request of a job that ended before it could start. */
  #onJobEnded(job: string): void {
    const request = this.#requests.get(job)
    if (request === undefined) return
    this.#requests.delete(job)
    this.#unsubmitted.push(request)
  }
}

function scenarioOf(kinds: readonly Kind[], measureMs: number): Scenario {
  const population = [...Map.groupBy(kinds, (kind) => kind)].map(
    ([name, { length: count }]): NodeClass => ({
      name,
      count,
      ...(name === 'giver' ? { gpu: GPU } : {}),
      ...UNCONSTRAINED_NODE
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
    workload: { jobs: DEFAULT_JOBS_SPEC },
    faults: [],
    adversaries: [],
    modules: {}
  }
}
