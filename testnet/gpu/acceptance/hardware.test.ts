import { rmSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type StandIn, standIn } from '../../../node/machine/gpu/_smi.ts'
import type { GpuDetectionOptions } from '../../../node/machine/gpu/detect.ts'
import { gpusToTest } from './hardware.ts'

const GPU = { index: '0', uuid: 'GPU-aa11', name: 'NVIDIA L4', 'memory.total': '23034', driver_version: '580.95.05' }

function machine(t: ExecutionContext, smi?: StandIn, driverFiles: Record<string, string> = {}): GpuDetectionOptions {
  const places = standIn(t, { ...smi, driverFiles })
  if (smi === undefined) rmSync(join(places.path, 'nvidia-smi'))
  return { ...places, platform: 'linux', deviceFolder: join(places.path, 'dev'), pciFolder: join(places.path, 'pci') }
}

test('a working GPU is tested, and a machine without any gets the mocks', async (t) => {
  t.deepEqual(await gpusToTest({}, machine(t, { gpuRows: [GPU] })), [GPU.uuid])
  t.deepEqual(await gpusToTest({}, machine(t)), [])
})

test('a broken or hidden GPU is an error, and never a reason for a mock', async (t) => {
  const refusal = { message: /GPU cannot be tested/ }
  for (const broken of [
    machine(t, { before: 'Failed to initialize NVML: Driver/library version mismatch\n', code: 18 }),
    machine(t, { before: 'No devices were found\n', code: 6 }),
    machine(t, { gpuRows: [{ ...GPU, pstate: '[GPU requires reset]' }] }),
    machine(t, undefined, { 'dev/nvidia0': '' }),
    machine(t, undefined, { 'pci/a/class': '0x030200', 'pci/a/vendor': '0x10de' })
  ])
    await t.throwsAsync(gpusToTest({}, broken), refusal)
  await t.throwsAsync(gpusToTest({ CUDA_VISIBLE_DEVICES: '' }, machine(t, { gpuRows: [GPU] })), refusal)
})
