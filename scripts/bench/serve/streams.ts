/**
 * 1,000 streams at the same time through the address of a service, again and again: how many fail, and how much the memory of the
 * node grows from the second wave to the last. The engines have no model, and run in the sandboxes of real providers. A provider
 * lets one requester open 128 connections, so it takes ten of them.
 */
import { readFileSync } from 'node:fs'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import type { Bench } from '../bench.ts'
import { ServeWorld } from './world.ts'

const FAILED = 'thousand_streams_failed'
const GROWTH = 'thousand_streams_memory_growth'
const PROVIDERS = 10
const STREAMS = 1000
const WAVES = 6
/** Long enough that all have begun before the first one ends. */
const WORDS = 15
const PAUSE_MS = 1000

function memoryMib(pid: number): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}

export const bench: Bench = {
  measurements: [
    { name: FAILED, unit: 'streams', goal: 0, better: 'less', pick: (runs) => Math.max(...runs) },
    { name: GROWTH, unit: '', goal: 1.1, better: 'less' }
  ],
  missing: async () => (await whyNot()) || undefined,
  async run(report) {
    const world = await ServeWorld.up(PROVIDERS, ['--replicas', String(PROVIDERS), '--max-requests', '110'])
    try {
      const { testnet, requester } = world.net
      const failed: number[] = []
      const memory: number[] = []
      for (let wave = 1; wave <= WAVES; wave++) {
        const order = { target: world.target, count: STREAMS, words: WORDS, pauseMs: PAUSE_MS, isSteady: false }
        const { streams } = await world.ask({ do: 'streams', ...order })
        if (streams === undefined) continue
        const lost = streams.failed.length + streams.broken
        failed.push(lost)
        memory.push(memoryMib(testnet.pid(requester)))
        const [why = ''] = streams.failed
        report(
          `wave ${wave}: ${streams.mostAtOnce} concurrent, ${lost} failed ${why}; ${memory.at(-1)?.toFixed(0)} MiB`
        )
      }
      return { [FAILED]: failed, [GROWTH]: [(memory.at(-1) ?? 0) / (memory[1] ?? 0)] }
    } finally {
      await world.down()
    }
  }
}
