/**
 * A service under load: how soon scale-up decision after requests have risen, and how many requests fail when one of three
 * providers is killed. Those that had a part of their answer break off, and are not counted. The engines have no model, and run
 * in the sandboxes of real providers.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { until } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { ServeWorld } from './world.ts'

const DECISION = 'decision_to_scale_s'
const FAILED = 'failed_after_lost_provider'
const STREAMS = 45
const WORDS = 10
const PAUSE_MS = 50
/** Before and after the loss. */
const LOAD_MS = 10_000

export const bench: Bench = {
  measurements: [
    { name: DECISION, unit: 's', goal: 5, better: 'less' },
    { name: FAILED, unit: 'requests', goal: 0, better: 'less' }
  ],
  missing: async () => (await whyNot()) || undefined,
  async run(report) {
    const world = await ServeWorld.up(3, ['--replicas', '1..3', '--target-requests', '10'])
    try {
      const { testnet } = world.net
      const order = { target: world.target, count: STREAMS, words: WORDS, pauseMs: PAUSE_MS, isSteady: true }
      const startMs = performance.now()
      const asked = world.ask({ do: 'streams', ...order })
      await until('another replica to be wanted', async () => (await world.view()).wanted > 1 || undefined)
      const decisionS = (performance.now() - startMs) / 1000
      report(`scale-up decision after ${decisionS.toFixed(1)} s`)
      await world.scale(3)
      await sleep(LOAD_MS)
      const [lost = ''] = (await world.view()).replicas[0]?.providers ?? []
      await testnet.kill(testnet.node(lost))
      await sleep(LOAD_MS)
      world.stopStreams()
      const { streams } = await asked
      if (streams === undefined) throw new Error('the client reported no request outcomes')
      const { whole, broken, failed } = streams
      report(`${whole} requests completed, ${broken} interrupted mid-response, ${failed.length} failed`)
      for (const why of new Set(failed)) report(why)
      return { [DECISION]: [decisionS], [FAILED]: [failed.length] }
    } finally {
      await world.down()
    }
  }
}
