import test from 'ava'
import type { GpuSample } from '../../gpus/samples.ts'
import { LeaseUsage } from './usage.ts'

const unit = (name: string, model: string) => ({
  unit: name,
  model,
  vramMib: 1,
  memoryGb: 24,
  claimed: false,
  cpus: 2,
  memoryMib: 1024
})

test('a lease measures its own GPUs, and the share of its cores and its memory', async (t) => {
  let now = 1000
  let cpuMs = 500
  let taken = {}
  let onSamples = (_: readonly GpuSample[]): void => {}
  const usage = new LeaseUsage({
    effect: { units: [unit('GPU-a', 'rtx4090'), unit('claimed:0', 'a100')] },
    name: '0123456789',
    privileged: {
      usage: async () => ({ cpuMs, memoryMib: 300.4, receivedBytes: cpuMs * 10, sentBytes: 7 }),
      diskUsageMib: async () => 12
    },
    devices: new Map([['GPU-a', { uuid: 'GPU-a', minor: 0 }]]),
    gpuSamples: {
      latest: () => undefined,
      subscribe: (listener) => {
        onSamples = listener
        return () => (onSamples = () => {})
      }
    },
    clock: { monoMs: () => now, wallMs: () => now },
    data: () => [],
    streamed: () => ({ receivedBytes: 300, sentBytes: 40 }),
    onEnd: (all) => (taken = all)
  })
  usage.begin()
  onSamples([
    { uuid: 'GPU-a', atMs: 0, utilisationPct: 97, memoryUsedMib: 20_000, memoryTotalMib: 24_564, powerW: 400 },
    { uuid: 'GPU-b', atMs: 0, utilisationPct: 1 }
  ])
  // Two of four cores for a second.
  await new Promise(setImmediate)
  now += 1000
  cpuMs += 2000
  await usage.end()
  onSamples([{ uuid: 'GPU-a', atMs: 0, utilisationPct: 0 }])
  const [gpu, cpu] = usage.feed.view()
  t.is(usage.feed.view().length, 2)
  t.like(gpu, { unit: 'GPU-a', model: 'rtx4090', memoryTotalMib: 24_564 })
  t.deepEqual(gpu?.now, { utilisationPct: 97, memoryMib: 20_000, powerW: 400 })
  t.like(cpu, { unit: 'cpu', memoryTotalMib: 2048 })
  t.deepEqual(cpu?.now, { utilisationPct: 50, memoryMib: 300 })
  t.deepEqual(taken, { cpuMs: 2500, memoryMib: 300.4, receivedBytes: 25_300, sentBytes: 47, diskMib: 12 })
})
