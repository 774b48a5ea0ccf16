import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { AmdGpu } from './amd.ts'
import type { NvidiaGpu } from './nvidia-rows.ts'
import { makeUnits } from './units.ts'
import { assignedGpus, visibleGpus } from './visible.ts'

const A = 'GPU-aa11'
const B = 'GPU-ab22'
const C = 'GPU-cc33'

function machine(...gpus: Array<string | Partial<NvidiaGpu>>): { gpus: NvidiaGpu[]; amdGpus: AmdGpu[] } {
  const usual = { name: 'NVIDIA A100', vramMib: 40_960, computeCapability: '8.0', migEnabled: false, mig: [] }
  const whole = gpus.map((gpu, index) => ({ ...usual, index, ...(typeof gpu === 'string' ? { uuid: gpu } : gpu) }))
  return { gpus: whole as NvidiaGpu[], amdGpus: [] }
}

test('CUDA_VISIBLE_DEVICES is read as CUDA reads it', (t) => {
  t.deepEqual(visibleGpus(machine(A, B, C), {}), { units: [A, B, C], problems: [] })
  const cases = {
    '2,0': [C, A],
    '0,2,-1,1': [A, C],
    '1, 2,': [B, C],
    '1gpu2,2ampere': [B, C],
    '0,7,1': [A],
    '0,1,0': [],
    '': [],
    '-1': [],
    NoDevFiles: [],
    'GPU-c,GPU-aa': [C, A],
    'GPU-a': []
  }
  for (const [value, expected] of Object.entries(cases)) {
    const { units, problems } = visibleGpus(machine(A, B, C), { CUDA_VISIBLE_DEVICES: value })
    t.deepEqual(units, expected, value)
    if (units.length === 0) t.is(problems.length, 1, value)
  }
})

test('indices are those after the renumbering by a device cgroup, and are never guessed', (t) => {
  const env = { CUDA_VISIBLE_DEVICES: '0' }
  t.deepEqual(visibleGpus(machine({ uuid: C, minor: 2 }), env).units, [C])
  const mixed = machine({ uuid: A, name: 'Tesla T4' }, B)
  t.deepEqual(visibleGpus(mixed, env).units, [])
  t.regex(visibleGpus(mixed, env).problems.join(), /CUDA_DEVICE_ORDER=PCI_BUS_ID/)
  t.deepEqual(visibleGpus(mixed, { ...env, CUDA_DEVICE_ORDER: 'PCI_BUS_ID' }).units, [A])
  t.deepEqual(visibleGpus(mixed, { CUDA_VISIBLE_DEVICES: '0,1' }).units, [A, B])
})

test('MIG slices are chosen by all their names', (t) => {
  const slice = { parent: A, profile: '1g.5gb', vramMib: 4864, computeInstance: 0, capabilityPaths: [] }
  const mig = [7, 8].map((gpuInstance) => ({ ...slice, uuid: `MIG-${gpuInstance}f`, gpuInstance }))
  for (const env of [
    { CUDA_VISIBLE_DEVICES: 'MIG-8f' },
    { CUDA_VISIBLE_DEVICES: `MIG-${A}/8/0` },
    { NVIDIA_VISIBLE_DEVICES: '0:1' }
  ])
    t.deepEqual(visibleGpus(machine({ uuid: A, migEnabled: true, mig }, B), env).units, ['MIG-8f'])
})

test('a privileged pod offers only GPUs that are certainly its own', (t) => {
  const assigned = (count: number, value?: string, gpus = machine(A, B, C)) =>
    assignedGpus(visibleGpus(gpus, { NVIDIA_VISIBLE_DEVICES: value }), count)
  t.deepEqual(assigned(1, B), { units: [B], problems: [] })
  for (const value of [undefined, '', 'void', 'all', 'nvidia.com/gpu=all']) {
    t.deepEqual(assigned(0, value), { units: [], problems: [] })
    t.deepEqual(assigned(3, value), { units: [A, B, C], problems: [] })
    t.deepEqual(assigned(2, value).units, [])
    t.regex(assigned(2, value).missing ?? '', /sees 3 GPUs but was assigned 2/)
  }
  t.regex(assigned(1, A, machine()).missing ?? '', /runtimeClassName/)
  t.deepEqual(assigned(2, 'void', machine(A)), { units: [A], problems: ['this node sees 1 GPU but was assigned 2'] })
})

test('NVIDIA_VISIBLE_DEVICES limits a privileged container, and is not applied twice in another', (t) => {
  for (const [value, expected] of Object.entries({
    '1,2': [B, C],
    [B]: [B],
    none: [],
    all: [A, B, C],
    void: [A, B, C]
  }))
    t.deepEqual(visibleGpus(machine(A, B, C), { NVIDIA_VISIBLE_DEVICES: value }).units, expected, value)
  t.deepEqual(visibleGpus(machine(B, C), { NVIDIA_VISIBLE_DEVICES: '1,2' }).units, [B, C])
})

test('--gpu-ids cannot add a hidden GPU', (t) => {
  const { devices, problems } = makeUnits(
    { ...machine(A, B, C), cores: 8, memoryMib: 8000, visible: [B, C] },
    { gpuIds: ['0', '1'] }
  )
  t.deepEqual([...devices.keys()], [B])
  t.regex(problems.join(), /^GPU 0 .* hides it/)
})

test("AMD's variables count in the driver's order, and HIP's within ROCr's", (t) => {
  const root = mkdtempSync(join(tmpdir(), 'swarm-kfd-'))
  t.teardown(() => rmSync(root, { recursive: true }))
  for (const [node, minor] of [0, 130, 128, 129].entries()) {
    const folder = join(root, `sys/class/kfd/kfd/topology/nodes/${node}`)
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'properties'), `drm_render_minor ${minor}\nunique_id ${minor}\n`)
    if (minor > 0) mkdirSync(join(root, `dev/dri/renderD${minor}`), { recursive: true })
  }
  const amdGpus = ['a', 'b', 'c'].map((id, index) => ({ id, index, renderMinor: 128 + index }) as AmdGpu)
  const units = (env: NodeJS.ProcessEnv): string => visibleGpus({ gpus: [], amdGpus }, env, root).units.join('')
  t.is(units({}), 'abc')
  t.is(units({ ROCR_VISIBLE_DEVICES: '0,GPU-0000000000000081' }), 'cb')
  t.is(units({ ROCR_VISIBLE_DEVICES: '1,2', HIP_VISIBLE_DEVICES: '1', CUDA_VISIBLE_DEVICES: '0' }), 'b')
  t.is(units({ CUDA_VISIBLE_DEVICES: '' }), '')
  t.is(units({ AMD_VISIBLE_DEVICES: '0' }), 'a')
})

test("a privileged pod finds its GPUs in the device plugin's mounts when the variable is void", (t) => {
  const root = mkdtempSync(join(tmpdir(), 'swarm-pod-'))
  t.teardown(() => rmSync(root, { recursive: true }))
  const visible = () => visibleGpus(machine(A, B, C), { NVIDIA_VISIBLE_DEVICES: 'void' }, root)
  const folder = join(root, 'var/run/nvidia-container-devices')
  mkdirSync(join(folder, 'imex'), { recursive: true })
  t.deepEqual(visible().units, [A, B, C])
  writeFileSync(join(folder, B), '')
  t.deepEqual(assignedGpus(visible(), 1), { units: [B], problems: [] })
})

test('a GPU that is shared through MPS is not offered, and the reason names MPS', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-mps-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const env = { NVIDIA_VISIBLE_DEVICES: A, CUDA_MPS_PIPE_DIRECTORY: folder }
  t.deepEqual(visibleGpus(machine(A), env).units, [A], 'no daemon runs')
  writeFileSync(join(folder, 'control'), '')
  const visible = visibleGpus(machine(A), env)
  t.deepEqual(visible.units, [])
  for (const text of [visible.problems.join(), assignedGpus(visible, 1).missing ?? ''])
    t.regex(text, /MPS, which Swarm does not support/)
  t.deepEqual(visibleGpus(machine(), env).problems, [])
})
