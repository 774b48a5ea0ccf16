/**
 * `offer_to_commit_ms_p50`, `_p99`: the time from the publication of an offer until all leases are signed, for jobs on
 * 4 of 8 providers, by the requester's monotonic clock. `grant_to_packet_ms_p99`: for jobs on two members, the time
 * from the second grant until both ends of the tunnel have received a packet, by the wall clock, which all processes
 * share. This is measured in a network of only three providers. Eight would share the same processors and disturb it:
 * on two cores the slowest of 40 runs then takes 110 to 160 ms.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { answer } from '../../../node/app/http/client.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { type Bench, pickQuantile } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, submit, waitUntilIdle } from '../bench-testnet.ts'

const RUNS = 40
/**
 * Runs that do not count. A process compiles the code for jobs in its first ones, so each provider should have had
 * several. Jobs on 2 members took 85 to 140 ms in the first 15 runs (once 350 ms), and 35 to 97 ms in the next 25.
 */
const WARM_UPS = 16

export const bench: Bench = {
  measurements: [
    { name: 'offer_to_commit_ms_p50', unit: 'ms', goal: 300, better: 'less' },
    { name: 'offer_to_commit_ms_p99', unit: 'ms', goal: 1500, better: 'less', pick: pickQuantile(0.99) },
    { name: 'grant_to_packet_ms_p99', unit: 'ms', goal: 100, better: 'less', pick: pickQuantile(0.99) }
  ],
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => {
    const commits = await inNetwork(8, 4, offerToCommit, report)
    const packets = await inNetwork(3, 2, grantToPacket, report)
    return { offer_to_commit_ms_p50: commits, offer_to_commit_ms_p99: commits, grant_to_packet_ms_p99: packets }
  }
}

/** Measures a series of jobs in a network of its own. */
async function inNetwork(
  providers: number,
  nodes: number,
  find: (events: LogEvent[]) => number | undefined,
  report: (line: string) => void
): Promise<number[]> {
  const world = await startBenchTestnet({ providers, cpus: 1, memoryMib: 1024 })
  try {
    report(`${providers} providers and a requester are up`)
    const dir = join(world.folder, 'program')
    mkdirSync(dir)
    writeFileSync(join(dir, 'main.py'), 'print("never started: the job is stopped before")\n')
    return await series(world, nodes, find, (line) => report(`${nodes}-node job, ${line}`))
  } finally {
    await world.down()
  }
}

async function series(
  world: BenchTestnet,
  nodes: number,
  find: (events: LogEvent[]) => number | undefined,
  report: (line: string) => void
): Promise<number[]> {
  const taken: number[] = []
  for (let run = 1 - WARM_UPS; run <= RUNS; run++) {
    await waitUntilIdle(world)
    const job = await submit(world, { nodes, dir: join(world.folder, 'program'), command: ['python', 'main.py'] })
    const ms = await world.events.until(`job ${run}`, job, (events) => find(events) ?? failed(events))
    report(`${run <= 0 ? 'warm-up' : `run ${run} of ${RUNS}`}: ${ms} ms`)
    if (run > 0) taken.push(ms)
    await answer(world.testnet.client(world.requester).jobs[':job'].stop.$post({ param: { job } }))
    await world.events.until(`the end of job ${run}`, job, allFree)
    world.events.forget(job)
  }
  return taken
}

/** Time from the first offer to the leases. Failed attempts are included, since the user waits for them too. */
function offerToCommit(events: LogEvent[]): number | undefined {
  const offered = events.find(({ event }) => event === 'job:offered')
  const leased = events.find(({ event }) => event === 'job:leased')
  return offered === undefined || leased === undefined ? undefined : leased.mono - offered.mono
}

/**
 * Time from the last grant to the last first packet. Only the members of the committed attempt count, and not spares.
 */
export function grantToPacket(events: LogEvent[]): number | undefined {
  const committed = events.find(({ event }) => event === 'job:committed')
  const epochs = new Set((committed?.['members'] as Array<{ epoch: number }> | undefined)?.map(({ epoch }) => epoch))
  const times = (name: string): number[] =>
    events.filter(({ event, epoch }) => event === name && epochs.has(epoch ?? 0)).map(({ t }) => t)
  const up = times('tunnel:up')
  return up.length < 2 ? undefined : Math.max(...up) - Math.max(...times('hold:granted'))
}

function failed(events: LogEvent[]): undefined {
  const ended = events.find(({ event }) => event === 'job:ended')
  if (ended !== undefined) throw new Error(`a job ended before it was measured: ${String(ended['detail'])}`)
}

/** Whether the job has ended and every provider has stopped its work for it. */
export function allFree(events: LogEvent[]): true | undefined {
  const count = (name: string): number => events.filter(({ event }) => event === name).length
  const isOver = events.some(({ event }) => event === 'job:ended')
  return isOver && count('work:preparing') === count('work:stopped') ? true : undefined
}
