/**
 * `dht_*`: speed and memory of the Kademlia model with the churn of ipfs-2022, in which every node makes a look-up each
 * minute. The speed is in messages (requests and answers) for each second of one core, and relative to a reference
 * loop. `dht_day_10k_minutes` is an estimate for a virtual day: the CPU time of ten virtual minutes, times 144. Numbers
 * of nodes include those that are offline, which is a third at any time. Each run has a process of its own, so that
 * runs do not affect each other's memory.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { KAD_DHT } from '../../../testnet/sim/scenario/kad-options.ts'
import { ipfsRun } from '../../../testnet/sim/validate/ipfs.ts'
import { type Bench, median } from '../bench.ts'
import { loopsPerSecond } from './loop.ts'

const RUNS = 3
const MINUTE_MS = 60_000
const DAY_MINUTES = 1_440

/** Nodes that are online at any time (of 10,000 and of 100,000), and the virtual minutes that are measured. */
const CELLS = [
  [6_716, 10],
  [67_160, 1]
] as const

/** The result of one process. */
interface Found {
  messagesPerS: number
  overLoop: number
  /** Estimated CPU time of a virtual day, in minutes. */
  dayMinutes: number
  rssMb: number
}

function measure(online: number, minutes: number): Found {
  const { run, part } = ipfsRun({
    seed: 1,
    online,
    hours: 24,
    kad: { ...KAD_DHT, discoverMs: KAD_DHT.refreshMs },
    workload: { lookups: { everyMs: MINUTE_MS } },
    initMs: 0,
    publishOverMs: 0
  })
  run.advance(MINUTE_MS)
  // The reference loop runs between the minutes, so that a busy machine slows down both.
  const before = part.network.messages
  const loops: number[] = []
  let cpuUs = 0
  for (let minute = 1; minute <= minutes; minute++) {
    loops.push(loopsPerSecond())
    const cpu = process.cpuUsage()
    run.advance((1 + minute) * MINUTE_MS)
    const { user, system } = process.cpuUsage(cpu)
    cpuUs += user + system
  }
  const messagesPerS = ((part.network.messages - before) / cpuUs) * 1e6
  return {
    messagesPerS,
    overLoop: messagesPerS / median(loops),
    dayMinutes: ((cpuUs / minutes) * DAY_MINUTES) / 60e6,
    rssMb: process.memoryUsage.rss() / 1e6
  }
}

export const bench: Bench = {
  measurements: [
    { name: 'dht_messages_per_s_10k', unit: '1/s', goal: 1_000_000, better: 'more' },
    { name: 'dht_messages_per_reference_10k', unit: '1', goal: 0.01, better: 'more' },
    { name: 'dht_day_10k_minutes', unit: 'min', goal: 10, better: 'less' },
    { name: 'dht_messages_per_s_100k', unit: '1/s', goal: 500_000, better: 'more' },
    { name: 'dht_messages_per_reference_100k', unit: '1', goal: 0.005, better: 'more' },
    { name: 'dht_rss_100k_mb', unit: 'MB', goal: 500, better: 'less' }
  ],
  run: async (report) => {
    const found: Found[][] = CELLS.map(() => [])
    for (let run = 1; run <= RUNS; run++) {
      for (const [cell, [online, minutes]] of CELLS.entries()) {
        const args = [import.meta.filename, String(online), String(minutes)]
        const { stdout } = await promisify(execFile)(process.execPath, args)
        const one = JSON.parse(stdout) as Found
        found[cell]?.push(one)
        report(
          `run ${run} of ${RUNS}: ${online} nodes online, ${Math.round(one.messagesPerS)} messages/s, ${Math.round(one.rssMb)} MB; ` +
            `a day in ${one.dayMinutes.toFixed(1)} min of one core`
        )
      }
    }
    const of = (cell: number, pick: (one: Found) => number): number[] => (found[cell] ?? []).map(pick)
    return {
      dht_messages_per_s_10k: of(0, (one) => one.messagesPerS),
      dht_messages_per_reference_10k: of(0, (one) => one.overLoop),
      dht_day_10k_minutes: of(0, (one) => one.dayMinutes),
      dht_messages_per_s_100k: of(1, (one) => one.messagesPerS),
      dht_messages_per_reference_100k: of(1, (one) => one.overLoop),
      dht_rss_100k_mb: of(1, (one) => one.rssMb)
    }
  }
}

if (process.argv[1] === import.meta.filename) {
  const [online, minutes] = process.argv.slice(2).map(Number)
  process.stdout.write(JSON.stringify(measure(online as number, minutes as number)))
}
