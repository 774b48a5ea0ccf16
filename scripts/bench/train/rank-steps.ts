/**
 * `ddp_step_over_bare`: the time of a DistributedDataParallel step in a job, divided by the time without Swarm. The
 * baseline uses the same program and hosts, and a plain WireGuard tunnel. Both sides stay alive and are measured in
 * alternating time slices, while all processes of the other side (including Ray's) are frozen.
 * The ratio can be below 1. Most of a step is gradient exchange, and old versions of wireguard-go drop packets in the
 * baseline, which Swarm prevents in a job (see `node/machine/privileged/network/buffers.py`).
 */
import type { ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { responseJson } from '../../../node/app/http/client.ts'
import { jobName, ownerName } from '../../../node/lease/work/names.ts'
import { detectLayout } from '../../../node/machine/privileged/host/cgroup-layout.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { until } from '../../../testnet/local/process.ts'
import { type Cleanup, median, medianInterval, runCleanup } from '../bench.ts'
import type { BaselineRanks } from './baseline-ranks.ts'
import { StealTime } from '../steal-time.ts'
import { type BenchTestnet, waitUntilIdle } from '../bench-testnet.ts'

/**
 * Each measured pair is one time slice of each side. Time slices vary by about 10% on a shared host. The median of this
 * many pairs is accurate to 2 or 3%.
 */
const PAIRS = 60
const MIN_PAIRS = 9
/** The time limit for all pairs, including discarded ones. */
const PAIRS_TIMEOUT_MS = 480_000
/**
 * Length of a time slice. It is shorter than the 5 s of Ray's health check, because Ray is frozen during the other
 * side's time slices.
 */
const SLICE_MS = 2500
/** The first steps of a time slice are discarded: the one that was frozen, and one that warms the caches. */
const SKIPPED_STEPS = 2
/** A time slice with fewer steps is discarded. */
const MIN_STEPS = 3
/**
 * A time slice with a larger fraction of steal time is discarded. Noisy neighbors can take two thirds of the CPUs for
 * seconds.
 */
const MAX_STEAL_TIME = 0.2
const WAIT_TIMEOUT_MS = 180_000

/** The two processes of one side: Swarm or the baseline. */
interface Side {
  /** Times of the steps in this time slice. */
  steps: number[]
  /** Files that freeze the side's cgroups. */
  freezers: string[]
}

/** Options of `stepRatios`. */
export interface StepsOptions {
  /** The testnet on which the job runs. */
  world: BenchTestnet
  /** Starts the job, which trains until it is stopped. `onLine` receives its log lines. */
  start: (onLine: (line: string) => void) => ChildProcess
  /** The baseline: torchrun started manually, without Swarm. */
  hand: BaselineRanks
  report: (line: string) => void
}

/**
 * Measures pairs of time slices and returns their ratios. The sides alternate in going first. The first pair only warms
 * caches and is discarded.
 */
export async function stepRatios({ world, start, hand, report }: StepsOptions): Promise<number[]> {
  const cleanup: Cleanup = []
  try {
    await waitUntilIdle(world)
    const swarm = await startSwarmSide(world, start, cleanup)
    // Freeze the job, which would otherwise compete for CPU while the baseline starts.
    freeze(swarm, true)
    const baselineSide = await startBaselineSide(hand, cleanup)
    freeze(baselineSide, true)
    await runPair(swarm, baselineSide)
    const ratios: number[] = []
    const deadline = performance.now() + PAIRS_TIMEOUT_MS
    for (let swarmFirst = false; ratios.length < PAIRS && performance.now() < deadline; swarmFirst = !swarmFirst) {
      const [swarmMs, baselineMs] = swarmFirst
        ? await runPair(swarm, baselineSide)
        : (await runPair(baselineSide, swarm)).toReversed()
      if (swarmMs === undefined || baselineMs === undefined) report('discarded a pair because the host was busy')
      else
        report(
          `pair ${ratios.push(swarmMs / baselineMs)} of ${PAIRS}: ${swarmMs.toFixed(1)} ms vs. ${baselineMs.toFixed(1)} ms`
        )
    }
    if (ratios.length < MIN_PAIRS) throw new Error(`the host was too busy: only ${ratios.length} pairs were usable`)
    const [low, high] = medianInterval(ratios).map((end) => end.toFixed(3))
    report(`median ratio: ${low} to ${high} (95% confidence interval)`)
    return ratios
  } finally {
    await runCleanup(cleanup)
  }
}

async function runPair(first: Side, second: Side): Promise<Array<number | undefined>> {
  return [await runSlice(first), await runSlice(second)]
}

/** Runs one side for a time slice and returns its median step time, or undefined if the slice is discarded. */
async function runSlice(side: Side): Promise<number | undefined> {
  side.steps.length = 0
  const stealTime = new StealTime()
  freeze(side, false)
  await sleep(SLICE_MS)
  const steps = side.steps.slice(SKIPPED_STEPS)
  freeze(side, true)
  return stealTime.share() > MAX_STEAL_TIME || steps.length < MIN_STEPS ? undefined : median(steps)
}

function freeze({ freezers }: Side, frozen: boolean): void {
  for (const file of freezers) writeFileSync(file, frozen ? '1' : '0')
}

/** Starts the job, and resolves after its first training step. */
async function startSwarmSide(benchNet: BenchTestnet, start: StepsOptions['start'], cleanup: Cleanup): Promise<Side> {
  const output = createOutputCollector()
  const child = start(output.onLine)
  const ended = new Promise((resolve) => child.once('close', resolve))
  cleanup.push(async () => await ended)
  const job = await output.until('a job', () => /j-[0-9a-f]{16}/.exec(output.text())?.[0])
  cleanup.push(async () => {
    await responseJson(benchNet.testnet.client(benchNet.requester).jobs[':job'].stop.$post({ param: { job } }))
  })
  await output.until('steps of the job', () => output.steps[0])
  const { attempt } = await responseJson(
    benchNet.testnet.client(benchNet.requester).jobs[':job'].$get({ param: { job } })
  )
  const folders = await Promise.all(
    benchNet.providers.map(async (node) => await cgroupOf(benchNet, node, job, attempt))
  )
  const side: Side = { steps: output.steps, freezers: folders.map((folder) => freezerOf(folder)) }
  // Frozen processes cannot be stopped, so they are unfrozen first.
  cleanup.push(() => freeze(side, false))
  return side
}

/** Starts the baseline, and resolves after its first training step. */
async function startBaselineSide(baseline: BaselineRanks, cleanup: Cleanup): Promise<Side> {
  const output = createOutputCollector()
  const { ended, freezer } = baseline.start({}, output.onLine, cleanup)
  const failOnExit = ended.then(() => {
    throw new Error(`the baseline processes exited; their output was:\n${output.text().slice(-2000)}`)
  })
  await Promise.race([output.until('steps of the baseline', () => output.steps[0]), failOnExit])
  return { steps: output.steps, freezers: [freezer] }
}

async function cgroupOf({ testnet }: BenchTestnet, node: NodePlan, job: string, attempt: number): Promise<string> {
  const { peer } = await responseJson(testnet.client(node).status.$get())
  return `swarm-${ownerName(peer)}/${jobName(peer, job, attempt)}`
}

function freezerOf(cgroup: string): string {
  return join(detectLayout().unified ?? '', cgroup, 'cgroup.freeze')
}

/** Collects output lines, and parses the step times among them. */
function createOutputCollector() {
  const steps: number[] = []
  const lines: string[] = []
  const text = (): string => lines.join('\n')
  return {
    steps,
    text,
    onLine(line: string) {
      if (line.startsWith('step ')) steps.push(Number(line.slice(5)))
      else lines.push(line)
    },
    async until<T>(description: string, find: () => T | undefined): Promise<T> {
      return await until(description, find, WAIT_TIMEOUT_MS).catch((cause: Error) => {
        throw new Error(`${cause.message}; the output was:\n${text().slice(-2000)}`, { cause })
      })
    }
  }
}
