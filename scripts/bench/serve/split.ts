/**
 * Benchmarks llama.cpp with a model split across three providers on emulated home connections. The two test models,
 * `narrow` and `wide`, have random weights and run on CPUs.
 */
import { once } from 'node:events'
import { execa } from 'execa'
import { layerBytes, WIDE } from '../../../node/app/engines/_gguf.ts'
import { HOME_LINKS } from '../../../testnet/examples/slow-links/example.ts'
import { processesOf } from '../../../testnet/local/_processes.ts'
import { sentBytes } from '../../../testnet/local/sent-bytes.ts'
import { SplitStage } from '../../../testnet/local/_split-stage.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import type { Bench } from '../bench.ts'

const TOKENS = 48
const RUNS = 3

export const bench: Bench = {
  measurements: [
    { name: 'split_extra_round_trips', unit: 'round trips', goal: 10, better: 'less' },
    { name: 'split_upload_over_weights', unit: 'x', goal: 0.05, better: 'less' },
    { name: 'split_download_over_layers', unit: 'x', goal: 1.1, better: 'less', pick: (runs) => Math.max(...runs) },
    { name: 'split_four_requests_over_one', unit: 'x', goal: 3, better: 'more' }
  ],
  missing: async () => {
    if (process.getuid?.() !== 0) return 'root'
    return (await execa('strace', ['-V'], { reject: false })).failed ? 'strace' : undefined
  },
  run: async (report) => {
    await using fixture = new SplitStage()
    await fixture.up({ providers: 3, homes: HOME_LINKS })
    // Members probe their links during their first job together, so traffic is counted during the second.
    return { ...(await measureRequests(fixture, report)), ...(await measureTraffic(fixture)) }
  }
}

async function measureRequests(fixture: SplitStage, report: (line: string) => void): Promise<Record<string, number[]>> {
  const service = await fixture.serve('narrow')
  const workers = fixture.providers.slice(1)
  const tokensPerSecond = async (...prompts: string[]): Promise<number> => {
    const start = performance.now()
    await Promise.all(prompts.map((prompt) => fixture.complete(service, prompt, TOKENS)))
    return (1000 * TOKENS * prompts.length) / (performance.now() - start)
  }
  const extraRoundTrips: number[] = []
  const ratios: number[] = []
  for (let run = 0; run < RUNS; run++) {
    const counters = await Promise.all(workers.map((node) => countReplies(fixture, node)))
    await tokensPerSecond('sea'.repeat(run + 2))
    const counts = await Promise.all(counters.map((stop) => stop()))
    if (counts.some((count) => count < TOKENS)) throw new Error(`strace saw only ${counts.join()} replies`)
    extraRoundTrips.push(counts.reduce((sum, count) => sum + count - TOKENS, 0))
    const singleRequestRate = await tokensPerSecond('sea')
    const fourRequestRate = await tokensPerSecond('north', 'east', 'south', 'west')
    report(
      `${counts.join(' + ')} round trips; ${singleRequestRate.toFixed(1)} tokens/s for one request, ${fourRequestRate.toFixed(1)} for four`
    )
    ratios.push(fourRequestRate / singleRequestRate)
  }
  await fixture.swarm(['serve', 'stop', 'narrow'])
  return { split_extra_round_trips: extraRoundTrips, split_four_requests_over_one: ratios }
}

/**
 * Starts counting a worker's RPC round trips (a receive followed by a send). The returned function stops and resolves
 * with the count.
 */
async function countReplies(fixture: SplitStage, node: NodePlan): Promise<() => Promise<number>> {
  const { peer = '' } = (await fixture.testnet.status(node)) ?? {}
  const [server] = processesOf(peer, (argv) => argv[0]?.endsWith('rpc-server') === true)
  const strace = execa('strace', ['-e', 'sendto,recvfrom', '-s', '0', '-p', String(server?.pid)], { reject: false })
  await once(strace.stderr, 'data', { signal: AbortSignal.timeout(30_000) })
  return async () => {
    strace.kill()
    return (await strace).stderr.match(/^recvfrom.*\nsendto/gm)?.length ?? 0
  }
}

async function measureTraffic(fixture: SplitStage): Promise<Record<string, number[]>> {
  const [first] = fixture.providers as [NodePlan]
  const sentBefore = sentBytes(first)
  const receivedBefore = new Map<NodePlan, number>()
  for (const node of fixture.providers) receivedBefore.set(node, await fixture.receivedBytes(node))
  await fixture.serve('wide')
  const [, ...workers] = await fixture.members('wide')
  const weights = layerBytes(WIDE) * workers.reduce((sum, { layers }) => sum + layers, 0)
  const downloads = workers.map(
    async ({ node, layers }) =>
      ((await fixture.receivedBytes(node)) - (receivedBefore.get(node) ?? 0)) / layers / layerBytes(WIDE)
  )
  return {
    split_upload_over_weights: [(sentBytes(first) - sentBefore) / weights],
    split_download_over_layers: await Promise.all(downloads)
  }
}
