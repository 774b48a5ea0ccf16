/** `lab_*`: waits, utilization and shares in a simulated lab with 26 GPUs. `SWARM_SEEDS=3` gives a quicker estimate. */
import { mean, meanInterval } from '../../../testnet/sim/math/statistics.ts'
import type { Bench, Better, MeasurementSpec } from '../bench.ts'
import { runEasy } from './easy.ts'
import { JOB_KINDS, linearizedRatios, meanWaitHours, utilizationPct } from './metrics.ts'
import { runSwarm } from './swarm.ts'
import { HEAVY_JOB_HOURS, heavyWorkload, mixedWorkload, type StartedJob, type Workload } from './workload.ts'

const SEEDS = Array.from({ length: Number(process.env['SWARM_SEEDS'] ?? 10) }, (_, index) => index + 1)
const LOAD = 0.9
const WAIT_OVER_EASY_GOALS: Readonly<Record<string, number>> = { single: 0.3, largest: 1.5 }

function meanOfSeeds(name: string, unit: string, better: Better, goal?: number): MeasurementSpec {
  return { name, unit, better, ...(goal !== undefined && { goal }), pick: mean, pickInterval: meanInterval }
}

function summaryOf(workload: Workload, jobs: readonly StartedJob[]): string {
  const waits = Object.entries(JOB_KINDS).map(
    ([kind, isOfKind]) => `${kind} ${meanWaitHours(workload, jobs.filter(isOfKind)).toFixed(1)} h`
  )
  return `${utilizationPct(workload, jobs).toFixed(1)} % used; waits: ${waits.join(', ')}`
}

/** Swarm and a central scheduler get the same jobs. */
export const bench: Bench = {
  measurements: [
    meanOfSeeds('lab_utilization_pct', '%', 'more'),
    meanOfSeeds('lab_utilization_easy_pct', '%', 'more'),
    meanOfSeeds('lab_utilization_below_easy', 'points', 'less', 3),
    ...Object.keys(JOB_KINDS).flatMap((kind) => [
      meanOfSeeds(`lab_${kind}_wait_h`, 'h', 'less'),
      meanOfSeeds(`lab_${kind}_wait_easy_h`, 'h', 'less'),
      meanOfSeeds(`lab_${kind}_wait_over_easy`, '×', 'less', WAIT_OVER_EASY_GOALS[kind])
    ])
  ],
  async run(report) {
    const runs = SEEDS.map((seed) => {
      const workload = mixedWorkload(seed, LOAD)
      const easy = runEasy(workload)
      report(`seed ${seed} of ${SEEDS.length}, EASY:  ${summaryOf(workload, easy)}`)
      const swarm = runSwarm(workload, seed)
      report(`seed ${seed} of ${SEEDS.length}, Swarm: ${summaryOf(workload, swarm)}`)
      return { workload, swarm, easy }
    })
    const values: Record<string, number[]> = {
      lab_utilization_pct: runs.map(({ workload, swarm }) => utilizationPct(workload, swarm)),
      lab_utilization_easy_pct: runs.map(({ workload, easy }) => utilizationPct(workload, easy)),
      lab_utilization_below_easy: runs.map(
        ({ workload, swarm, easy }) => utilizationPct(workload, easy) - utilizationPct(workload, swarm)
      )
    }
    for (const [kind, isOfKind] of Object.entries(JOB_KINDS)) {
      const waits = runs.map(({ workload, swarm }) => meanWaitHours(workload, swarm.filter(isOfKind)))
      const easyWaits = runs.map(({ workload, easy }) => meanWaitHours(workload, easy.filter(isOfKind)))
      values[`lab_${kind}_wait_h`] = waits
      values[`lab_${kind}_wait_easy_h`] = easyWaits
      values[`lab_${kind}_wait_over_easy`] = linearizedRatios(waits, easyWaits)
    }
    return values
  }
}

/** The shares of three heavy users, who are named after the length of their jobs. */
export const sharesBench: Bench = {
  measurements: [
    ...HEAVY_JOB_HOURS.map((hours) => meanOfSeeds(`lab_share_${hours}h_pct`, '%', 'more', 25)),
    meanOfSeeds('lab_share_max_pct', '%', 'less', 40)
  ],
  async run(report) {
    const runs = SEEDS.map((seed) => {
      const workload = heavyWorkload(seed)
      const byUser = Map.groupBy(runSwarm(workload, seed), ({ user }) => user)
      const shares = HEAVY_JOB_HOURS.map((_, user) => utilizationPct(workload, byUser.get(user) ?? []))
      report(`seed ${seed} of ${SEEDS.length}: ${shares.map((share) => share.toFixed(1)).join(' / ')} %`)
      return shares
    })
    const values: Record<string, number[]> = { lab_share_max_pct: runs.map((shares) => Math.max(...shares)) }
    for (const [user, hours] of HEAVY_JOB_HOURS.entries())
      values[`lab_share_${hours}h_pct`] = runs.map((shares) => shares[user] as number)
    return values
  }
}
