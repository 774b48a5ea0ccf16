import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { parseGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { selectUnits } from '../../../protocol/fit/units.ts'
import { type AmdPaths, detectAmd } from './amd.ts'
import { detectGpus } from './detect.ts'
import { makeUnits } from './units.ts'

/** `amd-smi static --asic --vram --driver --bus --json` of an MI300X with a recent ROCm, shortened. */
const MI300X = {
  gpu: 0,
  asic: {
    market_name: 'AMD Instinct MI300X',
    vendor_id: '0x1002',
    vendor_name: 'Advanced Micro Devices Inc. [AMD/ATI]',
    device_id: '0x74a1',
    asic_serial: '0x6F1F0A2B3C4D5E6F',
    target_graphics_version: 'gfx942'
  },
  bus: { bdf: '0000:83:00.0' },
  vram: { type: 'HBM3', size: { value: 196_592, unit: 'MB' } },
  driver: { name: 'amdgpu', version: '6.19.14' }
}
const radeon = (gpu: number, name: string, architecture: string, size: unknown, bdf: string) => ({
  gpu,
  asic: { market_name: name, target_graphics_version: architecture },
  bus: { bdf },
  vram: { type: 'GDDR6', size }
})

/** An `amd-smi` that prints this, on a machine with a device node for each address. */
function standIn(t: ExecutionContext, text: string, addresses: string[] = []): AmdPaths {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-amd-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  writeFileSync(join(folder, 'output'), text)
  writeFileSync(join(folder, 'kfd'), '')
  writeFileSync(join(folder, 'amd-smi'), `#!/bin/sh\n/bin/cat '${folder}/output'\n`, {
    mode: 0o755
  })
  for (const [at, address] of addresses.entries())
    mkdirSync(join(folder, 'pci', address, 'drm', `renderD${128 + at}`), { recursive: true })
  return { path: folder, pciFolder: join(folder, 'pci'), kfd: join(folder, 'kfd') }
}

test('an Instinct GPU becomes a unit with the device nodes of ROCm', async (t) => {
  const output = JSON.stringify({ gpu_data: [MI300X] }, undefined, 4)
  const { gpus, problems } = await detectAmd(standIn(t, output, ['0000:83:00.0']))
  t.deepEqual(problems, [])
  t.like(gpus[0], { name: 'AMD Instinct MI300X', vramMib: 196_592, architecture: 'gfx942', renderMinor: 128 })
  const { units, devices } = makeUnits({ cores: 16, memoryMib: 64_000, gpus: [], amdGpus: gpus }, {})
  t.like(units[0], { unit: 'AMD-0000:83:00.0', model: 'mi300x', memoryGb: 192 })
  t.like(devices.get('AMD-0000:83:00.0'), { driver: 'amd', minor: 128 })
})

test('an amd-smi that cannot be started is reported as a problem', async (t) => {
  const paths = standIn(t, '')
  const tool = join(paths.path!, 'amd-smi')
  rmSync(tool)
  symlinkSync(tool, tool)
  t.regex((await detectAmd(paths)).problems.join(), /no AMD GPU is offered.*cannot be started.*ELOOP/)
})

test('a job gets an AMD GPU only if it names the model, since most programs are for CUDA', async (t) => {
  const { gpus } = await detectAmd(standIn(t, JSON.stringify({ gpu_data: [MI300X] }), ['0000:83:00.0']))
  const { units } = makeUnits({ cores: 16, memoryMib: 64_000, gpus: [], amdGpus: gpus }, {})
  const chosen = (request: string) =>
    selectUnits({ gpus: parseGpuRequest(request), cpus: 1, memoryMib: 1000, acceptClaimed: false }, units)?.[0]?.model
  t.is(chosen('MI300X'), 'mi300x')
  t.is(chosen('1'), undefined)
  t.is(chosen('80GB..'), undefined)
})

test('older versions of amd-smi print a list after a warning, and sizes as text', async (t) => {
  const listed = [
    radeon(0, 'AMD Radeon RX 7900 XTX', 'gfx1100', '24560 MB', '0000:03:00.0'),
    radeon(1, 'AMD Radeon Graphics', 'gfx1036', '512 MB', '0000:0e:00.0'),
    radeon(2, 'AMD Radeon RX 580', 'gfx803', '8192 MB', '0000:05:00.0'),
    radeon(3, 'AMD Radeon AI PRO R9700', 'gfx1201', '32624 MB', '0000:07:00.0')
  ]
  const warning = 'WARNING: AMD GPU device(s) is/are in a low-power state. Check power control/runtime_status\n'
  const { gpus, problems } = await detectAmd(
    standIn(t, warning + JSON.stringify(listed), ['0000:03:00.0', '0000:05:00.0'])
  )
  t.deepEqual(
    gpus.map(({ name, vramMib }) => [name, vramMib]),
    [['AMD Radeon RX 7900 XTX', 24_560]]
  )
  t.is(problems.length, 2, 'integrated graphics are ignored')
  t.regex(problems[0] ?? '', /^GPU 2 \(AMD Radeon RX 580\) is not offered: ROCm no longer supports it/)
  t.regex(problems[1] ?? '', /^GPU 3 \(AMD Radeon AI PRO R9700\) is not offered: it has no device node/)
})

test('a broken ROCm is told with what amd-smi says', async (t) => {
  const output =
    'ERROR:root:Unable to detect any GPU devices, check amdgpu version and module status (sudo modprobe amdgpu)\nERROR:root:Unable to detect any CPU devices, check amd_hsmp version and module status (sudo modprobe amd_hsmp)\n'
  const { gpus, problems } = await detectAmd(standIn(t, output))
  t.deepEqual(gpus, [])
  t.regex(problems.join('\n'), /Unable to detect any GPU devices.*repair ROCm/)
})

test('GPUs without a driver, and those that Swarm cannot use, are told in words', async (t) => {
  const places = standIn(t, '')
  rmSync(join(places.path ?? '', 'amd-smi'))
  const put = (address: string, type: string, vendor: string): void => {
    mkdirSync(join(places.pciFolder ?? '', address), { recursive: true })
    writeFileSync(join(places.pciFolder ?? '', address, 'class'), `${type}\n`)
    writeFileSync(join(places.pciFolder ?? '', address, 'vendor'), `${vendor}\n`)
  }
  put('0000:00:02.0', '0x030000', '0x8086')
  put('0000:00:1f.3', '0x040300', '0x10de')
  const intel = await detectGpus({ ...places, platform: 'linux' })
  t.deepEqual(intel.problems, [], 'a sound card of NVIDIA’s is no GPU')
  t.regex(intel.remarks.join('\n'), /^Intel's GPU cannot be offered/)
  put('0000:01:00.0', '0x030000', '0x10de')
  put('0000:83:00.0', '0x120000', '0x1002')
  const both = await detectGpus({ ...places, platform: 'linux' })
  t.regex(both.problems.join('\n'), /^this machine has an NVIDIA GPU, but .*install the NVIDIA driver/)
  t.regex(both.remarks.join('\n'), /^the AMD GPU is not offered: it needs ROCm/)
  t.regex((await detectGpus({ platform: 'darwin' })).remarks.join('\n'), /^Apple's GPU cannot be offered/)
})
