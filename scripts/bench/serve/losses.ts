/**
 * 10,000 requests to a service whose providers are killed one after the other, and come back. Each request has to get its whole
 * answer or an error. The engines have no model, and run in the sandboxes of real providers.
 */
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { until } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { ServeWorld } from './world.ts'

const WITHOUT_END = 'ten_thousand_without_end'
const REQUESTS = 10_000
const LOSSES = 4
const STREAMS = 40
const WORDS = 5
const PAUSE_MS = 20
const MAX_MS = 600_000

export const bench: Bench = {
  measurements: [{ name: WITHOUT_END, unit: 'requests', goal: 0, better: 'less' }],
  missing: async () => (await whyNot()) || undefined,
  async run(report) {
    const world = await ServeWorld.up(3, ['--replicas', '3'])
    try {
      const { testnet } = world.net
      const order = { target: world.target, count: STREAMS, words: WORDS, pauseMs: PAUSE_MS, isSteady: true }
      const asked = world.ask({ do: 'streams', ...order })
      const untilAsked = async (count: number): Promise<void> => {
        const isReached = async (): Promise<true | undefined> => {
          const { figures: metrics = [] } = await world.view()
          return metrics.reduce((sum, { requests }) => sum + requests, 0) >= count || undefined
        }
        await until(`${count} requests`, isReached, MAX_MS)
      }
      for (let loss = 1; loss <= LOSSES; loss++) {
        await untilAsked((loss * REQUESTS) / (LOSSES + 1))
        const { replicas } = await world.view()
        const [lost = ''] = replicas.find(({ state }) => state === 'ready')?.providers ?? []
        const node = testnet.node(lost)
        await testnet.kill(node)
        await testnet.start(node)
        report(`${lost} was killed and restarted`)
      }
      await untilAsked(REQUESTS)
      world.stopStreams()
      const { streams } = await asked
      if (streams === undefined) throw new Error('the client reported no request outcomes')
      const { whole, broken, unexplained, failed } = streams
      report(`${whole} completed, ${broken} interrupted by a lost replica, ${failed.length} rejected`)
      for (const why of new Set(failed)) report(why)
      // A request without an end would keep the client from replying at all.
      return { [WITHOUT_END]: [unexplained] }
    } finally {
      await world.down()
    }
  }
}
