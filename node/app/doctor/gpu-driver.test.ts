import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { NvidiaGpu } from '../../machine/gpu/nvidia-rows.ts'
import { driverFindings, driverlessGpus } from './gpu-driver.ts'

test('an NVIDIA GPU without its driver is found, and other devices are left alone', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-pci-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const add = (address: string, vendor: string, pciClass: string, driver?: string): void => {
    mkdirSync(join(folder, address))
    writeFileSync(join(folder, address, 'vendor'), `${vendor}\n`)
    writeFileSync(join(folder, address, 'class'), `${pciClass}\n`)
    if (driver !== undefined) symlinkSync(`../../../bus/pci/drivers/${driver}`, join(folder, address, 'driver'))
  }
  add('0000:01:00.0', '0x10de', '0x030000', 'nvidia')
  add('0000:01:00.1', '0x10de', '0x040300', 'snd_hda_intel')
  add('0000:02:00.0', '0x10de', '0x030200', 'nouveau')
  add('0000:03:00.0', '0x10de', '0x030200')
  add('0000:04:00.0', '0x10de', '0x030200', 'vfio-pci')
  add('0000:05:00.0', '0x8086', '0x030000', 'i915')
  const findings = await driverlessGpus(folder)
  t.deepEqual(
    findings.map(({ text }) => text),
    [
      'the NVIDIA GPU at 0000:02:00.0 has the driver nouveau, which does not support CUDA',
      'the NVIDIA GPU at 0000:03:00.0 has no driver'
    ]
  )
  t.deepEqual(await driverlessGpus(join(folder, 'absent')), [])
})

test('a missing NVIDIA driver is reported once, also beside a GPU that works', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-pci-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, '0000:02:00.0'))
  writeFileSync(join(folder, '0000:02:00.0', 'vendor'), '0x10de\n')
  writeFileSync(join(folder, '0000:02:00.0', 'class'), '0x030200\n')
  const amd = { devices: new Map([['amd-1', { uuid: 'amd-1', minor: 128, driver: 'amd' as const }]]), notes: {} }
  const problems = ['this machine has an NVIDIA GPU, but `nvidia-smi` lists none']
  const errors = async (resources: Parameters<typeof driverFindings>[0]) =>
    (await driverFindings(resources, folder)).filter(({ severity }) => severity === 'error').map(({ text }) => text)
  t.deepEqual(await errors({ ...amd, gpus: [], problems }), problems)
  const nvidia = { uuid: 'GPU-1' } as NvidiaGpu
  t.deepEqual(await errors({ ...amd, gpus: [nvidia], problems: [] }), ['the NVIDIA GPU at 0000:02:00.0 has no driver'])
})
