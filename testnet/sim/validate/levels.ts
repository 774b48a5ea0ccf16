/**
 * Validation check V18 compares the models with real libp2p in virtual time, and V19 compares the latter with real
 * processes. V23 compares jobs. All need packages that the simulator does not import, so the caller injects the comparisons.
 */
import type { CheckResult, Check, LevelMetric } from './check.ts'
import { digits } from './check.ts'

const NOT_AVAILABLE = 'real libp2p is not part of the simulator: `swarm-testnet sim validate` hands it in'

export const levelChecks: readonly Check[] = [
  {
    id: 'V18',
    what: 'the models (S) beside real libp2p in virtual time (R): 60 nodes, 20-150 ms apart',
    source: 'own experiment: sim calibrate',
    published: 'what R measures',
    tolerance: 'requests per look-up and copies per node ±10 %, delivery p50 and p99 ±15 %',
    run: async (seed, { levels }) =>
      levels === undefined ? skipped(NOT_AVAILABLE) : evaluateLevelMetrics(await levels.models(seed), ['S', 'R'])
  },
  {
    id: 'V19',
    what: 'real libp2p in virtual time (R) beside real processes (T): 12 nodes, 20-150 ms apart',
    source: 'own experiment: sim calibrate',
    published: 'what T measures',
    tolerance: 'delivery p50 ±25 %',
    run: async (seed, { levels }) => {
      const reason = levels === undefined ? NOT_AVAILABLE : levels.whyNoProcesses
      return levels === undefined || reason !== undefined
        ? skipped(reason ?? NOT_AVAILABLE)
        : evaluateLevelMetrics(await levels.processes(seed), ['R', 'T'])
    }
  },
  {
    id: 'V23',
    what: 'jobs in the simulator (S) beside real nodes (T): 12 nodes, a crash and a hang',
    source: 'own experiment: sim testnet',
    published: 'what T measures',
    tolerance: 'completion, detection and restart times ±25 %',
    run: async (seed, { testnetJobs }) =>
      testnetJobs === undefined
        ? skipped('real nodes need root on Linux')
        : evaluateLevelMetrics(await testnetJobs(seed), ['S', 'T'])
  }
]

/**
 * Passes if every metric with a tolerance was measured and is within it. In each metric, `figure` is its name, `ours`
 * is the value at the checked level of realism, and `theirs` is the value at the reference level.
 */
export function evaluateLevelMetrics(
  metrics: readonly LevelMetric[],
  [checkedLevel, referenceLevel]: readonly [string, string]
): CheckResult {
  const checked = metrics.filter(({ tolerance }) => tolerance !== undefined)
  const failing = checked.filter(
    ({ difference, tolerance = 0 }) => difference === null || !(Math.abs(difference) <= tolerance)
  )
  const texts = checked.map(
    (each) => `${each.figure} ${checkedLevel} ${formatValue(each.ours)}, ${referenceLevel} ${formatValue(each.theirs)}`
  )
  const reason = failing.map(({ figure: metric, difference }) =>
    difference === null ? `${metric} is missing` : `${metric} is off by ${digits(difference * 100)} %`
  )
  return { ours: texts.join('; '), pass: checked.length > 0 && failing.length === 0, reason: reason.join('; ') }
}

function formatValue(value: number | null): string {
  return value === null ? 'none' : digits(value)
}

function skipped(reason: string): CheckResult {
  return { ours: '', pass: 'skipped', reason }
}
