import { join } from 'node:path'
import test from 'ava'
import { type Gpu, standIn } from './_smi.ts'
import { detectNvidia } from './nvidia.ts'
import { makeUnits } from './units.ts'

const uuid = (index: number): string => `GPU-${String(index).repeat(8)}-5a0f-3f2b-9a53-6a1b0c7d2e11`

/** A healthy GPU, with what its owner's driver printed. */
function gpuRow(index: number, name: string, memory: string, fields: Gpu = {}): Gpu {
  return {
    index: String(index),
    uuid: uuid(index),
    name,
    'memory.total': memory,
    driver_version: '580.95.05',
    'pci.bus_id': `00000000:${index}B:00.0`,
    'utilization.gpu': '0',
    pstate: 'P8',
    compute_cap: '8.9',
    ...fields
  }
}
const ADA = gpuRow(1, 'NVIDIA GeForce RTX 4090', '24564')

test('eight GPUs need one call, since each call can take seconds for each GPU', async (t) => {
  const gpuRows = Array.from({ length: 8 }, (_, index) => gpuRow(index, 'NVIDIA H100 80GB HBM3', '81559'))
  const places = standIn(t, { gpuRows })
  const { gpus, problems } = await detectNvidia(places)
  t.is(gpus.length, 8)
  t.deepEqual(problems, [])
  t.is(places.calls().length, 1)
})

test('the slices of a divided GPU are listed beside the first call, with their device nodes', async (t) => {
  const places = standIn(t, {
    gpuRows: [
      gpuRow(0, 'NVIDIA A100-SXM4-40GB', '40960', { 'mig.mode.current': 'Enabled', 'utilization.gpu': '[N/A]' })
    ],
    list: `GPU 0: NVIDIA A100-SXM4-40GB (UUID: ${uuid(0)})
  MIG 3g.20gb     Device  0: (UUID: MIG-c6d4f1ef-42e4-5de3-91c7-45d71c87eb3f)
`,
    details: `<nvidia_smi_log><gpu id="00000000:0B:00.0"><mig_devices><mig_device><index>0</index>
<gpu_instance_id>2</gpu_instance_id><compute_instance_id>0</compute_instance_id>
<fb_memory_usage><total>19968 MiB</total></fb_memory_usage></mig_device></mig_devices><uuid>${uuid(0)}</uuid></gpu></nvidia_smi_log>`,
    driverFiles: {
      'nvidia/capabilities/gpu0/mig/gi2/access': 'DeviceFileMinor: 30\n',
      'nvidia-caps/mig-minors': 'gpu0/gi2/access 30\ngpu0/gi2/ci0/access 31\n'
    }
  })
  const { gpus, problems } = await detectNvidia(places)
  t.deepEqual(problems, [])
  t.like(gpus[0]?.mig[0], {
    profile: '3g.20gb',
    vramMib: 19_968,
    capabilityPaths: ['/dev/nvidia-caps/nvidia-cap30', '/dev/nvidia-caps/nvidia-cap31']
  })
  t.is(places.calls().length, 3)
})

test('a corrupt infoROM ends nvidia-smi with 14 after valid rows: all GPUs stay, and the damaged one is named', async (t) => {
  const gpuRows = [gpuRow(0, 'Tesla P100-PCIE-16GB', '16280'), ADA]
  const after = 'WARNING: infoROM is corrupted at gpu 0000:0B:00.0\n'
  const { gpus, problems } = await detectNvidia(standIn(t, { gpuRows, after, code: 14 }))
  t.deepEqual(
    gpus.map(({ name }) => name),
    ['Tesla P100-PCIE-16GB', 'NVIDIA GeForce RTX 4090']
  )
  t.is(problems.length, 1)
  t.regex(problems[0] ?? '', /^GPU 0 \(Tesla P100-PCIE-16GB\) has a damaged infoROM/)
})

test('a GPU that needs a reset still tells its name and memory, and is left out by name', async (t) => {
  const broken = gpuRow(0, 'NVIDIA GeForce RTX 5090', '32607', {
    'utilization.gpu': '[N/A]',
    pstate: '[GPU requires reset]'
  })
  const { gpus, problems } = await detectNvidia(standIn(t, { gpuRows: [broken, ADA] }))
  t.deepEqual(
    gpus.map(({ index }) => index),
    [1]
  )
  t.regex(
    problems.join('\n'),
    /^GPU 0 \(NVIDIA GeForce RTX 5090\) is not offered: it needs a reset; run .*--gpu-reset -i 0/
  )
})

const LIST = `Unable to determine the device handle for gpu 0000:18:00.0: Unknown Error
GPU 1: NVIDIA GeForce RTX 4090 (UUID: ${uuid(1)})
`
const lost: Array<[text: string, named: RegExp]> = [
  ['Unable to determine the device handle for GPU0000:C2:00.0: Unknown Error\n', /^GPU 0000:C2:00\.0 is not offered/],
  ['Unable to determine the device handle for GPU6: 0000:C1:00.0: Unknown Error\n', /^GPU 6: 0000:C1:00\.0 is not/],
  ['Unable to determine the device handle for GPU1: Unknown Error\n', /^GPU 1 is not offered/],
  [
    'Unable to determine the device handle for GPU 0000:05:00.0: GPU is lost.  Reboot the system to recover this GPU\n',
    /^GPU 0000:05:00\.0 is not offered: .*restart the machine/
  ]
]
for (const [unreachable, named] of lost)
  test(`the other GPUs are offered although nvidia-smi ends with: ${unreachable.trim()}`, async (t) => {
    const { gpus, problems } = await detectNvidia(standIn(t, { gpuRows: [ADA], unreachable, list: LIST }))
    t.deepEqual(
      gpus.map(({ name }) => name),
      ['NVIDIA GeForce RTX 4090']
    )
    t.is(problems.length, 1)
    t.regex(problems[0] ?? '', named)
  })

test('a message ends with its line, and rows after it count', async (t) => {
  const before = 'Unable to determine the device handle for GPU0: Unknown Error\nan unknown line\n'
  const { gpus, problems } = await detectNvidia(standIn(t, { gpuRows: [ADA], before, code: 15 }))
  t.is(gpus.length, 1)
  t.is(problems.length, 1)
  t.regex(problems[0] ?? '', /\(Unknown Error\)$/)
})

test('a driver that is too old for a field is asked again without it', async (t) => {
  const places = standIn(t, { gpuRows: [ADA], unknownFields: ['compute_cap'] })
  const { gpus } = await detectNvidia(places)
  t.like(gpus[0], { computeCapability: '', vramMib: 24_564 })
  t.is(places.calls().length, 2)
})

test('GPUs that share the machine’s memory have its size, and others whose size is unknown are named', async (t) => {
  const gpuRows = [
    gpuRow(0, 'NVIDIA GB10', '[N/A]', { compute_cap: '12.1' }),
    gpuRow(1, 'NVIDIA Thor', '[N/A]', { compute_cap: '11.0' }),
    gpuRow(2, 'NVIDIA Unheard 9000', '[Not Supported]')
  ]
  const { gpus, problems } = await detectNvidia({ ...standIn(t, { gpuRows }), machineMib: 124_610 })
  t.deepEqual(
    gpus.map(({ name, vramMib }) => [name, vramMib]),
    [
      ['NVIDIA GB10', 124_610],
      ['NVIDIA Thor', 124_610]
    ]
  )
  t.is(problems.length, 1)
  t.regex(problems[0] ?? '', /^GPU 2 \(NVIDIA Unheard 9000\) is not offered: .*\[Not Supported\]/)
})

test('in WSL one GPU is offered, through the device node of Windows, since a job can use them all', async (t) => {
  const gpuRows = [gpuRow(0, 'NVIDIA GeForce RTX 3060', '12288'), gpuRow(1, 'NVIDIA GeForce RTX 4090', '24564')]
  const places = standIn(t, { gpuRows, driverFiles: { 'dev/dxg': '' } })
  const { gpus } = await detectNvidia({ ...places, deviceFolder: join(places.path, 'dev') })
  const { units, devices, problems } = makeUnits({ cores: 16, memoryMib: 32_000, gpus }, {})
  t.deepEqual(
    units.map(({ model }) => model),
    ['rtx4090', 'cpu']
  )
  t.is(devices.get(uuid(1))?.driver, 'wsl')
  t.regex(problems.join('\n'), /only the RTX4090 is offered and not: RTX3060/)
  t.deepEqual(
    makeUnits({ cores: 16, memoryMib: 32_000, gpus }, { gpuIds: ['0'] }).units.map(({ model }) => model),
    ['rtx3060', 'cpu']
  )
})

test('an older Jetson is told as not supported', async (t) => {
  const orin = {
    index: '0',
    uuid: '54dc0de5-1c42-5a0e-86ca-0123456789ab',
    name: 'Orin (nvgpu)',
    driver_version: '540.4.0'
  }
  const { gpus, problems } = await detectNvidia({ ...standIn(t, { gpuRows: [orin] }), machineMib: 62_000 })
  t.deepEqual(gpus, [])
  t.regex(problems.join('\n'), /^GPU 0 \(Orin \(nvgpu\)\) is not offered: .*Jetson.*its CPU is offered/)
})

const failures: Array<[before: string, code: number, said: RegExp]> = [
  [
    'Failed to initialize NVML: Driver/library version mismatch\nNVML library version: 580.178\n',
    18,
    /driver was updated.*restart the machine/
  ],
  [
    "NVIDIA-SMI has failed because it couldn't communicate with the NVIDIA driver. Make sure that the latest NVIDIA driver is installed and running.\n\n",
    9,
    /driver is not loaded; restart/
  ],
  [
    "NVIDIA-SMI couldn't find libnvidia-ml.so library in your system. Please make sure that the NVIDIA Display Driver is properly installed and present in your system.\n",
    12,
    /install the driver again/
  ],
  ['Failed to initialize NVML: GPU access blocked by the operating system\n', 255, /wsl --update/],
  ['Failed to initialize NVML: Unknown Error\n', 255, /nvidia-smi fails \(Failed to initialize NVML: Unknown Error\)/]
]
for (const [before, code, said] of failures)
  test(`without any GPU, one sentence says what to do about: ${before.split('\n')[0]}`, async (t) => {
    const { gpus, problems } = await detectNvidia(standIn(t, { before, code }))
    t.deepEqual(gpus, [])
    t.is(problems.length, 1)
    t.regex(problems[0] ?? '', said)
  })

test('a driver without a GPU is no problem, and one whose GPU does not start is', async (t) => {
  const nothing = { before: 'No devices were found\n', code: 6 }
  t.deepEqual(await detectNvidia(standIn(t, nothing)), { gpus: [], problems: [] })
  const driverFiles = { 'nvidia/gpus/0000:18:00.0/information': 'Model: \t\t Unknown\nDevice Minor: \t 0\n' }
  const { problems } = await detectNvidia(standIn(t, { ...nothing, driverFiles }))
  t.regex(problems.join('\n'), /the driver sees 1 but cannot initialize any/)
})

test('a machine without nvidia-smi has no GPUs and no problem', async (t) => {
  t.deepEqual(await detectNvidia({ path: import.meta.dirname }), { gpus: [], problems: [] })
})

test('a GPU that the driver has not initialized gets the device node of its PCI address', async (t) => {
  const cold = (bus: string, minor: number): Record<string, string> => ({
    [`nvidia/gpus/${bus}/information`]: `GPU UUID: \t GPU-????????-????-????-????-????????????\nBus Location: \t ${bus}\nDevice Minor: \t ${minor}\n`
  })
  // Under a device cgroup, the only accessible GPU has index 0.
  const gpuRows = [gpuRow(0, 'NVIDIA GeForce RTX 3090', '24576', { 'pci.bus_id': '00000000:C1:00.0' })]
  const driverFiles = { ...cold('0000:01:00.0', 0), ...cold('0000:c1:00.0', 3), ...cold('0001:c1:00.0', 1) }
  t.like((await detectNvidia(standIn(t, { gpuRows, driverFiles }))).gpus, [{ index: 0, minor: 3 }])
})
