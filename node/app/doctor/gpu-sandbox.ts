/** The checks of `swarm doctor --gpu` that run once for each sandbox level. */
import { isWholeNvidia, type LeaseProbe, probeLeases } from '../../lease/gpus/partial-lease.ts'
import { type GpuSandboxes, probeProgram } from '../../lease/gpus/sandbox.ts'
import { runTest, testGpu, type TestResult } from '../../lease/gpus/test-gpu.ts'
import { MOST_AT_ONCE } from '../../lease/gpus/tester.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { fail, fine, type Finding, warn } from './check.ts'
import { compilerFindings } from './compiler.ts'
import { type InsideView, lookInside } from './gpu-inside.ts'

/** A GPU or a slice of one, as a unit that a lease can have. */
export interface Gpu {
  /** Such as `GPU 0`. */
  name: string
  device: GpuDevice
}

/** Records a check, and resolves with whether it found no error. `run` gets the time that it may take. */
export type RunCheck = (id: string, title: string, run: (limitMs: number) => Promise<Finding[]>) => Promise<boolean>

export const isNvidia = ({ device }: Gpu): boolean => device.driver !== 'amd'
export const named = (gpus: readonly Gpu[]): string => gpus.map(({ name }) => name).join(', ')
const devicesOf = (gpus: readonly Gpu[]): GpuDevice[] => gpus.map(({ device }) => device)

const MEMORY_PROBES = [
  {
    probe: 'pinned',
    kind: 'pinned memory',
    cause: 'the host may be short of memory, or limit locked memory: see `free` and `ulimit -l`'
  },
  {
    probe: 'managed',
    kind: 'managed memory',
    cause: 'the module nvidia-uvm may not work: run `nvidia-modprobe -u -c=0`, and see `dmesg`'
  },
  {
    probe: 'ipc',
    kind: 'CUDA IPC',
    cause: 'the sandbox or a container around it may block /dev/shm or local sockets; NCCL and vLLM need IPC'
  }
] as const

/** Values of `CUresult` that describe a GPU's setup, with which most jobs still work. */
const LIMITATIONS: Readonly<Record<number, string>> = {
  46: 'nvidia-smi -c DEFAULT   (its compute mode probably allows only one process)',
  801: 'this GPU or its driver lacks the feature; only programs that use it fail'
}

export async function examineSandbox(sandboxes: GpuSandboxes, gpus: readonly Gpu[], check: RunCheck): Promise<void> {
  if (!(await examineInside(sandboxes, gpus, check))) return
  const passed: boolean[] = []
  for (let at = 0; at < gpus.length; at += MOST_AT_ONCE) {
    const tests = gpus.slice(at, at + MOST_AT_ONCE).map((gpu) => examineCompute(sandboxes, gpu, check))
    passed.push(...(await Promise.all(tests)))
  }
  const whole = gpus.filter(({ device }) => isWholeNvidia(device))
  if (whole.length > 0) {
    await check('gpu-nvml', 'NVML for NCCL', async (limitMs) =>
      nvmlFindings(await probeLeases(sandboxes, devicesOf(whole), { limitMs }), whole)
    )
  }
  // A GPU that cannot compute would only repeat its error.
  const last = gpus.findLast((gpu, at) => passed[at] && isNvidia(gpu))
  if (last === undefined) return
  for (const { probe, kind, cause } of MEMORY_PROBES) {
    await check(`gpu-${probe}`, kind, async (limitMs) => {
      const test = { kind, program: probeProgram(probe) }
      const { works, problem, code } = await runTest(sandboxes, [last.device], test, { limitMs })
      if (works) return fine(`works on ${last.name}`)
      const limitation = LIMITATIONS[code]
      return limitation === undefined ? fail(problem, cause) : warn(problem, limitation)
    })
  }
}

/** False if there can be no sandbox. */
async function examineInside(sandboxes: GpuSandboxes, gpus: readonly Gpu[], check: RunCheck): Promise<boolean> {
  let view: InsideView | undefined
  await check('gpu-sandbox', 'sandbox', async (limitMs) => {
    const found = await lookInside(sandboxes, devicesOf(gpus), limitMs).catch((error: Error) => error)
    if (found instanceof Error) return fail(`cannot be created: ${found.message}`, '')
    view = found
    return fine(gpus.length === 0 ? 'created, without a GPU' : `created, with ${named(gpus)}`)
  })
  if (view === undefined) return false
  const { compiler, listed } = view
  await check('compiler', 'C compiler', async () => compilerFindings(compiler))
  const nvidia = gpus.filter(isNvidia)
  if (nvidia.length > 0) await check('gpu-list', 'nvidia-smi inside', async () => listFindings(listed, nvidia))
  return true
}

function examineCompute(sandboxes: GpuSandboxes, gpu: Gpu, check: RunCheck): Promise<boolean> {
  return check('gpu-cuda', `${isNvidia(gpu) ? 'CUDA' : 'ROCm'} on ${gpu.name}`, async (limitMs) => {
    const { works, problem, fix, cuda, ms, notes } = await testGpu(sandboxes, gpu.device, { limitMs })
    if (!works) return fail(problem, fix)
    // ROCm's libraries come with a job, so nothing here could compute.
    if (!isNvidia(gpu)) return fine('its driver responds; computation was not tested')
    return fine([`computes correctly; CUDA ${cuda}, ${(ms / 1000).toFixed(1)} s`, ...notes].join('; '))
  })
}

function listFindings(listed: string[] | undefined, gpus: readonly Gpu[]): Finding[] {
  if (listed === undefined)
    return warn('jobs cannot find this program', 'install it under /usr, or link it to /usr/local/bin')
  // Several slices are on one GPU.
  const expected = new Set(gpus.map(({ device }) => device.minor)).size
  const text = `lists ${listed.length} of ${expected}`
  return listed.length === expected ? fine(text) : warn(text, 'nvidia-smi   (shows whether a GPU has failed)')
}

function nvmlFindings({ nccl, last, all }: LeaseProbe, gpus: readonly Gpu[]): Finding[] {
  const describe = (lease: string, { works, notes, problem, code, fix }: TestResult): Finding[] => {
    const text = `with ${lease}: ${[...notes, ...(works ? [] : [problem])].join('; ')}`
    if (works) return fine(text)
    if (nccl === 'together')
      return warn(text, 'NVML needs GPUs outside the lease, so the node leases its GPUs only together')
    return fail(
      text,
      code === 0
        ? fix
        : 'NCCL cannot start: a GPU may have failed or be hidden from jobs, as by --gpu-ids; see nvidia-smi'
    )
  }
  if (gpus.length === 1) return describe(named(gpus), all)
  return [...describe('all GPUs', all), ...describe(`only ${named(gpus.slice(-1))}`, last)]
}
