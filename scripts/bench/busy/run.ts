/** Runs one case with one seed. Job lengths are exponential, with a mean of 30 minutes. */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import { GossipPart } from '../../../testnet/sim/gossip/part.ts'
import { Purpose } from '../../../testnet/sim/math/random.ts'
import { mean } from '../../../testnet/sim/math/statistics.ts'
import { GossipOffers } from '../../../testnet/sim/offers-over-gossip.ts'
import type { Part } from '../../../testnet/sim/part.ts'
import { createParts } from '../../../testnet/sim/parts.ts'
import { Run, type RunResult } from '../../../testnet/sim/run.ts'
import { durationMs, measuredFromMs } from '../../../testnet/sim/scenario/scenario.ts'
import { quantile } from '../bench.ts'
import { type Case, COMMON_MODEL, FILL_FROM_MS, FILL_UNTIL_MS, minutesToMs, RARE_MODEL, scenarioOf } from './case.ts'
import { Dials } from './dials.ts'
import { ThinnedGossip } from './thinned-gossip.ts'

/** The measured values by name. A name such as `sentKBps/dht` is a part of the value before its slash. */
export type Values = Record<string, number>

const JOB_MS = 1_800_000
const TICK_MS = 100
const STREAM_ID = -999

export class BusyRun {
  readonly #spec: Case
  readonly #parts: Part[]
  readonly #run: Run
  readonly #directBytes = new Map<string, number>()
  readonly #nodesByJob = new Map<string, number>()
  readonly #leases = { all: 0, cheap: 0 }
  #dials!: Dials
  #gossip!: ThinnedGossip
  /** The GPUs of all jobs that wait or run. */
  #demand = 0
  #nextArrivalMs = FILL_UNTIL_MS

  constructor(spec: Case, seed: number) {
    const scenario = scenarioOf(spec, seed)
    this.#spec = spec
    this.#parts = createParts(scenario, {
      pubsub: (world, onOffer) => {
        const gossip = this.#parts.find((part) => part instanceof GossipPart) as GossipPart
        const mesh = new GossipOffers(gossip, onOffer)
        this.#dials = new Dials(world, gossip.model.overlay)
        this.#gossip = new ThinnedGossip(world, mesh, onOffer, FILL_UNTIL_MS + minutesToMs(spec.age))
        return this.#gossip
      },
      onLine: (line, node) => this.#onLine(line, node),
      onSend: (type, bytes) => {
        if (this.#run.world.measuring) this.#directBytes.set(type, (this.#directBytes.get(type) ?? 0) + bytes)
      },
      dialMs: (from, to) => {
        const ms = this.#dials.connect(from, to)
        return spec.dials ? ms : 0
      }
    })
    this.#run = new Run(scenario, seed, { parts: this.#parts })
  }

  /** @param report gets a line of progress for each simulated minute */
  measure(report: (line: string) => void): Values {
    const { scenario } = this.#run.world
    const warmUpCpuS = this.#advance(measuredFromMs(scenario), report)
    const cpuS = this.#advance(durationMs(scenario), report)
    const result = this.#run.finish()
    for (const violation of result.violations.slice(0, 5)) report(JSON.stringify(violation))
    return {
      ...this.#costs(result),
      ...waitsOf(result, measuredFromMs(scenario), this.#spec),
      ...(this.#spec.cheap > 0 && this.#leases.all > 0 && { cheapShare: this.#leases.cheap / this.#leases.all }),
      failedJobs: Object.entries(result.ends).reduce((sum, [cause, n]) => sum + (cause === 'succeeded' ? 0 : n), 0),
      violations: result.violations.length,
      cpuSPerMinute: cpuS / this.#spec.minutes,
      warmUpCpuS
    }
  }

  /** @returns the CPU seconds that it took */
  #advance(untilMs: number, report: (line: string) => void): number {
    const run = this.#run
    const minutes = Math.floor(durationMs(run.world.scenario) / 60_000)
    const before = process.cpuUsage()
    while (run.nowMs < untilMs) {
      run.advance(Math.min(untilMs, run.nowMs - (run.nowMs % TICK_MS) + TICK_MS))
      this.#gossip.flush()
      this.#submitDueJobs()
      if (run.nowMs % 60_000 === 0) report(`minute ${run.nowMs / 60_000} of ${minutes}`)
    }
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1e6
  }

  #submitDueJobs(): void {
    const { load, providers, gang } = this.#spec
    const { nowMs, world } = this.#run
    const target = load * world.online.subarray(0, providers).reduce((sum, isOnline) => sum + isOnline, 0)
    if (load >= 1 || nowMs <= FILL_UNTIL_MS) {
      const filled = Math.min(1, (nowMs - FILL_FROM_MS) / (FILL_UNTIL_MS - FILL_FROM_MS))
      while (this.#demand < target * filled) this.#submit()
      return
    }
    while (target > 0 && this.#nextArrivalMs <= nowMs) {
      this.#submit()
      const meanGapMs = (JOB_MS * (1 + gang)) / 2 / target
      this.#nextArrivalMs += meanGapMs * world.stream(Purpose.workload, STREAM_ID).exponential()
    }
  }

  #submit(): void {
    const { providers, gang, mixed } = this.#spec
    const { world } = this.#run
    const random = world.stream(Purpose.workload, STREAM_ID)
    const percentile = mixed ? random.below(100) : 100
    const models = percentile === 0 ? [RARE_MODEL] : percentile <= 20 ? [COMMON_MODEL] : []
    const nodes = percentile === 0 ? 1 : 1 + random.below(gang)
    const node = providers + random.below(world.nodes - providers)
    const request = { kind: 'job', node, nodes, models, durationMs: JOB_MS * random.exponential() } as const
    if (!this.#parts.some((part) => part.request?.(request))) throw new Error(`node ${node} did not take a job`)
    this.#demand += nodes
  }

  #onLine(line: LogLine, node: number): void {
    const { event, job = '' } = line
    this.#gossip.onLine(line, node)
    if (event === 'job:submitted') this.#nodesByJob.set(job, Number(line['nodes']))
    if (event === 'job:ended') this.#demand -= this.#nodesByJob.get(job) ?? 0
    if (event !== 'lease:granted' || !this.#run.world.measuring) return
    const { scenario, classOf } = this.#run.world
    this.#leases.all++
    if (scenario.population[classOf[node] as number]?.name === 'cheap') this.#leases.cheap++
  }

  /** Traffic is per online node, and utilization is the share of online GPU time in which programs ran. */
  #costs({ metrics: { counters, distributions } }: RunResult): Values {
    const ms = minutesToMs(this.#spec.minutes)
    const gpuMs = counters['gpu_online_ms'] ?? 0
    const nodeMs = gpuMs + (this.#run.world.nodes - this.#spec.providers) * ms
    const sent = (suffix: string): number => (distributions[`bytes_sent${suffix}`]?.sum ?? 0) / nodeMs
    const direct = [...this.#directBytes.values()].reduce((sum, bytes) => sum + bytes, 0) / nodeMs
    const directKinds = ['jobOffer', 'refusal', 'bid', 'free', 'heartbeat']
    return {
      sentKBps: sent(''),
      'sentKBps/gossip': sent('/gossip'),
      'sentKBps/gossipControl': sent('/control') - direct,
      'sentKBps/dht': sent('/dht'),
      'sentKBps/data': sent('/data'),
      'sentKBps/direct': direct,
      ...Object.fromEntries(
        directKinds.map((type) => [`sentKBps/direct/${type}`, (this.#directBytes.get(type) ?? 0) / nodeMs])
      ),
      withDialsKBps: sent('') + this.#dials.bytes / nodeMs,
      busiestKBps: (distributions['bytes_sent']?.max ?? 0) / ms,
      onlineProviders: gpuMs / ms,
      utilization: ((counters['work_useful_ms'] ?? 0) + (counters['work_wasted_ms'] ?? 0)) / gpuMs,
      leased: (counters['gpu_leased_ms'] ?? 0) / gpuMs,
      offersPerS: (1000 * this.#gossip.offers) / ms
    }
  }
}

/** Mean and p95 are of the jobs that started after `fromMs`. The longest wait includes those that are still queued. */
function waitsOf({ jobs, endedMs }: RunResult, fromMs: number, { gang, mixed }: Case): Values {
  const groups = new Map([['', jobs]])
  if (gang > 1) for (const [nodes, rows] of Map.groupBy(jobs, ({ plan }) => plan.nodes)) groups.set(`/${nodes}`, rows)
  const rare = jobs.filter(({ plan }) => plan.models?.includes(RARE_MODEL))
  if (mixed) groups.set('/rare', rare)
  const values: Values = {}
  for (const [suffix, rows] of [...groups].sort(([a], [b]) => a.localeCompare(b))) {
    const started = rows.filter(({ startedMs = 0 }) => startedMs >= fromMs)
    const queued = rows.filter(({ startedMs, outcome }) => startedMs === undefined && outcome === 'waiting')
    const waits = [...started, ...queued].map(
      ({ startedMs = endedMs, submittedMs }) => (startedMs - submittedMs) / 1000
    )
    values[`started${suffix}`] = started.length
    values[`queued${suffix}`] = queued.length
    if (waits.length > 0) values[`waitMaxS${suffix}`] = quantile(waits, 1)
    if (started.length === 0) continue
    values[`waitMeanS${suffix}`] = mean(waits.slice(0, started.length))
    values[`waitP95S${suffix}`] = quantile(waits.slice(0, started.length), 0.95)
  }
  return values
}
