/**
 * Sends repeated waves of 1,000 concurrent streams through a service's endpoint. Measures how many fail, and how much
 * the node's memory grows from the second wave to the last. The engines have no model, and run in the sandboxes of real
 * providers. A provider allows 128 connections per requester, so ten providers are used.
 */
import { readFileSync } from 'node:fs'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import type { Bench } from '../bench.ts'
import { ServeFixture } from './world.ts'

const FAILED = 'thousand_streams_failed'
const GROWTH = 'thousand_streams_memory_growth'
const PROVIDERS = 10
const STREAMS = 1000
const WAVES = 6
/** Long enough that all streams start before the first one ends. */
const TOKENS_PER_RESPONSE = 15
const PAUSE_MS = 1000

function memoryMib(pid: number): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}

export const bench: Bench = {
  measurements: [
    { name: FAILED, unit: 'streams', goal: 0, better: 'less', pick: (runs) => Math.max(...runs) },
    { name: GROWTH, unit: '', goal: 1.1, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const fixture = await ServeFixture.up(PROVIDERS, ['--replicas', String(PROVIDERS), '--max-requests', '110'])
    try {
      const { testnet, requester } = fixture.net
      const failed: number[] = []
      const memory: number[] = []
      for (let wave = 1; wave <= WAVES; wave++) {
        const load = {
          target: fixture.target,
          count: STREAMS,
          words: TOKENS_PER_RESPONSE,
          pauseMs: PAUSE_MS,
          isSteady: false
        }
        const { streams } = await fixture.runClient({ do: 'streams', ...load })
        if (streams === undefined) continue
        const lost = streams.failed.length + streams.broken
        failed.push(lost)
        memory.push(memoryMib(testnet.pid(requester)))
        const [firstError = ''] = streams.failed
        report(
          `wave ${wave}: ${streams.mostAtOnce} concurrent, ${lost} failed ${firstError}; ${memory.at(-1)?.toFixed(0)} MiB`
        )
      }
      return { [FAILED]: failed, [GROWTH]: [(memory.at(-1) ?? 0) / (memory[1] ?? 0)] }
    } finally {
      await fixture.down()
    }
  }
}
