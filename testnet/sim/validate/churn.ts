/**
 * Validation checks V6, V9 and V17: compare the churn generator with published session lengths and with renewal theory.
 */
import { CHURN_MODELS, DAY_MS, HOUR_MS, plainModel } from '../churn/model.ts'
import { ChurnKind, makeSchedule, type Schedule } from '../churn/schedule.ts'
import { constant, weibull } from '../math/distribution.ts'
import { Purpose, Stream } from '../math/random.ts'
import { type Check, digits, near, within } from './check.ts'

/**
 * The lengths of the sessions that begin before `untilMs`. Sessions still open at the end of the schedule are truncated
 * there.
 */
function sessionLengths({ events, durationMs }: Schedule, untilMs: number): number[] {
  const startByNode = new Map<number, number>()
  const lengths: number[] = []
  for (const { t, node, event } of events) {
    const from = startByNode.get(node)
    if (event === ChurnKind.up && t < untilMs) startByNode.set(node, t)
    else if (from !== undefined) {
      lengths.push(t - from)
      startByNode.delete(node)
    }
  }
  return [...lengths, ...[...startByNode.values()].map((from) => durationMs - from)]
}

function churningNodeSessionLengths(seed: number): number[] {
  const model = CHURN_MODELS['ipfs-2022']
  const churningClass = model?.classes.find(({ on }) => on !== undefined)
  if (model === undefined || churningClass === undefined) throw new Error('ipfs-2022 has no churny class')
  const singleClassModel = { ...model, classes: [{ ...churningClass, share: 1 }] }
  return sessionLengths(
    makeSchedule({ model: singleClassModel, nodes: 16_000, durationMs: 7 * DAY_MS, seed }),
    4 * DAY_MS
  )
}

/**
 * For each of `hours`, the mean number of nodes that have stayed online throughout, out of 20 that are online at time
 * 0.
 */
function survivors(hours: readonly number[], seed: number): number[] {
  const groups = 4_000
  // Nodes are offline for one second at a time, so nearly all are online at time 0, each somewhere within a session.
  const model = plainModel(weibull(0.608, 3.66 * HOUR_MS), constant(1000))
  const schedule = makeSchedule({ model, nodes: groups * 20, durationMs: 25 * HOUR_MS, seed })
  const firstDepartureByNode = new Map<number, number>()
  for (const { t, node, event } of schedule.events)
    if (event !== ChurnKind.up && !firstDepartureByNode.has(node)) firstDepartureByNode.set(node, t)
  const ends = schedule.online.map((node) => firstDepartureByNode.get(node) ?? Infinity)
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
      const lengths = churningNodeSessionLengths(seed)
      const share = (hours: number): number => lengths.filter((ms) => ms <= hours * HOUR_MS).length / lengths.length
      const shareAt2h = share(2)
      const shareAt8h = share(8)
      return {
        ours: `${digits(shareAt2h)}, ${digits(shareAt8h)} of ${lengths.length} sessions`,
        pass: near(shareAt2h, 0.5, 0.02) && near(shareAt8h, 0.8, 0.02)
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
      const survivalRate = (k: number): number => {
        const stream = new Stream(seed, Purpose.churn, k)
        const trials = 60_000
        let alive = 0
        for (let trial = 0; trial < trials; trial++) {
          let hasSurvivor = false
          for (let holder = 0; holder < k; holder++) hasSurvivor = stream.uniform() >= 0.9 || hasSurvivor
          if (hasSurvivor) alive++
        }
        return alive / trials
      }
      const rateK20 = survivalRate(20)
      const rateK15 = survivalRate(15)
      return {
        ours: `${digits(rateK20)}, ${digits(rateK15)}`,
        pass: near(rateK20, 0.878, 0.01) && near(rateK15, 0.794, 0.01)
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
