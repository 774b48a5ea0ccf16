/** Validation check V23, which replays `scenarios/testnet.yaml` on real nodes. */
import { join } from 'node:path'
import { readSingleScenario } from '../experiment/read.ts'
import { SCENARIOS } from '../experiment/trace-hashes.ts'
import type { LevelMetric } from '../sim/validate/check.ts'
import { compareWithTestnet } from './compare.ts'

const CHECKED = ['jobs_completed', 'job_time mean', 'detection_time min', 'detection_time max', 'restart_time mean']
const TOLERANCE = 0.25

export async function compareJobs(seed: number, onProgress: (text: string) => void): Promise<LevelMetric[]> {
  const { scenario } = readSingleScenario(join(SCENARIOS, 'testnet.yaml'))
  const options = { signal: new AbortController().signal, onProgress }
  const { rows, failures, violations } = await compareWithTestnet(scenario, seed, {}, options)
  if (failures.length + violations.length > 0) throw new Error([...failures, ...violations].join('; '))
  return CHECKED.map((figure) => {
    const {
      unit = '',
      simulator = null,
      testnet = null,
      difference = null
    } = rows.find(({ metric }) => metric === figure) ?? {}
    return { figure, unit, ours: simulator, theirs: testnet, difference, tolerance: TOLERANCE }
  })
}
