import test from 'ava'
import { findIdle, IDLE_MS, UNEXPLAINED_IDLE_MS } from './idle.ts'
import type { UsageSample } from './view.ts'
import { IdleReason } from './idle-reason.ts'

const gpu = (now: UsageSample, peak: UsageSample = { utilisationPct: 100, memoryMib: 9000 }) => ({
  unit: 'GPU-a',
  now,
  peak
})
const cpu = (utilisationPct: number) => ({ unit: 'cpu', now: { utilisationPct }, peak: {} })
const BUSY = { peer: 'busy', idleMs: 0, meters: [gpu({ utilisationPct: 97 }), cpu(10)] }
const idle = (idleMs: number, more = {}) => ({
  peer: 'idle',
  idleMs,
  meters: [gpu({ utilisationPct: 0 }), cpu(10)],
  ...more
})

test('GPUs that are busy, or have done nothing for a short time, do not count as idle', (t) => {
  t.is(findIdle([]), undefined)
  t.is(findIdle([BUSY]), undefined)
  t.is(findIdle([BUSY, idle(IDLE_MS - 1)]), undefined)
})

test('if a member has not got its data, that is the reason', (t) => {
  t.deepEqual(findIdle([BUSY, idle(IDLE_MS, { dataPct: 34 })]), {
    reason: IdleReason.data,
    peers: ['idle'],
    busy: ['busy'],
    idleMs: IDLE_MS,
    dataPct: 34
  })
})

test('if others compute, the member waits for them, or they for its CPU', (t) => {
  t.like(findIdle([BUSY, idle(IDLE_MS)]), { reason: IdleReason.behind, peers: ['idle'], busy: ['busy'] })
  const loading = idle(IDLE_MS, { meters: [gpu({ utilisationPct: 0 }), cpu(98)] })
  t.like(findIdle([BUSY, loading]), { reason: IdleReason.cpu, peers: ['idle'], busy: ['busy'] })
})

test('a program that has never opened a GPU is told after some more minutes', (t) => {
  const unused = { meters: [gpu({ utilisationPct: 0 }, { utilisationPct: 1, memoryMib: 4 }), cpu(98)] }
  t.is(findIdle([idle(IDLE_MS, unused)]), undefined)
  t.like(findIdle([idle(UNEXPLAINED_IDLE_MS, unused)]), { reason: IdleReason.unused, busy: [] })
})

test('a program that has used its GPUs and stopped computes on the CPU or waits', (t) => {
  t.like(findIdle([idle(UNEXPLAINED_IDLE_MS, { meters: [gpu({ utilisationPct: 0 }), cpu(80)] })]), {
    reason: IdleReason.cpu
  })
  t.like(findIdle([idle(UNEXPLAINED_IDLE_MS)]), { reason: IdleReason.unknown })
})
