import test from 'ava'
import type { NvidiaGpu } from '../../../machine/gpu/nvidia-rows.ts'
import type { Host } from './host.ts'
import { cacheSpaceMib, hostSettings } from './settings.ts'

const MIB = 1024 * 1024

test('the room for data is the free disk and what the cache holds, up to the size of the cache', (t) => {
  t.is(cacheSpaceMib(100, { usedBytes: 0, maxBytes: 1000 * MIB }), 100)
  t.is(cacheSpaceMib(100, { usedBytes: 50 * MIB, maxBytes: 1000 * MIB }), 150)
  t.is(cacheSpaceMib(5000, { usedBytes: 50 * MIB, maxBytes: 1000 * MIB }), 1000)
  t.is(cacheSpaceMib(0, { usedBytes: MIB / 2, maxBytes: MIB }), 0)
})

test('a provider offers shared directories unless its host or its owner rules them out', (t) => {
  const offers = (sharedDirs: string, host: object) =>
    hostSettings(
      { sharedDirs, meshPorts: {} } as never,
      { missing: [], ...host } as unknown as Host,
      '1.0.0'
    ).versions.features?.includes('shared')
  t.true(offers('trusted', {}))
  t.false(offers('off', {}))
  t.false(offers('anyone', { sharingMissing: 'no FUSE' }))
  t.false(offers('anyone', { isolation: { sandbox: 'process' } }))
})

test('a provider says its NVIDIA driver and the CUDA version of it, and nothing without one', (t) => {
  const versionsWith = (gpus: Partial<NvidiaGpu>[]) =>
    hostSettings(
      {
        egress: 'none',
        build: true,
        conda: false,
        condaMirror: undefined,
        maxEnvironmentsGib: 1,
        volumeMib: 1,
        meshPorts: { first: 1, last: 2 },
        modelHub: 'none'
      },
      { missing: [], resources: { gpus } } as unknown as Host,
      '1.0.0'
    ).versions
  t.like(versionsWith([{ driver: '580.65.06', cudaVersion: '13.0' }]), { driver: '580.65.06', cuda: '13.0' })
  t.false('driver' in versionsWith([]) || 'cuda' in versionsWith([]))
})
