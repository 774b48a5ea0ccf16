/**
 * `sim_job_*`: how fast the simulator runs jobs that last hours. 4 requesters run six-hour jobs, each on 4 to 16 of 60
 * providers. Most events are heartbeats. The speedup is that of the heartbeat fast path (`notesHeartbeats`) over
 * passing every heartbeat through the state machines. Both runs must produce the same trace.
 */
import { MachinesPart } from '../../../testnet/sim/machines/part.ts'
import { Run } from '../../../testnet/sim/run.ts'
import { UNCONSTRAINED_NODE, type Scenario } from '../../../testnet/sim/scenario/scenario.ts'
import { DEFAULT_JOBS_SPEC } from '../../../testnet/sim/workload/jobs.ts'
import type { Bench } from '../bench.ts'

const HOUR_MS = 3_600_000
const RUNS = 3
/** A warm-up, because JIT compilation takes a quarter of the time in a one-hour run, and real jobs last many hours. */
const WARM_MS = 2 * HOUR_MS
const MEASURED_MS = 4 * HOUR_MS
const GPU = { model: 'V100', vramMib: 16_384, units: 1, microPerGpuHour: 1_000_000 }

const SCENARIO: Scenario = {
  name: 'bench',
  level: 'S',
  seed: 1,
  phases: { initMs: 0, transitionMs: 0, measureMs: WARM_MS + MEASURED_MS },
  population: [
    { ...UNCONSTRAINED_NODE, name: 'provider', count: 60, gpu: GPU },
    { ...UNCONSTRAINED_NODE, name: 'requester', count: 4 }
  ],
  churn: [],
  network: { latency: { type: 'regions8', jitter: 0.1 }, loss: 0 },
  protocol: { kad: {}, gossip: {} },
  workload: {
    jobs: {
      ...DEFAULT_JOBS_SPEC,
      everyMs: HOUR_MS / 12,
      nodes: { least: 4, most: 16 },
      durationMs: { meanMs: 6 * HOUR_MS, shape: 'constant' },
      checkpointEveryMs: HOUR_MS / 6,
      // The fast path is off while a provider has a queue.
      waitMs: 0
    }
  },
  faults: [],
  adversaries: [],
  modules: {}
}

/** Returns the CPU time of the measured hours, and the trace hash. */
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
    const results = Array.from({ length: RUNS }, (_, index) => {
      const fastPath = measure(index + 1, true)
      const slowPath = measure(index + 1, false)
      if (fastPath.trace !== slowPath.trace)
        throw new Error(`seed ${index + 1}: trace ${fastPath.trace} differs from ${slowPath.trace}`)
      const hours = MEASURED_MS / HOUR_MS / fastPath.seconds
      report(
        `run ${index + 1} of ${RUNS}: ${hours.toFixed(2)} h/s, ${(slowPath.seconds / fastPath.seconds).toFixed(2)} times`
      )
      return { hours, speedup: slowPath.seconds / fastPath.seconds }
    })
    return Promise.resolve({
      sim_job_hours_per_s: results.map(({ hours }) => hours),
      sim_job_speedup: results.map(({ speedup }) => speedup)
    })
  }
}
