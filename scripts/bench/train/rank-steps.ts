/**
 * `ddp_step_over_bare`: the time of a step of DistributedDataParallel in a job, divided by the time of a step without
 * Swarm. The baseline has the same program and hosts and a plain WireGuard tunnel. Both pairs of processes exist all
 * the time and are measured in turns, while all processes of the other pair (including Ray's) are frozen.
 *
 * A ratio below 1 is possible. Most of a step is the exchange of gradients, and an old wireguard-go drops packets in the
 * baseline, which Swarm prevents in a job (see `node/machine/privileged/network/buffers.py`).
 */
import type { ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { answer } from '../../../node/app/http/client.ts'
import { jobName, ownerName } from '../../../node/lease/work/names.ts'
import { detectLayout } from '../../../node/machine/privileged/host/cgroup-layout.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { until } from '../../../testnet/local/process.ts'
import { type Cleanup, median, medianInterval, runCleanup } from '../bench.ts'
import type { BaselineRanks } from './baseline-ranks.ts'
import { StealTime } from '../steal-time.ts'
import { type BenchTestnet, waitUntilIdle } from '../bench-testnet.ts'

/** Time slices differ by about 10 % on a shared host. The median of this many pairs is good to 2 or 3 %. */
const PAIRS = 60
const PAIRS_AT_LEAST = 9
/** Time limit for all pairs, including those that do not count. */
const PAIRS_MS = 480_000
/**
 * Length of a time slice. It is shorter than the 5 s of Ray's health check, because Ray is frozen during the other
 * side's time slices.
 */
const SLICE_MS = 2500
/** The first steps of a time slice do not count: the one that was frozen, and one that warms the caches. */
const SKIPPED = 2
/** A time slice counts only with this many steps. */
const STEPS_AT_LEAST = 3
/**
 * A time slice counts only with less steal time than this. Some neighbours take two thirds of the processors for
 * seconds.
 */
const MAX_STEAL_TIME = 0.2
const LIMIT_MS = 180_000

/** The two processes of one side. */
interface Side {
  /** Times of the steps in this time slice. */
  steps: number[]
  /** Files that freeze the side's cgroups. */
  freezers: string[]
}

/** Options of `stepRatios`. */
export interface StepsOptions {
  world: BenchTestnet
  /** Starts the job, which does steps until it is stopped. `onLine` gets the lines of its log. */
  start: (onLine: (line: string) => void) => ChildProcess
  hand: BaselineRanks
  report: (line: string) => void
}

/**
 * Measures pairs and returns their ratios. The two sides take turns in going first. A first pair only warms caches and
 * does not count.
 */
export async function stepRatios({ world, start, hand, report }: StepsOptions): Promise<number[]> {
  const cleanup: Cleanup = []
  try {
    await waitUntilIdle(world)
    const swarm = await swarmSide(world, start, cleanup)
    // The job is frozen, since it would take CPU time from the start of the baseline.
    freeze(swarm, true)
    const bare = await bareSide(hand, cleanup)
    freeze(bare, true)
    await pairOf(swarm, bare)
    const ratios: number[] = []
    const deadline = performance.now() + PAIRS_MS
    for (let swarmFirst = false; ratios.length < PAIRS && performance.now() < deadline; swarmFirst = !swarmFirst) {
      const [mine, theirs] = swarmFirst ? await pairOf(swarm, bare) : (await pairOf(bare, swarm)).toReversed()
      if (mine === undefined || theirs === undefined) report('discarded a pair because the host was busy')
      else report(`pair ${ratios.push(mine / theirs)} of ${PAIRS}: ${mine.toFixed(1)} ms vs. ${theirs.toFixed(1)} ms`)
    }
    if (ratios.length < PAIRS_AT_LEAST)
      throw new Error(`the host was too busy: only ${ratios.length} pairs were usable`)
    const [low, high] = medianInterval(ratios).map((end) => end.toFixed(3))
    report(`median ratio: ${low} to ${high} (95% confidence interval)`)
    return ratios
  } finally {
    await runCleanup(cleanup)
  }
}

async function pairOf(first: Side, second: Side): Promise<Array<number | undefined>> {
  return [await runSlice(first), await runSlice(second)]
}

/** Lets one side run for a time slice and returns its median step; undefined if the time slice does not count. */
async function runSlice(side: Side): Promise<number | undefined> {
  side.steps.length = 0
  const host = new StealTime()
  freeze(side, false)
  await sleep(SLICE_MS)
  const steps = side.steps.slice(SKIPPED)
  freeze(side, true)
  return host.share() > MAX_STEAL_TIME || steps.length < STEPS_AT_LEAST ? undefined : median(steps)
}

function freeze({ freezers }: Side, frozen: boolean): void {
  for (const file of freezers) writeFileSync(file, frozen ? '1' : '0')
}

/** Starts the job, and resolves when it does steps. */
async function swarmSide(world: BenchTestnet, start: StepsOptions['start'], cleanup: Cleanup): Promise<Side> {
  const heard = listener()
  const child = start(heard.onLine)
  const ended = new Promise((resolve) => child.once('close', resolve))
  cleanup.push(async () => await ended)
  const job = await heard.until('a job', () => /j-[0-9a-f]{16}/.exec(heard.text())?.[0])
  cleanup.push(async () => {
    await answer(world.testnet.client(world.requester).jobs[':job'].stop.$post({ param: { job } }))
  })
  await heard.until('steps of the job', () => heard.steps[0])
  const { attempt } = await answer(world.testnet.client(world.requester).jobs[':job'].$get({ param: { job } }))
  const folders = await Promise.all(world.providers.map(async (node) => await cgroupOf(world, node, job, attempt)))
  const side: Side = { steps: heard.steps, freezers: folders.map((folder) => freezerOf(folder)) }
  // Frozen processes cannot be stopped, so they are unfrozen first.
  cleanup.push(() => freeze(side, false))
  return side
}

/** Starts the baseline, and resolves when it does steps. */
async function bareSide(hand: BaselineRanks, cleanup: Cleanup): Promise<Side> {
  const heard = listener()
  const { ended, freezer } = hand.start({}, heard.onLine, cleanup)
  const cut = ended.then(() => {
    throw new Error(`the baseline processes exited; their output was:\n${heard.text().slice(-2000)}`)
  })
  await Promise.race([heard.until('steps of the baseline', () => heard.steps[0]), cut])
  return { steps: heard.steps, freezers: [freezer] }
}

async function cgroupOf({ testnet }: BenchTestnet, node: NodePlan, job: string, attempt: number): Promise<string> {
  const { peer } = await answer(testnet.client(node).status.$get())
  return `swarm-${ownerName(peer)}/${jobName(peer, job, attempt)}`
}

function freezerOf(cgroup: string): string {
  return join(detectLayout().unified ?? '', cgroup, 'cgroup.freeze')
}

/** Collects lines of output, and the steps among them. */
function listener() {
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
    async until<T>(what: string, find: () => T | undefined): Promise<T> {
      return await until(what, find, LIMIT_MS).catch((cause: Error) => {
        throw new Error(`${cause.message}; the output was:\n${text().slice(-2000)}`, { cause })
      })
    }
  }
}
