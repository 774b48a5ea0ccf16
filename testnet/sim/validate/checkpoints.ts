/** Validation check V14: a job that saves checkpoints at a fixed interval and fails at random times. */
import { exp } from '../../../protocol/math.ts'
import { Purpose, Stream } from '../math/random.ts'
import { type Check, digits, near } from './check.ts'

/** The failure and checkpoint parameters of one experiment. All times are in seconds. */
interface CheckpointParameters {
  /** The mean time between failures. */
  mtbf: number
  checkpoint: number
  restart: number
}

const SETTINGS: readonly CheckpointParameters[] = [
  { mtbf: 3600, checkpoint: 30, restart: 60 },
  { mtbf: 6 * 3600, checkpoint: 120, restart: 300 }
]
const FAILURES = 200_000

/** The best interval between checkpoints by the first-order formula of Young and Daly. */
export function youngDaly({ mtbf, checkpoint }: CheckpointParameters): number {
  return Math.sqrt(2 * mtbf * checkpoint)
}

/** The exact share of useful time if the times between failures are exponentially distributed. */
export function exactEfficiency({ mtbf, checkpoint, restart }: CheckpointParameters, interval: number): number {
  return interval / ((mtbf + restart) * (exp((interval + checkpoint) / mtbf) - 1))
}

/** The same share by simulation. Each failure loses the work since the last checkpoint and the time of a restart. */
export function simulatedEfficiency(
  { mtbf, checkpoint, restart }: CheckpointParameters,
  interval: number,
  stream: Stream
): number {
  let useful = 0
  let total = 0
  for (let failure = 0; failure < FAILURES; failure++) {
    const uptime = mtbf * stream.exponential()
    useful += Math.floor(uptime / (interval + checkpoint)) * interval
    total += uptime + restart
  }
  return useful / total
}

export const checkpointChecks: readonly Check[] = [
  {
    id: 'V14',
    what: 'best interval between checkpoints, and the part of the time that it leaves for work (a failure every 1 h and 6 h)',
    source: 'Young, Daly; exact formula for exponential failures (arXiv 2410.18124)',
    published: 'optimum at sqrt(2MC); efficiency 0.8619 and 0.8859',
    tolerance: 'optimum at 0.85-1.15x; efficiency ±0.003',
    run: (seed) => {
      // For each setting: the best factor on the Young-Daly interval (`best`), and the simulated (`at`) and exact
      // efficiency at that interval.
      const rows = SETTINGS.map((setting) => {
        const optimalInterval = youngDaly(setting)
        const factors = [0.6, 0.7, 0.8, 0.85, 0.9, 0.95, 1, 1.05, 1.1, 1.15, 1.2, 1.3, 1.5]
        // Every interval is simulated with the same sequence of failures.
        const results = factors.map((factor) => ({
          factor,
          ours: simulatedEfficiency(setting, optimalInterval * factor, new Stream(seed, Purpose.workload, setting.mtbf))
        }))
        const best = results.reduce((a, b) => (b.ours > a.ours ? b : a))
        const at = results.find(({ factor }) => factor === 1)?.ours ?? Number.NaN
        return { best: best.factor, at, exact: exactEfficiency(setting, optimalInterval) }
      })
      return {
        ours: rows.map(({ best, at, exact }) => `${best}x, ${digits(at)} (${digits(exact)})`).join('; '),
        pass: rows.every(({ best, at, exact }) => best >= 0.85 && best <= 1.15 && near(at, exact, 0.003))
      }
    }
  }
]
