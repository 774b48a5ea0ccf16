import test from 'ava'
import { createMetrics } from '../../../core/events/prometheus.ts'
import type { Resources } from '../../../machine/gpu/resources.ts'
import { gpuLevels, updateGpuGauges } from './gpu-metrics.ts'

test('the metrics have each GPU with what its driver tells, until it is gone', async (t) => {
  const { registry, gpus } = createMetrics()
  const gpu = { uuid: 'GPU-a', atMs: 0, utilisationPct: 97, memoryUsedMib: 2, memoryTotalMib: 4, temperatureC: 71 }
  updateGpuGauges(gpus, [
    { ...gpu, powerW: 412.7 },
    { uuid: 'MIG-b', atMs: 0, memoryTotalMib: 1 }
  ])
  const text = await registry.metrics()
  t.regex(text, /^swarm_gpu_utilisation_ratio\{gpu="GPU-a"\} 0\.97$/m)
  t.regex(text, /^swarm_gpu_memory_used_bytes\{gpu="GPU-a"\} 2097152$/m)
  t.regex(text, /^swarm_gpu_power_watts\{gpu="GPU-a"\} 412\.7$/m)
  t.regex(text, /^swarm_gpu_memory_total_bytes\{gpu="MIG-b"\} 1048576$/m)
  t.notRegex(text, /^swarm_gpu_power_watts\{gpu="MIG-b"\}/m)
  updateGpuGauges(gpus, [gpu])
  t.notRegex(await registry.metrics(), /MIG-b|power_watts\{/)
})

test('the history has each offered GPU under the name of its unit', (t) => {
  const units = [
    { unit: 'gpu:0', model: 'rtx4090' },
    { unit: 'claimed:0', model: 'a100' }
  ]
  const resources = { units, devices: new Map([['gpu:0', { uuid: 'GPU-a' }]]) } as unknown as Resources
  const sample = { uuid: 'GPU-a', atMs: 0, utilisationPct: 97, memoryUsedMib: 2, memoryTotalMib: 4 }
  t.deepEqual(gpuLevels(resources, [sample, { ...sample, uuid: 'GPU-b' }]), [
    { unit: 'gpu:0', model: 'rtx4090', levels: { utilisationPct: 97, memoryMib: 2 }, memoryTotalMib: 4 }
  ])
  t.deepEqual(gpuLevels(undefined, [sample]), [])
})
