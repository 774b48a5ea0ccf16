import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { whyNoCompiler } from '../../lease/gpus/_cuda.ts'
import { SERIAL, startTwoGpus, UUIDS } from '../../lease/gpus/_two-gpus.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { MAIN } from '../cli/_harness.ts'
import { findEnvironment } from '../../lease/environment/environment.ts'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import type { Report } from './doctor.ts'
import type { GpuReport } from './gpu.ts'

const reasons = [
  await unavailableReason(),
  whyNoCompiler(),
  (await findEnvironment()) === undefined ? 'needs Ray: swarm setup' : ''
]
const reason = reasons.filter((text) => text !== '').join('; ')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap, gcc, Ray${reason === '' ? '' : `: ${reason}`}]`

const HOST = 'annas-tower'
const USER = 'annabel'
/** The machine has a name of its own, and no network but loopback. */
const MACHINE = ['unshare', '--net', '--uts', 'sh', '-ec', `ip link set lo up; hostname ${HOST}; exec env "$@"`, 'sh']

function folder(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-doctor-test-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return dir
}

/** Runs `swarm doctor --gpu` with two GPUs, whose driver follows the plan. */
async function examine(
  t: ExecutionContext,
  plan: string,
  flags: string[] = [],
  files: Record<string, string> = {}
): Promise<{ code: number; output: string }> {
  const gpu = await startTwoGpus(files)
  t.teardown(() => gpu.stop())
  gpu.plan(plan)
  const env = [`SUDO_USER=${USER}`, `CUDA_VISIBLE_DEVICES=${UUIDS.join()}`]
  return await gpu.host.run([
    ...MACHINE,
    ...env,
    process.execPath,
    MAIN,
    'doctor',
    '--gpu',
    '--data-dir',
    folder(t),
    ...flags
  ])
}

function found(checks: Report[], check: string): string {
  const findings = checks.flatMap(({ id, findings }) => (id === check ? findings : []))
  return findings.map(({ severity, text, fix }) => `${severity} ${text} → ${fix}`).join('\n')
}

function inProcess({ otherSandboxes }: GpuReport): Report[] {
  return otherSandboxes.find(({ sandbox }) => sandbox === 'process')?.checks ?? []
}

real(`${NEEDS} --gpu tests CUDA, NVML, memory and IPC in each sandbox that works`, async (t) => {
  const { code, output } = await examine(t, '')
  t.is(code, 0, output)
  t.regex(output, /GPU 1: PCI 00000000:65:00.0, minor 0, compute mode Default/)
  t.regex(output, /with only GPU 1: NVML counts 1; index 0: ok\n/)
  for (const part of output.split('\nwith --sandbox process:\n')) {
    t.notRegex(part, /its test did not end/)
    t.regex(part, /✓ nvidia-smi inside +lists 2 of 2/)
    t.is(part.match(/✓ CUDA on GPU \d +computes correctly; CUDA 13\.0.*CUDA counts 1/g)?.length, 2)
    t.regex(part, /✓ NVML for NCCL +with all GPUs: NVML counts 2; index 0: ok; index 1: ok/)
    t.regex(part, /✓ pinned memory .*\n✓ managed memory .*\n✓ CUDA IPC /)
  }
  t.regex(output, /with --sandbox userns: not tested/)
  t.regex(output, /GPUs work in sandboxes: yes +with --sandbox process: yes/)
})

real(`${NEEDS} --gpu ends with 120, and each failure names the call and the likely cause`, async (t) => {
  const plan = 'cuMemHostAlloc 2 short-copy 1 cuIpcOpenMemHandle_v2 304 nvmlDeviceGetP2PStatus 999 process:cuInit 802'
  const { code, output } = await examine(t, plan, ['--json'])
  t.is(code, 120)
  const report = JSON.parse(output) as GpuReport
  t.false(report.works)
  t.regex(found(report.checks, 'gpu-pinned'), /^error .*OUT_OF_MEMORY \(2\) from cuMemHostAlloc → .*ulimit -l/)
  t.regex(found(report.checks, 'gpu-managed'), /^error .*wrong data .* cuMemAllocManaged → .*nvidia-uvm/)
  t.regex(found(report.checks, 'gpu-ipc'), /^error .*\(304\) from cuIpcOpenMemHandle_v2 → .*\/dev\/shm/)
  t.regex(found(report.checks, 'gpu-nvml'), /^error .*\(999\) from nvmlDeviceGetP2PStatus → NCCL cannot start/)
  t.regex(found(inProcess(report), 'gpu-cuda'), /^error .*from cuInit.* → .*nvidia-fabricmanager/)
})

real(`${NEEDS} limitations, and a failure in a sandbox that the node does not use, end with 0`, async (t) => {
  const plan = 'counts-all 1 cuMemAllocManaged 801 no-ipc 1 process:no-ipc 0 process:cuIpcCloseMemHandle crash'
  const { code, output } = await examine(t, plan)
  t.is(code, 0, output)
  t.regex(output, /! +with only GPU 1: NVML counts 2; index 0: error 4; index 1: ok; .*HandleByIndex\n.*only together/)
  t.regex(output, /! managed memory .*NOT_SUPPORTED/)
  t.regex(output, /! CUDA IPC .*no support for IPC/)
  t.regex(output, /✗ CUDA IPC .*ended in cuIpcCloseMemHandle without a result/)
  t.regex(output, /GPUs work in sandboxes: yes +with --sandbox process: no/)
})

real(`${NEEDS} --report has each sandbox's results, and no personal data even if the driver prints it`, async (t) => {
  const ids = [...UUIDS, UUIDS[0].slice(4).replaceAll('-', ''), SERIAL, createIdentity().peer]
  const personal = [...ids, USER, HOST, '192.0.2.7', '2001:db8::7', `${homedir()}/`, '/home/someone']
  const file = join(folder(t), 'report.json')
  const files = { 'libraries/last-words': `fatal: ${personal.join(', ')}\n` }
  const { code, output } = await examine(t, 'cuMemHostAlloc crash', ['--report', file], files)
  t.is(code, 0, output)
  t.regex(output, /GPUs work in sandboxes: no/)
  const text = readFileSync(file, 'utf8')
  const { gpu } = JSON.parse(text) as { gpu: GpuReport }
  t.regex(found(gpu.checks, 'gpu-setup'), /PCI 00000000:17:00.0, minor 1.*CUDA_VISIBLE_DEVICES is set/s)
  for (const checks of [gpu.checks, inProcess(gpu)]) {
    t.regex(found(checks, 'gpu-pinned'), /ended in cuMemHostAlloc without a result: fatal: /)
    t.regex(found(checks, 'gpu-nvml'), /with only GPU 1: NVML counts/)
  }
  t.deepEqual(
    [...personal, 'GPU-0'].filter((word) => text.includes(word)),
    []
  )
})
