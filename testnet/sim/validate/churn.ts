/** V6, V9, V17: compares the churn generator with published session lengths and with renewal theory. */
import { CHURN_MODELS, DAY_MS, HOUR_MS, plainModel } from '../churn/model.ts'
import { ChurnKind, makeSchedule, type Schedule } from '../churn/schedule.ts'
import { constant, weibull } from '../math/distribution.ts'
import { Purpose, Stream } from '../math/random.ts'
import { type Check, digits, near, within } from './check.ts'

/**
 * Lengths of the sessions that begin before `untilMs`. A session that is still open at the end of the schedule counts
 * up to there.
 */
function sessionLengths({ events, durationMs }: Schedule, untilMs: number): number[] {
  const begun = new Map<number, number>()
  const lengths: number[] = []
  for (const { t, node, event } of events) {
    const from = begun.get(node)
    if (event === ChurnKind.up && t < untilMs) begun.set(node, t)
    else if (from !== undefined) {
      lengths.push(t - from)
      begun.delete(node)
    }
  }
  return [...lengths, ...[...begun.values()].map((from) => durationMs - from)]
}

function churnySessions(seed: number): number[] {
  const model = CHURN_MODELS['ipfs-2022']
  const churny = model?.classes.find(({ on }) => on !== undefined)
  if (model === undefined || churny === undefined) throw new Error('ipfs-2022 has no churny class')
  const only = { ...model, classes: [{ ...churny, share: 1 }] }
  return sessionLengths(makeSchedule({ model: only, nodes: 16_000, durationMs: 7 * DAY_MS, seed }), 4 * DAY_MS)
}

/** How many of 20 nodes that are online at time 0 have never left after each of these hours (mean over many groups). */
function survivors(hours: readonly number[], seed: number): number[] {
  const groups = 4_000
  // Nodes are offline for one second at a time, so nearly all are online at time 0, each somewhere within a session.
  const model = plainModel(weibull(0.608, 3.66 * HOUR_MS), constant(1000))
  const schedule = makeSchedule({ model, nodes: groups * 20, durationMs: 25 * HOUR_MS, seed })
  const gone = new Map<number, number>()
  for (const { t, node, event } of schedule.events) if (event !== ChurnKind.up && !gone.has(node)) gone.set(node, t)
  const ends = schedule.online.map((node) => gone.get(node) ?? Infinity)
  return hours.map((hour) => (20 * ends.filter((end) => end > hour * HOUR_MS).length) / ends.length)
}

export const churnChecks: readonly Check[] = [
  {
    id: 'V6',
    what: 'lengths of sessions in the churn of IPFS (ipfs-2022, without those that never leave)',
    source: 'ProbeLab RFM2 (always-online peers left out)',
    published: 'F(2 h) = 0.50, F(8 h) = 0.80',
    tolerance: '±0.02',
    run: (seed) => {
      const lengths = churnySessions(seed)
      const share = (hours: number): number => lengths.filter((ms) => ms <= hours * HOUR_MS).length / lengths.length
      const two = share(2)
      const eight = share(8)
      return {
        ours: `${digits(two)}, ${digits(eight)} of ${lengths.length} sessions`,
        pass: near(two, 0.5, 0.02) && near(eight, 0.8, 0.02)
      }
    }
  },
  {
    id: 'V9',
    what: 'chance that at least one of the k holders of a record is still there',
    source: 'theory: 1 - C^k for independent deaths with chance C = 0.9',
    published: '0.878 (k=20), 0.794 (k=15)',
    tolerance: '±0.01',
    run: (seed) => {
      const found = (k: number): number => {
        const stream = new Stream(seed, Purpose.churn, k)
        const trials = 60_000
        let alive = 0
        for (let trial = 0; trial < trials; trial++) {
          let any = false
          for (let holder = 0; holder < k; holder++) any = stream.uniform() >= 0.9 || any
          if (any) alive++
        }
        return alive / trials
      }
      const twenty = found(20)
      const fifteen = found(15)
      return {
        ours: `${digits(twenty)}, ${digits(fifteen)}`,
        pass: near(twenty, 0.878, 0.01) && near(fifteen, 0.794, 0.01)
      }
    }
  },
  {
    id: 'V17',
    what: 'how many of 20 holders have never left after some hours (sessions: Weibull(0.608, 3.66 h))',
    source: 'renewal theory: residual life',
    published: '17.2 / 9.8 / 5.8 / 2.4 at 1 / 6 / 12 / 24 h',
    tolerance: '±3 %',
    run: (seed) => {
      const ours = survivors([1, 6, 12, 24], seed)
      const theory = [17.2, 9.8, 5.8, 2.4]
      // The published measurements have one decimal, so a value that rounds to them agrees too.
      const agrees = (value: number, i: number): boolean =>
        within(value, theory[i] as number, 0.03) || near(value, theory[i] as number, 0.05)
      return { ours: ours.map(digits).join(' / '), pass: ours.every(agrees) }
    }
  }
]
