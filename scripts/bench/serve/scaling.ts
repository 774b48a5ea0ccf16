/**
 * Measures the benefit of keeping a spare replica when replicas are slow to start. The baseline, plain keep-alive,
 * starts a replica only when the others are full, and stops it after an idle timeout. Four services run for a day in
 * virtual time.
 */
import {
  DEFAULT_IDLE_MS,
  DEFAULT_TARGET_REQUESTS,
  type Demand,
  decideReplicas,
  LOAD_WINDOW_S,
  type Scale
} from '../../../node/workloads/serving/scaling/scaling.ts'
import type { Bench } from '../bench.ts'
import { DAY_S, requestsOf, SERVICE_KINDS, type TimedRequest } from './demand.ts'

const COLD_STARTS = 'scaling_cold_starts'
const IDLE_GPU_TIME = 'scaling_idle_gpu_time'
const LATE_REQUESTS = 'scaling_late_requests'
const SEEDS = 5
/** Replica startup times. The reported measurements use the last one, which is typical of large models. */
const START_S = [20, 60, 180]
const MAX_REPLICAS = 50
/** The maximum number of concurrent requests per replica. Requests beyond that do not count as demand. */
const MAX_REQUESTS = 100

/** A scaling policy, expressed as overrides of the autoscaler's inputs. */
type ScalingPolicy = Partial<Demand>
/** The autoscaler keeps a spare replica only if the startup time is long, so a `startMs` of 0 disables the spare. */
const PLAIN_KEEP_ALIVE: ScalingPolicy = { startMs: 0 }
const POLICIES: Record<string, ScalingPolicy> = {
  'with a spare replica': { startMs: Infinity },
  // This costs about as much as a spare replica, so it shows whether a spare helps beyond the extra spending.
  'with longer keep-alive': { ...PLAIN_KEEP_ALIVE, idleMs: 1.8 * DEFAULT_IDLE_MS }
}

interface Outcome {
  /** Cold starts: replicas that became ready while requests were waiting for them. */
  cold: number
  /** Replica-seconds that were not needed, including startup time. */
  idleS: number
  /** The number of requests that waited for a replica to start. `waitedS` is their total wait. */
  late: number
  waitedS: number
}

/** Simulates a service for a day. A request waits while every ready replica is at its target concurrency. */
function serveDay(requests: readonly TimedRequest[], min: number, startS: number, rule: ScalingPolicy): Outcome {
  const defaults = {
    range: { min, max: MAX_REPLICAS },
    affordable: Infinity,
    forBatches: 0,
    targetRequests: DEFAULT_TARGET_REQUESTS,
    idleMs: DEFAULT_IDLE_MS,
    startMs: startS * 1000
  }
  const completionsBySecond = new Map<number, number>()
  const readyAtS = Array.from({ length: min }, () => 0)
  const outcome: Outcome = { cold: 0, idleS: 0, late: 0, waitedS: 0 }
  let previousDecision: Scale = { neededAt: [] }
  let recentLoad: number[] = []
  let arrivedCount = 0
  let startedCount = 0
  let running = 0
  for (let atS = 0; atS < DAY_S; atS++) {
    running -= completionsBySecond.get(atS) ?? 0
    if (startedCount < arrivedCount) outcome.cold += readyAtS.filter((readyS) => readyS === atS).length
    while (requests[arrivedCount]?.atS === atS) arrivedCount += 1
    const ready = readyAtS.filter((readyS) => readyS <= atS).length
    for (; startedCount < arrivedCount && running < ready * DEFAULT_TARGET_REQUESTS; startedCount++, running++) {
      const { atS: arrivedS, tookS } = requests[startedCount] as TimedRequest
      completionsBySecond.set(atS + tookS, (completionsBySecond.get(atS + tookS) ?? 0) + 1)
      outcome.late += Number(arrivedS < atS)
      outcome.waitedS += atS - arrivedS
    }
    const inFlight = running + arrivedCount - startedCount
    recentLoad = [...recentLoad, Math.min(inFlight, Math.max(1, ready) * MAX_REQUESTS)].slice(-LOAD_WINDOW_S)
    const held = ready === 0 ? inFlight : 0
    const decision = decideReplicas(previousDecision, { ...defaults, requests: recentLoad, held, ...rule }, atS * 1000)
    previousDecision = decision
    while (readyAtS.length < decision.wanted) readyAtS.push(atS + startS)
    readyAtS.length = decision.wanted
    outcome.idleS += Math.max(0, decision.wanted - Math.ceil(inFlight / DEFAULT_TARGET_REQUESTS))
  }
  return outcome
}

/** The totals of `outcomes`, divided by the totals for plain keep-alive. */
function relativeToPlainKeepAlive(outcomes: readonly Outcome[], plain: readonly Outcome[]): Outcome {
  const ratio = (key: keyof Outcome): number => {
    const [sum = 0, plainSum = 0] = [outcomes, plain].map((all) => all.reduce((total, one) => total + one[key], 0))
    return sum / plainSum
  }
  return { cold: ratio('cold'), idleS: ratio('idleS'), late: ratio('late'), waitedS: ratio('waitedS') }
}

export const bench: Bench = {
  measurements: [
    { name: COLD_STARTS, unit: '', goal: 0.9, better: 'less' },
    { name: IDLE_GPU_TIME, unit: '', goal: 1.4, better: 'less' },
    { name: LATE_REQUESTS, unit: '', goal: 0.75, better: 'less' }
  ],
  async run(report) {
    const days = SERVICE_KINDS.map(({ name, min, ...kind }) => {
      const seeds = Array.from({ length: SEEDS }, (_, at) => requestsOf(kind, at + 1))
      const serve = (startS: number, rule: ScalingPolicy): Outcome[] =>
        seeds.map((requests) => serveDay(requests, min, startS, rule))
      return { name, serve }
    })
    const show = (name: string, { cold, idleS, late, waitedS }: Outcome): void => {
      const [starts, idle, requests, waiting] = [cold, idleS, late, waitedS].map((ratio) => ratio.toFixed(2))
      report(`${name}: cold starts ${starts}, idle GPU time ${idle}, late requests ${requests}, waiting ${waiting}`)
    }
    let spareRatios: Outcome[] = []
    for (const startS of START_S) {
      const plain = days.map(({ serve }) => serve(startS, PLAIN_KEEP_ALIVE))
      for (const [rule, overrides] of Object.entries(POLICIES).toReversed()) {
        const outcomes = days.map(({ serve }) => serve(startS, overrides))
        report(`startup time ${startS} s, ${rule}, relative to plain keep-alive`)
        for (const [at, { name }] of days.entries())
          show(`  ${name}`, relativeToPlainKeepAlive(outcomes[at] ?? [], plain[at] ?? []))
        show('  all', relativeToPlainKeepAlive(outcomes.flat(), plain.flat()))
        spareRatios = Array.from({ length: SEEDS }, (_, seed) => {
          const [seedOutcomes = [], seedBaseline = []] = [outcomes, plain].map((all) =>
            all.flatMap((seeds) => seeds[seed] ?? [])
          )
          return relativeToPlainKeepAlive(seedOutcomes, seedBaseline)
        })
      }
    }
    return {
      [COLD_STARTS]: spareRatios.map(({ cold }) => cold),
      [IDLE_GPU_TIME]: spareRatios.map(({ idleS }) => idleS),
      [LATE_REQUESTS]: spareRatios.map(({ late }) => late)
    }
  }
}
