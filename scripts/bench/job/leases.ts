/**
 * `offer_to_commit_ms_p50`, `_p99`: the time from publishing an offer until all leases are signed, for jobs on 4 of 8
 * providers, on the requester's monotonic clock.
 * `grant_to_packet_ms_p99`: for two-member jobs, the time from the second lease grant until both ends of the tunnel
 * have received a packet, on the wall clock, which all processes share. This uses a network of only three providers,
 * because eight would compete for CPU: on two cores, the slowest of 40 runs then takes 110 to 160 ms.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { responseJson } from '../../../node/app/http/client.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { type Bench, pickQuantile } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, submit, waitUntilIdle } from '../bench-testnet.ts'

const RUNS = 40
/**
 * Discarded warm-up runs. A process JIT-compiles its job code during its first jobs, so each provider should run
 * several. Two-member jobs took 85 to 140 ms in the first 15 runs (once 350 ms), and 35 to 97 ms in the next 25.
 */
const WARM_UPS = 16

export const bench: Bench = {
  measurements: [
    { name: 'offer_to_commit_ms_p50', unit: 'ms', goal: 300, better: 'less' },
    { name: 'offer_to_commit_ms_p99', unit: 'ms', goal: 1500, better: 'less', pick: pickQuantile(0.99) },
    { name: 'grant_to_packet_ms_p99', unit: 'ms', goal: 100, better: 'less', pick: pickQuantile(0.99) }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const commits = await measureInTestnet(8, 4, offerToCommit, report)
    const packets = await measureInTestnet(3, 2, grantToPacket, report)
    return { offer_to_commit_ms_p50: commits, offer_to_commit_ms_p99: commits, grant_to_packet_ms_p99: packets }
  }
}

/** Measures a series of jobs in a fresh testnet. */
async function measureInTestnet(
  providers: number,
  nodes: number,
  extractMs: (events: LogEvent[]) => number | undefined,
  report: (line: string) => void
): Promise<number[]> {
  const benchNet = await startBenchTestnet({ providers, cpus: 1, memoryMib: 1024 })
  try {
    report(`${providers} providers and a requester are up`)
    const dir = join(benchNet.folder, 'program')
    mkdirSync(dir)
    writeFileSync(join(dir, 'main.py'), 'print("never started: the job is stopped before")\n')
    return await measureSeries(benchNet, nodes, extractMs, (line) => report(`${nodes}-node job, ${line}`))
  } finally {
    await benchNet.down()
  }
}

async function measureSeries(
  benchNet: BenchTestnet,
  nodes: number,
  extractMs: (events: LogEvent[]) => number | undefined,
  report: (line: string) => void
): Promise<number[]> {
  const durationsMs: number[] = []
  for (let run = 1 - WARM_UPS; run <= RUNS; run++) {
    await waitUntilIdle(benchNet)
    const job = await submit(benchNet, { nodes, dir: join(benchNet.folder, 'program'), command: ['python', 'main.py'] })
    const ms = await benchNet.events.until(`job ${run}`, job, (events) => extractMs(events) ?? throwIfEnded(events))
    report(`${run <= 0 ? 'warm-up' : `run ${run} of ${RUNS}`}: ${ms} ms`)
    if (run > 0) durationsMs.push(ms)
    await responseJson(benchNet.testnet.client(benchNet.requester).jobs[':job'].stop.$post({ param: { job } }))
    await benchNet.events.until(`the end of job ${run}`, job, allProvidersFree)
    benchNet.events.forget(job)
  }
  return durationsMs
}

/** Time from the first offer to the leases. Failed attempts are included, since the user waits for them too. */
function offerToCommit(events: LogEvent[]): number | undefined {
  const offered = events.find(({ event }) => event === 'job:offered')
  const leased = events.find(({ event }) => event === 'job:leased')
  return offered === undefined || leased === undefined ? undefined : leased.mono - offered.mono
}

/**
 * The time from the last lease grant until the last member receives its first packet. Only members of the committed
 * attempt count, not spare providers.
 */
export function grantToPacket(events: LogEvent[]): number | undefined {
  const committed = events.find(({ event }) => event === 'job:committed')
  const epochs = new Set((committed?.['members'] as Array<{ epoch: number }> | undefined)?.map(({ epoch }) => epoch))
  const times = (name: string): number[] =>
    events.filter(({ event, epoch }) => event === name && epochs.has(epoch ?? 0)).map(({ t }) => t)
  const tunnelUpTimes = times('tunnel:up')
  return tunnelUpTimes.length < 2 ? undefined : Math.max(...tunnelUpTimes) - Math.max(...times('hold:granted'))
}

function throwIfEnded(events: LogEvent[]): undefined {
  const ended = events.find(({ event }) => event === 'job:ended')
  if (ended !== undefined) throw new Error(`a job ended before it was measured: ${String(ended['detail'])}`)
}

/** Whether the job has ended and every provider has stopped its work for it. */
export function allProvidersFree(events: LogEvent[]): true | undefined {
  const count = (name: string): number => events.filter(({ event }) => event === name).length
  const isOver = events.some(({ event }) => event === 'job:ended')
  return isOver && count('work:preparing') === count('work:stopped') ? true : undefined
}
