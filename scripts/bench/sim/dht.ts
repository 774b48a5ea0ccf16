/**
 * `dht_*`: the speed and memory use of the Kademlia model under `ipfs-2022` churn, with every node making one lookup
 * per minute. Speed is in messages (requests and responses) per CPU second, and also relative to a reference loop that
 * measures the machine's speed. `dht_day_10k_minutes` estimates the CPU time of a virtual day as 144 times that of ten
 * virtual minutes. Node counts include offline nodes, which are a third at any time. Each run uses a separate process,
 * so that runs do not affect each other's memory.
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

/** For 10,000 and for 100,000 nodes: the number online at any time, and the virtual minutes to measure. */
const CONFIGS = [
  [6_716, 10],
  [67_160, 1]
] as const

/** The result of one process. */
interface RunResult {
  messagesPerS: number
  /** `messagesPerS` divided by the speed of the reference loop. */
  overLoop: number
  /** Estimated CPU time of a virtual day, in minutes. */
  dayMinutes: number
  rssMb: number
}

function measure(online: number, minutes: number): RunResult {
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
  const startMessages = part.network.messages
  const loops: number[] = []
  let cpuUs = 0
  for (let minute = 1; minute <= minutes; minute++) {
    loops.push(loopsPerSecond())
    const cpu = process.cpuUsage()
    run.advance((1 + minute) * MINUTE_MS)
    const { user, system } = process.cpuUsage(cpu)
    cpuUs += user + system
  }
  const messagesPerS = ((part.network.messages - startMessages) / cpuUs) * 1e6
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
    const results: RunResult[][] = CONFIGS.map(() => [])
    for (let run = 1; run <= RUNS; run++) {
      for (const [config, [online, minutes]] of CONFIGS.entries()) {
        const args = [import.meta.filename, String(online), String(minutes)]
        const { stdout } = await promisify(execFile)(process.execPath, args)
        const result = JSON.parse(stdout) as RunResult
        results[config]?.push(result)
        report(
          `run ${run} of ${RUNS}: ${online} nodes online, ${Math.round(result.messagesPerS)} messages/s, ${Math.round(result.rssMb)} MB; ` +
            `a day in ${result.dayMinutes.toFixed(1)} min of one core`
        )
      }
    }
    const valuesOf = (config: number, pick: (result: RunResult) => number): number[] =>
      (results[config] ?? []).map(pick)
    return {
      dht_messages_per_s_10k: valuesOf(0, (result) => result.messagesPerS),
      dht_messages_per_reference_10k: valuesOf(0, (result) => result.overLoop),
      dht_day_10k_minutes: valuesOf(0, (result) => result.dayMinutes),
      dht_messages_per_s_100k: valuesOf(1, (result) => result.messagesPerS),
      dht_messages_per_reference_100k: valuesOf(1, (result) => result.overLoop),
      dht_rss_100k_mb: valuesOf(1, (result) => result.rssMb)
    }
  }
}

if (process.argv[1] === import.meta.filename) {
  const [online, minutes] = process.argv.slice(2).map(Number)
  process.stdout.write(JSON.stringify(measure(online as number, minutes as number)))
}
