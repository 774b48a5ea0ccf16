/**
 * Measures a service under load: how soon it decides to scale up after traffic rises, and how many requests fail when
 * one of three providers is killed. Streams that are interrupted mid-response do not count as failed. The engines have
 * no model, and run in the sandboxes of real providers.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { until } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { ServeFixture } from './world.ts'

const SCALE_UP_DELAY = 'decision_to_scale_s'
const FAILED = 'failed_after_lost_provider'
const STREAMS = 45
const TOKENS_PER_RESPONSE = 10
const PAUSE_MS = 50
/** How long the load runs before the provider is killed, and again after. */
const LOAD_MS = 10_000

export const bench: Bench = {
  measurements: [
    { name: SCALE_UP_DELAY, unit: 's', goal: 5, better: 'less' },
    { name: FAILED, unit: 'requests', goal: 0, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const fixture = await ServeFixture.up(3, ['--replicas', '1..3', '--target-requests', '10'])
    try {
      const { testnet } = fixture.net
      const load = {
        target: fixture.target,
        count: STREAMS,
        words: TOKENS_PER_RESPONSE,
        pauseMs: PAUSE_MS,
        isSteady: true
      }
      const startMs = performance.now()
      const pendingReply = fixture.runClient({ do: 'streams', ...load })
      await until('another replica to be wanted', async () => (await fixture.view()).wanted > 1 || undefined)
      const decisionS = (performance.now() - startMs) / 1000
      report(`scale-up decision after ${decisionS.toFixed(1)} s`)
      await fixture.scale(3)
      await sleep(LOAD_MS)
      const [victimName = ''] = (await fixture.view()).replicas[0]?.providers ?? []
      await testnet.kill(testnet.node(victimName))
      await sleep(LOAD_MS)
      fixture.stopStreams()
      const { streams } = await pendingReply
      if (streams === undefined) throw new Error('the client reported no request outcomes')
      const { whole, broken, failed } = streams
      report(`${whole} requests completed, ${broken} interrupted mid-response, ${failed.length} failed`)
      for (const reason of new Set(failed)) report(reason)
      return { [SCALE_UP_DELAY]: [decisionS], [FAILED]: [failed.length] }
    } finally {
      await fixture.down()
    }
  }
}
