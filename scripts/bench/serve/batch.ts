/**
 * Compares 2,000 prompts sent as one batch with the same prompts sent by 50 concurrent clients. Also compares an
 * interactive user's latency during a batch with the latency on an idle service. The measurements alternate on one
 * replica in a real provider's sandbox. Its engine simulates the timing of GPU inference, but has no model.
 */
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import type { Bench } from '../bench.ts'
import type { BatchRequest, BatchReply } from './batch-client.ts'
import { ServeFixture } from './world.ts'

const BATCH_OVER_CLIENTS_METRIC = 'batch_over_fifty_clients'
const LATENCY_DURING_BATCH = 'person_beside_batch'
const CLIENT = fileURLToPath(new URL('batch-client.ts', import.meta.url))
const ENGINE = fileURLToPath(new URL('steps.py', import.meta.url))
const PROMPTS = 2000
const INTERACTIVE_REQUESTS = 8
const ROUNDS = 3
/**
 * The pause before each measurement, so that a batch is no longer throttled in favor of earlier interactive requests.
 */
const QUIET_MS = 6000

const mean = (times: readonly number[]): number => times.reduce((sum, time) => sum + time, 0) / times.length

export const bench: Bench = {
  measurements: [
    { name: BATCH_OVER_CLIENTS_METRIC, unit: '', goal: 1, better: 'less' },
    { name: LATENCY_DURING_BATCH, unit: '', goal: 1.2, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const fixture = await ServeFixture.up(1, [], ENGINE)
    try {
      const client = fixture.start([process.execPath, CLIENT], {}, 'ipc')
      const measure = async (request: Omit<BatchRequest, 'target'>): Promise<number> => {
        await sleep(QUIET_MS)
        client.send({ ...request, target: fixture.target })
        const [reply] = (await once(client, 'message')) as [BatchReply]
        if ('error' in reply) throw new Error(`${request.do}: ${reply.error}`)
        return mean(reply.tookMs)
      }
      const batchToClientsRatios: number[] = []
      const latencyRatios: number[] = []
      for (let round = 0; round < ROUNDS; round++) {
        const clientsMs = await measure({ do: 'clients', prompts: PROMPTS } as BatchRequest)
        const batchMs = await measure({ do: 'batch', prompts: PROMPTS } as BatchRequest)
        batchToClientsRatios.push(batchMs / clientsMs)
        report(
          `${PROMPTS} prompts: ${(clientsMs / 1000).toFixed(1)} s with concurrent clients, ${(batchMs / 1000).toFixed(1)} s as a batch`
        )
        const aloneMs = await measure({ do: 'person', questions: INTERACTIVE_REQUESTS, prompts: 0 } as BatchRequest)
        const duringBatchMs = await measure({
          do: 'person',
          questions: INTERACTIVE_REQUESTS,
          prompts: PROMPTS
        } as BatchRequest)
        latencyRatios.push(duringBatchMs / aloneMs)
        report(`interactive latency: ${aloneMs.toFixed(0)} ms alone, ${duringBatchMs.toFixed(0)} ms during a batch`)
      }
      return { [BATCH_OVER_CLIENTS_METRIC]: batchToClientsRatios, [LATENCY_DURING_BATCH]: latencyRatios }
    } finally {
      await fixture.down()
    }
  }
}
