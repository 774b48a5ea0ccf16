/** Runs one scenario in the simulator and on a testnet, and compares their job metrics. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describeViolation } from '../../protocol/checker/checker.ts'
import { formatSpan } from '../experiment/format.ts'
import { nameOf } from '../experiment/table.ts'
import { waitForProviders, requireRuntime } from '../local/providers.ts'
import { START_TIMEOUT_MS } from '../local/testnet.ts'
import { scalarsOf } from '../sim/metrics/scalars.ts'
import type { MetricValues } from '../sim/metrics/values.ts'
import { type RunResult, simulate } from '../sim/run.ts'
import { loadModules } from '../sim/scenario/load-modules.ts'
import type { Scenario } from '../sim/scenario/scenario.ts'
import { scheduleOf } from '../sim/scenario/schedule.ts'
import type { JobRow } from '../sim/workload/job-row.ts'
import { measure } from './measure.ts'
import { startNodes, type TestnetMode } from './nodes.ts'
import { Player, type PlayOptions, type Recording } from './play.ts'
import { replayable } from './replayable.ts'

/** One metric on both sides. A side has null if it has no such value, as without any restart. */
export interface ComparedMetric {
  metric: string
  unit: string
  simulator: number | null
  testnet: number | null
  /** simulator / testnet - 1. */
  difference: number | null
}

export interface Comparison extends Pick<Recording, 'failures' | 'violations' | 'logs'> {
  /** The settings that neither side used. */
  leftOut: string[]
  rows: ComparedMetric[]
  jobs: Record<'simulator' | 'testnet', JobRow[]>
}

/** The metrics that follow from event logs, and from the counters of network interfaces. */
const COMPARED = [
  'offers',
  'jobs_completed',
  'job_completion',
  'jobs_unstarted',
  'utilization',
  'job_wait mean',
  'job_time mean',
  'job_slowdown mean',
  'job_restarts mean',
  'suspicions',
  'suspicions_false',
  'detection_time min',
  'detection_time mean',
  'detection_time max',
  'partition_detection_time mean',
  'restart_time mean',
  'wire_bytes_sent mean'
]

/** @throws UsageError if the scenario cannot be replayed; the signal's reason if it aborts */
export async function compareWithTestnet(
  original: Scenario,
  seed: number,
  mode: TestnetMode,
  options: PlayOptions
): Promise<Comparison> {
  const { signal, onProgress } = options
  const { scenario, leftOut } = replayable(original, mode.isLoopback !== true)
  if (leftOut.length > 0)
    onProgress(`a testnet cannot replay these, so both sides leave them out: ${leftOut.join('; ')}`)
  const schedule = scheduleOf(original, seed, { churn: (await loadModules(original.modules)).churn })
  const run = await simulate(scenario, seed, { schedule, signal })
  signal.throwIfAborted()
  onProgress(`replaying ${run.jobs.length} jobs on ${schedule.nodes} real nodes takes ${formatSpan(run.endedMs)}`)
  const recording = await record(scenario, run, mode, options)
  signal.throwIfAborted()
  const real = measure(scenario, run, recording)
  const { failures, logs } = recording
  const violations = [...run.violations.map((each) => `simulator: ${describeViolation(each)}`), ...recording.violations]
  const jobs = { simulator: run.jobs, testnet: real.jobs }
  return { leftOut, rows: sideBySide(run.metrics, real.metrics), jobs, failures, violations, logs }
}

async function record(scenario: Scenario, run: RunResult, mode: TestnetMode, options: PlayOptions): Promise<Recording> {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-replay-'))
  let started = 0
  const onStarted = (): void => options.onProgress(`started node ${++started} of ${run.schedule.nodes}`)
  const real = await startNodes(scenario, { ...mode, dir: join(dir, 'net'), seed: run.seed }, onStarted)
  const { testnet } = real
  try {
    await requireRuntime(testnet)
    await waitForProviders(testnet, testnet.nodes, START_TIMEOUT_MS)
    return await new Player(scenario, run, real, options).play()
  } finally {
    await testnet.down()
    rmSync(dir, { recursive: true, force: true })
  }
}

function sideBySide(simulated: MetricValues, real: MetricValues): ComparedMetric[] {
  const sides = [simulated, real].map((values) => new Map(scalarsOf(values).map((each) => [nameOf(each), each])))
  return COMPARED.flatMap((metric) => {
    const [left, right] = sides.map((side) => side.get(metric))
    const unit = (left ?? right)?.unit
    if (unit === undefined) return []
    const simulator = left?.value ?? null
    const testnet = right?.value ?? null
    const difference = simulator === testnet ? 0 : simulator === null || !testnet ? null : simulator / testnet - 1
    return { metric, unit, simulator, testnet, difference }
  })
}
