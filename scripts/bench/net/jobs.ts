/**
 * Benchmarks jobs on two providers, with the providers and the requester all behind NAT.
 * - `home_jobs_ended_well`: how many of 50 jobs succeed behind NAT that allows hole punching.
 * - `home_start_over_public`: the time from the offer until the program runs, divided by the time with all three nodes
 *   on public addresses. Twenty pairs of jobs run alternately.
 * - `home_packet_over_public`: the same ratio for the time from the last lease grant until both ends of the tunnel have
 *   received a packet.
 * - `relayed_packet_ms_p95`: that time in ms, behind NAT that prevents hole punching.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { responseJson } from '../../../node/app/http/client.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import type { NatMix } from '../../../testnet/local/homes-plan.ts'
import { type Bench, type Cleanup, pickQuantile, runCleanup } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, submit, waitForSpareNetworks } from '../bench-testnet.ts'
import { allProvidersFree, grantToPacket } from '../job/leases.ts'

const JOBS = 50
/** How many of the 50 jobs are paired with a job on public addresses. */
const PAIRS = 20
const RELAYED_JOBS = 20
/** Discarded warm-up jobs, during which each process JIT-compiles its job code. */
const WARM_UPS = 4

export const bench: Bench = {
  measurements: [
    { name: 'home_jobs_ended_well', unit: 'jobs', goal: JOBS, better: 'more', pick: (runs) => sum(runs) },
    { name: 'home_start_over_public', unit: 'ratio', goal: 1.3, better: 'less' },
    { name: 'home_packet_over_public', unit: 'ratio', goal: 2, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: compareWithPublic
}

export const relayedBench: Bench = {
  measurements: [{ name: 'relayed_packet_ms_p95', unit: 'ms', goal: 2000, better: 'less', pick: pickQuantile(0.95) }],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => ({ relayed_packet_ms_p95: await measureRelayed(report) })
}

/** The measurements of one job. A time is absent if the job did not get that far. */
interface JobResult {
  /** Whether the job succeeded. */
  endedWell: boolean
  startMs?: number
  packetMs?: number
}

async function compareWithPublic(report: (line: string) => void): Promise<Record<string, number[]>> {
  const cleanup: Cleanup = []
  try {
    const natNet = await startNetwork('easy', cleanup)
    const publicNet = await startNetwork('open', cleanup)
    report('two networks are up: one behind NAT that allows hole punching, one with public addresses')
    const pairs: Array<[JobResult, JobResult]> = []
    for (let run = 1 - WARM_UPS; run <= PAIRS; run++) {
      // The order alternates, so that one job's leftover cleanup does not always slow the same side.
      const first = run % 2 === 0 ? natNet : publicNet
      const firstResult = await runJob(first)
      const secondResult = await runJob(first === natNet ? publicNet : natNet)
      const pair: [JobResult, JobResult] = first === natNet ? [firstResult, secondResult] : [secondResult, firstResult]
      report(
        `${run <= 0 ? 'warm-up' : `pair ${run} of ${PAIRS}`}: behind NAT ${formatResult(pair[0])}; public ${formatResult(pair[1])}`
      )
      if (run > 0) pairs.push(pair)
    }
    const jobs = pairs.map(([job]) => job)
    while (jobs.length < JOBS) {
      jobs.push(await runJob(natNet))
      report(`job ${jobs.length} of ${JOBS} behind NAT: ${formatResult(jobs.at(-1) ?? { endedWell: false })}`)
    }
    return {
      home_jobs_ended_well: jobs.map(({ endedWell }) => Number(endedWell)),
      home_start_over_public: ratios(pairs, 'startMs'),
      home_packet_over_public: ratios(pairs, 'packetMs')
    }
  } finally {
    await runCleanup(cleanup)
  }
}

async function measureRelayed(report: (line: string) => void): Promise<number[]> {
  const cleanup: Cleanup = []
  try {
    const benchNet = await startNetwork('hard', cleanup)
    const packetTimesMs: number[] = []
    for (let run = 1 - WARM_UPS; run <= RELAYED_JOBS; run++) {
      const job = await runJob(benchNet)
      report(`${run <= 0 ? 'warm-up' : `job ${run} of ${RELAYED_JOBS}`} through a relay: ${formatResult(job)}`)
      // A job whose members never received a packet must not improve the result.
      if (run > 0) packetTimesMs.push(job.packetMs ?? Number.POSITIVE_INFINITY)
    }
    return packetTimesMs
  } finally {
    await runCleanup(cleanup)
  }
}

/** Starts a testnet. `nat` is `easy` (allows hole punching), `hard` (prevents it) or `open` (public addresses). */
async function startNetwork(nat: NatMix, cleanup: Cleanup): Promise<BenchTestnet> {
  const benchNet = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: 1024, homes: { nat } })
  cleanup.push(async () => await benchNet.down())
  const dir = join(benchNet.folder, 'program')
  mkdirSync(dir)
  writeFileSync(join(dir, 'main.py'), 'print("ran")\n')
  return benchNet
}

/** Runs a job to completion, and waits until its providers are free again. Stops the job if it takes over a minute. */
async function runJob(benchNet: BenchTestnet): Promise<JobResult> {
  await waitForSpareNetworks(benchNet)
  const job = await submit(benchNet, {
    nodes: 2,
    dir: join(benchNet.folder, 'program'),
    command: ['python', 'main.py']
  })
  const waitForEnd = async (): Promise<LogEvent> =>
    await benchNet.events.until(`the end of ${job}`, job, (events) => findEvent(events, 'job:ended'))
  const ended = await waitForEnd().catch(async () => {
    await responseJson(benchNet.testnet.client(benchNet.requester).jobs[':job'].stop.$post({ param: { job } }))
    return await waitForEnd()
  })
  const events = await benchNet.events.until(`free providers after ${job}`, job, (all) => allProvidersFree(all) && all)
  const offered = findEvent(events, 'job:offered')
  const started = findEvent(events, 'job:started')
  const packetMs = grantToPacket(events)
  benchNet.events.forget(job)
  return {
    endedWell: ended['cause'] === 'succeeded',
    ...(offered === undefined || started === undefined ? {} : { startMs: started.mono - offered.mono }),
    ...(packetMs === undefined ? {} : { packetMs })
  }
}

function findEvent(events: readonly LogEvent[], name: string): LogEvent | undefined {
  return events.find(({ event }) => event === name)
}

function ratios(pairs: ReadonlyArray<[JobResult, JobResult]>, name: 'startMs' | 'packetMs'): number[] {
  return pairs.flatMap(([{ [name]: natMs }, { [name]: publicMs }]) =>
    natMs === undefined || publicMs === undefined ? [] : [natMs / Math.max(publicMs, 1)]
  )
}

function formatResult({ endedWell, startMs, packetMs }: JobResult): string {
  const times = `started after ${startMs?.toFixed(0) ?? '–'} ms, first packet ${packetMs?.toFixed(0) ?? '–'} ms after the grant`
  return endedWell ? times : `failed (${times})`
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
