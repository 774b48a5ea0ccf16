/**
 * Jobs on two providers that stand behind routers, like their requester.
 *
 * - `home_jobs_ended_well`: of 50 jobs behind easy routers, those that ended well.
 * - `home_start_over_public`: the time from the offer until the program runs, over that of the same three on public
 *   addresses. Twenty pairs of jobs run in turns.
 * - `home_packet_over_public`: the same for the time from the last grant until both ends of the tunnel had a packet.
 * - `relayed_packet_ms_p95`: that time in ms behind routers that cannot be punched.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { answer } from '../../../node/app/http/client.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import type { NatMix } from '../../../testnet/local/homes-plan.ts'
import { type Bench, type Cleanup, pickQuantile, runCleanup } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, submit, waitForSpareNetworks } from '../bench-testnet.ts'
import { allFree, grantToPacket } from '../job/leases.ts'

const JOBS = 50
/** The first jobs of the 50 have a twin on public addresses. */
const PAIRS = 20
const RELAYED_JOBS = 20
/** Jobs that do not count. In its first ones, a process compiles the code for jobs. */
const WARM_UPS = 4

export const bench: Bench = {
  measurements: [
    { name: 'home_jobs_ended_well', unit: 'jobs', goal: JOBS, better: 'more', pick: (runs) => sum(runs) },
    { name: 'home_start_over_public', unit: 'ratio', goal: 1.3, better: 'less' },
    { name: 'home_packet_over_public', unit: 'ratio', goal: 2, better: 'less' }
  ],
  missing: async () => (await whyNot()) || undefined,
  run: compareWithPublic
}

export const relayedBench: Bench = {
  measurements: [{ name: 'relayed_packet_ms_p95', unit: 'ms', goal: 2000, better: 'less', pick: pickQuantile(0.95) }],
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => ({ relayed_packet_ms_p95: await relayed(report) })
}

/** What is taken of a job. The times are missing if it did not get that far. */
interface Taken {
  endedWell: boolean
  startMs?: number
  packetMs?: number
}

async function compareWithPublic(report: (line: string) => void): Promise<Record<string, number[]>> {
  const cleanup: Cleanup = []
  try {
    const home = await startNetwork('easy', cleanup)
    const open = await startNetwork('open', cleanup)
    report('two networks are up: one behind NAT that allows hole punching, one with public addresses')
    const pairs: Array<[Taken, Taken]> = []
    for (let run = 1 - WARM_UPS; run <= PAIRS; run++) {
      // The order alternates, so that what one job leaves to do does not always slow the other.
      const first = run % 2 === 0 ? home : open
      const one = await runJob(first)
      const other = await runJob(first === home ? open : home)
      const pair: [Taken, Taken] = first === home ? [one, other] : [other, one]
      report(
        `${run <= 0 ? 'warm-up' : `pair ${run} of ${PAIRS}`}: behind NAT ${words(pair[0])}; public ${words(pair[1])}`
      )
      if (run > 0) pairs.push(pair)
    }
    const jobs = pairs.map(([job]) => job)
    while (jobs.length < JOBS) {
      jobs.push(await runJob(home))
      report(`job ${jobs.length} of ${JOBS} behind NAT: ${words(jobs.at(-1) ?? { endedWell: false })}`)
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

async function relayed(report: (line: string) => void): Promise<number[]> {
  const cleanup: Cleanup = []
  try {
    const world = await startNetwork('hard', cleanup)
    const taken: number[] = []
    for (let run = 1 - WARM_UPS; run <= RELAYED_JOBS; run++) {
      const job = await runJob(world)
      report(`${run <= 0 ? 'warm-up' : `job ${run} of ${RELAYED_JOBS}`} through a relay: ${words(job)}`)
      // A pair that never had a packet must not make the measurement better.
      if (run > 0) taken.push(job.packetMs ?? Number.POSITIVE_INFINITY)
    }
    return taken
  } finally {
    await runCleanup(cleanup)
  }
}

async function startNetwork(nat: NatMix, cleanup: Cleanup): Promise<BenchTestnet> {
  const world = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: 1024, homes: { nat } })
  cleanup.push(async () => await world.down())
  const dir = join(world.folder, 'program')
  mkdirSync(dir)
  writeFileSync(join(dir, 'main.py'), 'print("ran")\n')
  return world
}

/** Runs a job to its end, and waits until its providers are free again. One that takes a minute is stopped. */
async function runJob(world: BenchTestnet): Promise<Taken> {
  await waitForSpareNetworks(world)
  const job = await submit(world, { nodes: 2, dir: join(world.folder, 'program'), command: ['python', 'main.py'] })
  const end = async (): Promise<LogEvent> =>
    await world.events.until(`the end of ${job}`, job, (events) => find(events, 'job:ended'))
  const ended = await end().catch(async () => {
    await answer(world.testnet.client(world.requester).jobs[':job'].stop.$post({ param: { job } }))
    return await end()
  })
  const events = await world.events.until(`free providers after ${job}`, job, (all) => allFree(all) && all)
  const offered = find(events, 'job:offered')
  const started = find(events, 'job:started')
  const packetMs = grantToPacket(events)
  world.events.forget(job)
  return {
    endedWell: ended['cause'] === 'succeeded',
    ...(offered === undefined || started === undefined ? {} : { startMs: started.mono - offered.mono }),
    ...(packetMs === undefined ? {} : { packetMs })
  }
}

function find(events: readonly LogEvent[], name: string): LogEvent | undefined {
  return events.find(({ event }) => event === name)
}

function ratios(pairs: ReadonlyArray<[Taken, Taken]>, name: 'startMs' | 'packetMs'): number[] {
  return pairs.flatMap(([{ [name]: home }, { [name]: open }]) =>
    home === undefined || open === undefined ? [] : [home / Math.max(open, 1)]
  )
}

function words({ endedWell, startMs, packetMs }: Taken): string {
  const times = `started after ${startMs?.toFixed(0) ?? '–'} ms, first packet ${packetMs?.toFixed(0) ?? '–'} ms after the grant`
  return endedWell ? times : `failed (${times})`
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
