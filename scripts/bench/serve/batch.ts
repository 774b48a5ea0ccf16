/**
 * 2,000 prompts as one batch, and as 50 clients in a loop; and how long a person waits for an answer beside a batch, and without
 * one. All of it in turns, at one replica in the sandbox of a real provider, whose engine computes like one on a GPU but has no model.
 */
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import type { Bench } from '../bench.ts'
import type { BatchOrder, BatchReply } from './batch-client.ts'
import { ServeWorld } from './world.ts'

const OVER_CLIENTS = 'batch_over_fifty_clients'
const BESIDE = 'person_beside_batch'
const CLIENT = fileURLToPath(new URL('batch-client.ts', import.meta.url))
const ENGINE = fileURLToPath(new URL('steps.py', import.meta.url))
const PROMPTS = 2000
const QUESTIONS = 8
const ROUNDS = 3
/** Before each measurement, so that no batch still makes room for those who asked before. */
const QUIET_MS = 6000

const mean = (times: readonly number[]): number => times.reduce((sum, time) => sum + time, 0) / times.length

export const bench: Bench = {
  measurements: [
    { name: OVER_CLIENTS, unit: '', goal: 1, better: 'less' },
    { name: BESIDE, unit: '', goal: 1.2, better: 'less' }
  ],
  missing: async () => (await whyNot()) || undefined,
  async run(report) {
    const world = await ServeWorld.up(1, [], ENGINE)
    try {
      const client = world.start([process.execPath, CLIENT], {}, 'ipc')
      const ask = async (order: Omit<BatchOrder, 'target'>): Promise<number> => {
        await sleep(QUIET_MS)
        client.send({ ...order, target: world.target })
        const [reply] = (await once(client, 'message')) as [BatchReply]
        if ('error' in reply) throw new Error(`${order.do}: ${reply.error}`)
        return mean(reply.tookMs)
      }
      const overClients: number[] = []
      const beside: number[] = []
      for (let round = 0; round < ROUNDS; round++) {
        const loopMs = await ask({ do: 'clients', prompts: PROMPTS } as BatchOrder)
        const batchMs = await ask({ do: 'batch', prompts: PROMPTS } as BatchOrder)
        overClients.push(batchMs / loopMs)
        report(
          `${PROMPTS} prompts: ${(loopMs / 1000).toFixed(1)} s with concurrent clients, ${(batchMs / 1000).toFixed(1)} s as a batch`
        )
        const aloneMs = await ask({ do: 'person', questions: QUESTIONS, prompts: 0 } as BatchOrder)
        const besideMs = await ask({ do: 'person', questions: QUESTIONS, prompts: PROMPTS } as BatchOrder)
        beside.push(besideMs / aloneMs)
        report(`interactive latency: ${aloneMs.toFixed(0)} ms alone, ${besideMs.toFixed(0)} ms during a batch`)
      }
      return { [OVER_CLIENTS]: overClients, [BESIDE]: beside }
    } finally {
      await world.down()
    }
  }
}
