/**
 * What it brings that services keep a spare replica if replicas take long to start. Plain keep-alive only starts one when the
 * others are full, and ends it when it has not been needed for a while. Four services run for a day in virtual time.
 */
import {
  DEFAULT_IDLE_MS,
  DEFAULT_TARGET_REQUESTS,
  type Demand,
  decideReplicas,
  SECONDS,
  type Scale
} from '../../../node/workloads/serving/scaling/scaling.ts'
import type { Bench } from '../bench.ts'
import { DAY_S, requestsOf, SERVICE_KINDS, type TimedRequest } from './demand.ts'

const COLD = 'scaling_cold_starts'
const IDLE = 'scaling_idle_gpu_time'
const LATE = 'scaling_late_requests'
const SEEDS = 5
/** How long a replica takes until it answers. The measurements use the last one, which is usual for large models. */
const START_S = [20, 60, 180]
const MAX_REPLICAS = 50
/** The most requests that a replica gets at one time. Others are not counted as demand. */
const MAX_REQUESTS = 100

/** What the decision is told otherwise than it is. */
type Rule = Partial<Demand>
const PLAIN: Rule = { startMs: 0 }
const RULES: Record<string, Rule> = {
  'with a spare replica': { startMs: Infinity },
  // It costs about as much, so it tells whether a spare does more than to cost more.
  'with longer keep-alive': { ...PLAIN, idleMs: 1.8 * DEFAULT_IDLE_MS }
}

interface Outcome {
  /** Replicas that became ready while requests waited for them. */
  cold: number
  /** Seconds of replicas that were not needed, with those of their starts. */
  idleS: number
  /** Requests that waited for a replica to start, and for how long together. */
  late: number
  waitedS: number
}

/** Runs a service for a day. A request waits as long as all replicas that are ready have their target of requests. */
function serveDay(requests: readonly TimedRequest[], min: number, startS: number, rule: Rule): Outcome {
  const usual = {
    range: { min, max: MAX_REPLICAS },
    affordable: Infinity,
    forBatches: 0,
    targetRequests: DEFAULT_TARGET_REQUESTS,
    idleMs: DEFAULT_IDLE_MS,
    startMs: startS * 1000
  }
  const ends = new Map<number, number>()
  const readyAtS = Array.from({ length: min }, () => 0)
  const outcome: Outcome = { cold: 0, idleS: 0, late: 0, waitedS: 0 }
  let last: Scale = { neededAt: [] }
  let recent: number[] = []
  let arrived = 0
  let begun = 0
  let running = 0
  for (let atS = 0; atS < DAY_S; atS++) {
    running -= ends.get(atS) ?? 0
    if (begun < arrived) outcome.cold += readyAtS.filter((readyS) => readyS === atS).length
    while (requests[arrived]?.atS === atS) arrived += 1
    const ready = readyAtS.filter((readyS) => readyS <= atS).length
    for (; begun < arrived && running < ready * DEFAULT_TARGET_REQUESTS; begun++, running++) {
      const { atS: cameS, tookS } = requests[begun] as TimedRequest
      ends.set(atS + tookS, (ends.get(atS + tookS) ?? 0) + 1)
      outcome.late += Number(cameS < atS)
      outcome.waitedS += atS - cameS
    }
    const all = running + arrived - begun
    recent = [...recent, Math.min(all, Math.max(1, ready) * MAX_REQUESTS)].slice(-SECONDS)
    const held = ready === 0 ? all : 0
    const decision = decideReplicas(last, { ...usual, requests: recent, held, ...rule }, atS * 1000)
    last = decision
    while (readyAtS.length < decision.wanted) readyAtS.push(atS + startS)
    readyAtS.length = decision.wanted
    outcome.idleS += Math.max(0, decision.wanted - Math.ceil(all / DEFAULT_TARGET_REQUESTS))
  }
  return outcome
}

/** The sums of some outcomes over those of plain keep-alive. */
function overPlain(outcomes: readonly Outcome[], plain: readonly Outcome[]): Outcome {
  const ratio = (key: keyof Outcome): number => {
    const [sum = 0, plainSum = 0] = [outcomes, plain].map((all) => all.reduce((total, one) => total + one[key], 0))
    return sum / plainSum
  }
  return { cold: ratio('cold'), idleS: ratio('idleS'), late: ratio('late'), waitedS: ratio('waitedS') }
}

export const bench: Bench = {
  measurements: [
    { name: COLD, unit: '', goal: 0.9, better: 'less' },
    { name: IDLE, unit: '', goal: 1.4, better: 'less' },
    { name: LATE, unit: '', goal: 0.75, better: 'less' }
  ],
  async run(report) {
    const days = SERVICE_KINDS.map(({ name, min, ...kind }) => {
      const seeds = Array.from({ length: SEEDS }, (_, at) => requestsOf(kind, at + 1))
      const serve = (startS: number, rule: Rule): Outcome[] =>
        seeds.map((requests) => serveDay(requests, min, startS, rule))
      return { name, serve }
    })
    const show = (name: string, { cold, idleS, late, waitedS }: Outcome): void => {
      const [starts, idle, requests, waiting] = [cold, idleS, late, waitedS].map((ratio) => ratio.toFixed(2))
      report(`${name}: cold starts ${starts}, idle GPU time ${idle}, late requests ${requests}, waiting ${waiting}`)
    }
    let spare: Outcome[] = []
    for (const startS of START_S) {
      const plain = days.map(({ serve }) => serve(startS, PLAIN))
      for (const [rule, told] of Object.entries(RULES).toReversed()) {
        const outcomes = days.map(({ serve }) => serve(startS, told))
        report(`startup time ${startS} s, ${rule}, relative to plain keep-alive`)
        for (const [at, { name }] of days.entries()) show(`  ${name}`, overPlain(outcomes[at] ?? [], plain[at] ?? []))
        show('  all', overPlain(outcomes.flat(), plain.flat()))
        spare = Array.from({ length: SEEDS }, (_, seed) => {
          const [own = [], others = []] = [outcomes, plain].map((all) => all.flatMap((seeds) => seeds[seed] ?? []))
          return overPlain(own, others)
        })
      }
    }
    return {
      [COLD]: spare.map(({ cold }) => cold),
      [IDLE]: spare.map(({ idleS }) => idleS),
      [LATE]: spare.map(({ late }) => late)
    }
  }
}
