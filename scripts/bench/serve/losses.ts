/**
 * Sends 10,000 requests to a service whose providers are killed and restarted one by one. Every request must get a
 * complete response or an error. The engines have no model, and run in the sandboxes of real providers.
 */
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { until } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { ServeFixture } from './world.ts'

const UNTERMINATED_REQUESTS = 'ten_thousand_without_end'
const REQUESTS = 10_000
/** How many times a provider is killed. */
const LOSSES = 4
const STREAMS = 40
const TOKENS_PER_RESPONSE = 5
const PAUSE_MS = 20
const TIMEOUT_MS = 600_000

export const bench: Bench = {
  measurements: [{ name: UNTERMINATED_REQUESTS, unit: 'requests', goal: 0, better: 'less' }],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const fixture = await ServeFixture.up(3, ['--replicas', '3'])
    try {
      const { testnet } = fixture.net
      const load = {
        target: fixture.target,
        count: STREAMS,
        words: TOKENS_PER_RESPONSE,
        pauseMs: PAUSE_MS,
        isSteady: true
      }
      const pendingReply = fixture.runClient({ do: 'streams', ...load })
      const waitForRequestCount = async (count: number): Promise<void> => {
        const isReached = async (): Promise<true | undefined> => {
          const { figures: metrics = [] } = await fixture.view()
          return metrics.reduce((sum, { requests }) => sum + requests, 0) >= count || undefined
        }
        await until(`${count} requests`, isReached, TIMEOUT_MS)
      }
      for (let loss = 1; loss <= LOSSES; loss++) {
        await waitForRequestCount((loss * REQUESTS) / (LOSSES + 1))
        const { replicas } = await fixture.view()
        const [victimName = ''] = replicas.find(({ state }) => state === 'ready')?.providers ?? []
        const node = testnet.node(victimName)
        await testnet.kill(node)
        await testnet.start(node)
        report(`${victimName} was killed and restarted`)
      }
      await waitForRequestCount(REQUESTS)
      fixture.stopStreams()
      const { streams } = await pendingReply
      if (streams === undefined) throw new Error('the client reported no request outcomes')
      const { whole, broken, unexplained, failed } = streams
      report(`${whole} completed, ${broken} interrupted by a lost replica, ${failed.length} rejected`)
      for (const reason of new Set(failed)) report(reason)
      // Counts streams that were cut off without an error. A request that hung would have kept the client from replying
      // at all.
      return { [UNTERMINATED_REQUESTS]: [unexplained] }
    } finally {
      await fixture.down()
    }
  }
}
