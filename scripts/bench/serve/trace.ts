/**
 * Replays a request trace against the real autoscaler. `SWARM_TRACE` names a CSV file with the columns `time` (local,
 * as in 2024-11-15 16:57:50), `service` and `seconds`. It also reads `lora_request_trace.csv` of Alibaba's GenTD26
 * (alibaba/clusterdata, cluster-trace-v2026-GenAI), with one service per base model.
 */
import { existsSync, readFileSync } from 'node:fs'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../node/core/text/duration.ts'
import {
  replay,
  type ReplayResult,
  type ServiceTrace,
  type TracedRequest
} from '../../../node/workloads/serving/scaling/_replay.ts'
import type { Bench } from '../bench.ts'

const TRACE = process.env['SWARM_TRACE'] ?? ''
const COLUMNS = {
  time: ['time', 'gmt_create'],
  service: ['service', 'checkpoint_model_version_id'],
  seconds: ['seconds', 'exec_time_seconds']
}
/** Services with fewer requests are left out. */
const MIN_REQUESTS = 100
const BUSY_REQUESTS_PER_DAY = 50
/** The busiest services, which are paired in order to share one GPU. */
const PAIRED_SERVICES = 6
/** These only teach `auto`. The trace's first day is usually incomplete. */
const LEARNING_DAYS = 8
const BISECTIONS = 7

interface Trace {
  /** The busiest first. */
  services: TracedRequest[][]
  fromAt: number
  toAt: number
}

function missing(): string | undefined {
  return existsSync(TRACE) ? undefined : 'SWARM_TRACE names no trace file; see docs/decisions/services.md'
}

function readTrace(): Trace {
  const [header = [], ...rows] = readFileSync(TRACE, 'utf8')
    .trim()
    .split(/\r?\n/)
    .map((line) => line.split(','))
  const cell = (row: string[], column: keyof typeof COLUMNS): string | undefined =>
    row[header.findIndex((name) => COLUMNS[column].includes(name))]
  const requests = rows.map((row, index) => {
    const service = cell(row, 'service')
    const at = Date.parse(cell(row, 'time') ?? '')
    const durationMs = Number(cell(row, 'seconds')) * 1000
    if (service === undefined || Number.isNaN(at + durationMs))
      throw new Error(`${TRACE}:${index + 2} lacks a valid time, service or seconds`)
    return { service, at, durationMs }
  })
  requests.sort((a, b) => a.at - b.at)
  const services = [...Map.groupBy(requests, ({ service }) => service).values()]
    .filter(({ length }) => length >= MIN_REQUESTS)
    .sort((a, b) => b.length - a.length)
  return { services, fromAt: new Date(requests[0]?.at ?? 0).setHours(0, 0, 0, 0), toAt: requests.at(-1)?.at ?? 0 }
}

function total(results: readonly ReplayResult[], key: keyof ReplayResult): number {
  return results.reduce((sum, result) => sum + result[key], 0)
}

export const yieldingBench: Bench = {
  measurements: [
    { name: 'trace_refused_pct', unit: '%', goal: 1, better: 'less' },
    { name: 'trace_refused_pct_without_yielding', unit: '%', better: 'less' }
  ],
  missing,
  async run(report) {
    const { services, fromAt, toAt } = readTrace()
    const busiest = services.slice(0, PAIRED_SERVICES).map((requests) => ({ requests }))
    const pairs = busiest.flatMap((_, index) => (index % 2 === 1 ? [busiest.slice(index - 1, index + 1)] : []))
    const refusedPct = (startMs: number, mayYield: boolean): number => {
      const results = pairs.flatMap((pair) =>
        replay(pair, { fromAt, toAt: toAt + HOUR_MS, gpus: 1, startMs, mayYield })
      )
      const requests = total(results, 'requests')
      const pct = (100 * total(results, 'refused')) / requests
      const waitS = Math.round(total(results, 'waitedMs') / requests / 1000)
      report(
        `${startMs / 1000} s starts, ${mayYield ? 'with' : 'without'} yielding: ${pct.toFixed(2)}% of ${requests} requests get 503, mean wait ${waitS} s`
      )
      return pct
    }
    for (const mayYield of [true, false]) refusedPct(3 * MINUTE_MS, mayYield)
    return {
      trace_refused_pct: [refusedPct(MINUTE_MS, true)],
      trace_refused_pct_without_yielding: [refusedPct(MINUTE_MS, false)]
    }
  }
}

/** The cold requests of the plain idle timeout that uses this much GPU time. */
function coldAtEqualCost(run: (plan: Partial<ServiceTrace>) => ReplayResult, gpuMs: number): number {
  const withIdle = (idleMs: number): ReplayResult & { idleMs: number } => ({ ...run({ idleMs }), idleMs })
  let low = withIdle(10 * MINUTE_MS)
  let high = withIdle(30 * DAY_MS)
  for (let step = 0; step < BISECTIONS; step++) {
    const middle = withIdle(Math.sqrt(low.idleMs * high.idleMs))
    if (middle.gpuMs < gpuMs) low = middle
    else high = middle
  }
  const share = high.gpuMs === low.gpuMs ? 1 : Math.min(1, (gpuMs - low.gpuMs) / (high.gpuMs - low.gpuMs))
  return low.cold + share * (high.cold - low.cold)
}

export const warmBench: Bench = {
  measurements: [
    { name: 'trace_warm_cold_over_idle_busy', unit: '', goal: 0.6, better: 'less' },
    { name: 'trace_warm_cold_over_idle_quiet', unit: '', goal: 0.6, better: 'less' }
  ],
  missing,
  async run(report) {
    const { services, fromAt, toAt } = readTrace()
    const countsFromAt = fromAt + LEARNING_DAYS * DAY_MS
    const options = { fromAt, toAt, countsFromAt, gpus: 1, startMs: 3 * MINUTE_MS }
    const isBusy = ({ length }: TracedRequest[]): boolean => length > (BUSY_REQUESTS_PER_DAY * (toAt - fromAt)) / DAY_MS
    const ratiosOf = (name: string, group: TracedRequest[][]): number[] => {
      if (group.length === 0) return []
      const rows = group.map((requests) => {
        const run = (plan: Partial<ServiceTrace>): ReplayResult =>
          replay([{ ...plan, requests }], options)[0] as ReplayResult
        const auto = run({ warm: 'auto' })
        return { auto, plain: run({}), equalCold: coldAtEqualCost(run, auto.gpuMs) }
      })
      for (const policy of ['plain', 'auto'] as const) {
        const results = rows.map((row) => row[policy])
        const hoursPerDay = (24 * total(results, 'gpuMs')) / (toAt - countsFromAt) / group.length
        const cold = total(results, 'cold')
        const coldPct = (100 * cold) / total(results, 'requests')
        report(
          `${group.length} ${name} services, ${policy}: ${hoursPerDay.toFixed(1)} GPU hours a day, ${cold} cold requests (${coldPct.toFixed(1)}%)`
        )
      }
      const autoCold = rows.reduce((sum, { auto }) => sum + auto.cold, 0)
      const ratio = autoCold / rows.reduce((sum, { equalCold }) => sum + equalCold, 0)
      report(
        `${name} services: auto has ${ratio.toFixed(2)} of the cold requests of an idle timeout that costs the same`
      )
      return [ratio]
    }
    return {
      trace_warm_cold_over_idle_busy: ratiosOf('busy', services.filter(isBusy)),
      trace_warm_cold_over_idle_quiet: ratiosOf(
        'quiet',
        services.filter((requests) => !isBusy(requests))
      )
    }
  }
}
