/**
 * `gossip_*`: the speed and memory use of the GossipSub model, with the nodes spread over eight regions and subscribed
 * to one topic. `gossip_events_*` counts delivered message copies per CPU second, with static meshes.
 * `gossip_all_messages_*` counts everything that nodes send (copies, IHAVE, IWANT, GRAFT), with heartbeats on. Some
 * measurements are relative to a reference loop that measures the machine's speed. Each run uses a separate process, so
 * that runs do not affect each other's memory.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { GossipModel } from '../../../testnet/sim/gossip/model.ts'
import { Kernel } from '../../../testnet/sim/kernel.ts'
import { assignRegions, REGION_DELAYS } from '../../../testnet/sim/net/latency.ts'
import { ROOT } from '../../root.ts'
import type { Bench } from '../bench.ts'
import { loopsPerSecond } from './loop.ts'

const RUNS = 3
const PUBLISH_INTERVAL_MS = 1_000
const WARM_MS = 3_000
/** The simulator's event kind for publishing. The gossip model's own event kinds start at `FIRST_KIND`. */
const PUBLISH = 1
const FIRST_KIND = 2

/** Number of nodes, number of measured messages, and whether meshes are fixed. */
const CONFIGS = [
  [10_000, 200, true],
  [10_000, 30, false],
  [1_000_000, 2, true]
] as const

/** The result of one process. */
interface RunResult {
  eventsPerS: number
  /** `eventsPerS` divided by the speed of the reference loop. */
  overLoop: number
  rssMb: number
}

function measure(nodes: number, messages: number, hasStaticMesh: boolean): RunResult {
  const kernel = new Kernel()
  const model = buildNetwork(kernel, nodes, hasStaticMesh)
  const handle = (kind: number, node: number, a: number, b: number): void => {
    if (kind === PUBLISH) model.publish(node, 0, 200, 0)
    else model.handle(kind - FIRST_KIND, node, a, b)
  }
  const eventCount = (): number => {
    const { copies, ihaves, iwants, grafts, prunes } = model.counts
    return copies + ihaves + iwants + grafts + prunes
  }
  const publish = (count: number): void => {
    for (let i = 0; i < count; i++) kernel.at(kernel.now + i * PUBLISH_INTERVAL_MS, PUBLISH, (i * 7_919) % nodes)
  }
  publish(1)
  kernel.run(WARM_MS, handle)
  const loops = loopsPerSecond()
  publish(messages)
  const startEvents = eventCount()
  const cpu = process.cpuUsage()
  kernel.run(WARM_MS + messages * PUBLISH_INTERVAL_MS + 5_000, handle)
  const { user, system } = process.cpuUsage(cpu)
  const eventsPerS = ((eventCount() - startEvents) * 1e6) / (user + system)
  return { eventsPerS, overLoop: eventsPerS / loops, rssMb: process.memoryUsage.rss() / 1e6 }
}

/** Builds a network of connected nodes with their meshes. */
function buildNetwork(kernel: Kernel, nodes: number, hasStaticMesh: boolean): GossipModel {
  const regions = assignRegions(nodes, 1)
  const table = Float64Array.from(REGION_DELAYS.flat())
  const bytes = new Float64Array(nodes)
  const delayMs = (from: number, to: number): number =>
    table[(regions[from] as number) * REGION_DELAYS.length + (regions[to] as number)] as number
  const model = new GossipModel({
    nodes,
    seed: 1,
    firstKind: FIRST_KIND,
    network: {
      kernel,
      online: new Uint8Array(nodes).fill(1),
      latency: { name: 'regions', delayMs },
      isCut: () => false,
      canDial: () => true,
      deliver: (from, to, size) => {
        bytes[from] = (bytes[from] as number) + size
        return kernel.now + delayMs(from, to)
      }
    },
    gossip: hasStaticMesh ? { heartbeatMs: Infinity } : {}
  })
  const topic = model.topic('t')
  for (let node = 0; node < nodes; node++) model.subscribe(node, topic)
  model.since.fill(-Infinity)
  model.start()
  return model
}

export const bench: Bench = {
  measurements: [
    { name: 'gossip_events_per_s_10k', unit: '1/s', goal: 5_000_000, better: 'more' },
    { name: 'gossip_events_per_reference_10k', unit: '1', goal: 0.036, better: 'more' },
    { name: 'gossip_all_messages_per_s_10k', unit: '1/s', goal: 2_000_000, better: 'more' },
    { name: 'gossip_events_per_s_1m', unit: '1/s', goal: 1_500_000, better: 'more' },
    { name: 'gossip_events_per_reference_1m', unit: '1', goal: 0.0105, better: 'more' },
    { name: 'gossip_rss_1m_mb', unit: 'MB', goal: 4_000, better: 'less' }
  ],
  run: async (report) => {
    const results: RunResult[][] = CONFIGS.map(() => [])
    for (let run = 1; run <= RUNS; run++) {
      for (const [config, [nodes, messages, hasStaticMesh]] of CONFIGS.entries()) {
        const args = [import.meta.filename, String(nodes), String(messages), hasStaticMesh ? 'still' : 'all']
        const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: join(ROOT) })
        const result = JSON.parse(stdout) as RunResult
        results[config]?.push(result)
        const unitLabel = hasStaticMesh ? 'copies' : 'messages of all kinds'
        report(
          `run ${run} of ${RUNS}: ${nodes} nodes, ${Math.round(result.eventsPerS)} ${unitLabel}/s, ` +
            `${result.overLoop.toFixed(3)} of the loop, ${Math.round(result.rssMb)} MB`
        )
      }
    }
    const valuesOf = (config: number, pick: (result: RunResult) => number): number[] =>
      (results[config] ?? []).map(pick)
    return {
      gossip_events_per_s_10k: valuesOf(0, (result) => result.eventsPerS),
      gossip_events_per_reference_10k: valuesOf(0, (result) => result.overLoop),
      gossip_all_messages_per_s_10k: valuesOf(1, (result) => result.eventsPerS),
      gossip_events_per_s_1m: valuesOf(2, (result) => result.eventsPerS),
      gossip_events_per_reference_1m: valuesOf(2, (result) => result.overLoop),
      gossip_rss_1m_mb: valuesOf(2, (result) => result.rssMb)
    }
  }
}

if (process.argv[1] === import.meta.filename) {
  const [nodes, messages, mode] = process.argv.slice(2)
  process.stdout.write(JSON.stringify(measure(Number(nodes), Number(messages), mode === 'still')))
}
