/**
 * `sim_job_*`: how long jobs of hours take to simulate. 60 providers and 4 requesters run jobs of six hours on 4 to 16 of
 * them. Most events are heartbeats. The speed-up compares with the same run in which every heartbeat goes through the
 * machines; both must have the same trace.
 */
import { MachinesPart } from '../../../testnet/sim/machines/part.ts'
import { Run } from '../../../testnet/sim/run.ts'
import { PLAIN_PLACE, type Scenario } from '../../../testnet/sim/scenario/scenario.ts'
import { PLAIN_JOBS } from '../../../testnet/sim/workload/jobs.ts'
import type { Bench } from '../bench.ts'

const HOUR_MS = 3_600_000
const RUNS = 3
/** In a single hour, a fourth of the time goes to the compiler of JavaScript, and long jobs run for many. */
const WARM_MS = 2 * HOUR_MS
const MEASURED_MS = 4 * HOUR_MS
const GPU = { model: 'V100', vramMib: 16_384, units: 1, microPerGpuHour: 1_000_000 }

const SCENARIO: Scenario = {
  name: 'bench',
  level: 'S',
  seed: 1,
  phases: { initMs: 0, transitionMs: 0, measureMs: WARM_MS + MEASURED_MS },
  population: [
    { ...PLAIN_PLACE, name: 'provider', count: 60, gpu: GPU },
    { ...PLAIN_PLACE, name: 'requester', count: 4 }
  ],
  churn: [],
  network: { latency: { type: 'regions8', jitter: 0.1 }, loss: 0 },
  protocol: { kad: {}, gossip: {} },
  workload: {
    jobs: {
      ...PLAIN_JOBS,
      everyMs: HOUR_MS / 12,
      nodes: { least: 4, most: 16 },
      durationMs: { meanMs: 6 * HOUR_MS, shape: 'constant' },
      checkpointEveryMs: HOUR_MS / 6
    }
  },
  faults: [],
  adversaries: [],
  modules: {}
}

/** CPU time of the measured hours, and the trace. */
function measure(seed: number, notesHeartbeats: boolean): { seconds: number; trace: string } {
  const run = new Run(SCENARIO, seed, { parts: [new MachinesPart({ notesHeartbeats })] })
  run.advance(WARM_MS)
  const cpu = process.cpuUsage()
  run.advance(WARM_MS + MEASURED_MS)
  const { user, system } = process.cpuUsage(cpu)
  return { seconds: (user + system) / 1e6, trace: run.finish().traceHash }
}

export const bench: Bench = {
  measurements: [
    { name: 'sim_job_hours_per_s', unit: 'h/s', goal: 1, better: 'more' },
    { name: 'sim_job_speedup', unit: '1', goal: 3, better: 'more' }
  ],
  run: (report) => {
    const found = Array.from({ length: RUNS }, (_, index) => {
      const quick = measure(index + 1, true)
      const whole = measure(index + 1, false)
      if (quick.trace !== whole.trace)
        throw new Error(`seed ${index + 1}: trace ${quick.trace} differs from ${whole.trace}`)
      const hours = MEASURED_MS / HOUR_MS / quick.seconds
      report(
        `run ${index + 1} of ${RUNS}: ${hours.toFixed(2)} h/s, ${(whole.seconds / quick.seconds).toFixed(2)} times`
      )
      return { hours, speedup: whole.seconds / quick.seconds }
    })
    return Promise.resolve({
      sim_job_hours_per_s: found.map(({ hours }) => hours),
      sim_job_speedup: found.map(({ speedup }) => speedup)
    })
  }
}
