/**
 * `environment_cold_over_pip`: the time for a provider to build the `ray[tune]` environment, divided by the time of
 * `pip install` in a new venv. Both start with no cache. `environment_second_over_cold`: the time for a second member
 * on the same host, divided by the time for the first. Builds alternate with pip, and the values are the medians of the
 * ratios.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RAY_VERSION } from '../../../node/lease/environment/versions.ts'
import type { Bench } from '../bench.ts'
import { build, installWithPip, missingForBuilds } from './environment-fixture.ts'

const ROUNDS = 3
const REQUIREMENT = `ray[tune]==${RAY_VERSION}`

export const bench: Bench = {
  measurements: [
    { name: 'environment_cold_over_pip', unit: 'ratio', goal: 0.25, better: 'less' },
    { name: 'environment_second_over_cold', unit: 'ratio', goal: 0.05, better: 'less' }
  ],
  missing: missingForBuilds,
  run: async (report) => {
    const folder = mkdtempSync(join(tmpdir(), 'swarm-bench-environment-'))
    const overPip: number[] = []
    const overCold: number[] = []
    try {
      for (let round = 1; round <= ROUNDS; round++) {
        const dir = join(folder, String(round))
        const cold = await build(dir, `${REQUIREMENT}\n`)
        const second = await build(dir, `${REQUIREMENT}\n`, 'b')
        const pip = await installWithPip(join(folder, 'venv'), [REQUIREMENT])
        overPip.push(cold.ms / pip.ms)
        overCold.push(second.ms / cold.ms)
        const seconds = [cold, second, pip].map(({ ms }) => (ms / 1000).toFixed(1))
        report(
          `round ${round} of ${ROUNDS}: ${seconds[0]} s cold, ${seconds[1]} s for the second member, ${seconds[2]} s with pip`
        )
        rmSync(dir, { recursive: true, force: true })
      }
      return { environment_cold_over_pip: overPip, environment_second_over_cold: overCold }
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  }
}
