/**
 * The checks of `swarm doctor --gpu` that run once for each sandbox level (kind of sandbox, such as `full` or
 * `process`).
 */
import { isWholeNvidia, type LeaseProbe, probeLeases } from '../../lease/gpus/partial-lease.ts'
import { type GpuSandboxes, probeScriptArgs } from '../../lease/gpus/sandbox.ts'
import { runTest, testGpu, type TestResult } from '../../lease/gpus/test-gpu.ts'
import { MAX_CONCURRENT_GPU_TESTS } from '../../lease/gpus/tester.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { fail, pass, type Finding, warn } from './check.ts'
import { compilerFindings } from './compiler.ts'
import { type SandboxProbeResult, probeSandbox } from './gpu-inside.ts'

/** A leasable unit: a GPU or a slice of one. */
export interface Gpu {
  /** Such as `GPU 0`. */
  name: string
  device: GpuDevice
}

/** Runs and records a check. Resolves with true if it found no error. `run` receives its time limit. */
export type RunCheck = (id: string, title: string, run: (limitMs: number) => Promise<Finding[]>) => Promise<boolean>

export const isNvidia = ({ device }: Gpu): boolean => device.driver !== 'amd'
export const gpuNames = (gpus: readonly Gpu[]): string => gpus.map(({ name }) => name).join(', ')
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

/** `CUresult` codes that indicate a limitation of the GPU's setup rather than a fault. Most jobs still work. */
const LIMITATIONS: Readonly<Record<number, string>> = {
  46: 'nvidia-smi -c DEFAULT   (its compute mode probably allows only one process)',
  801: 'this GPU or its driver lacks the feature; only programs that use it fail'
}

export async function examineSandbox(sandboxes: GpuSandboxes, gpus: readonly Gpu[], check: RunCheck): Promise<void> {
  if (!(await checkSandboxBasics(sandboxes, gpus, check))) return
  const passed: boolean[] = []
  for (let index = 0; index < gpus.length; index += MAX_CONCURRENT_GPU_TESTS) {
    const tests = gpus
      .slice(index, index + MAX_CONCURRENT_GPU_TESTS)
      .map((gpu) => examineCompute(sandboxes, gpu, check))
    passed.push(...(await Promise.all(tests)))
  }
  const wholeGpus = gpus.filter(({ device }) => isWholeNvidia(device))
  if (wholeGpus.length > 0) {
    await check('gpu-nvml', 'NVML for NCCL', async (limitMs) =>
      nvmlFindings(await probeLeases(sandboxes, devicesOf(wholeGpus), { limitMs }), wholeGpus)
    )
  }
  // Probe a GPU that passed the compute test. A failed one would only repeat its error.
  const lastWorkingGpu = gpus.findLast((gpu, index) => passed[index] && isNvidia(gpu))
  if (lastWorkingGpu === undefined) return
  for (const { probe, kind, cause } of MEMORY_PROBES) {
    await check(`gpu-${probe}`, kind, async (limitMs) => {
      const test = { kind, program: probeScriptArgs(probe) }
      const { works, problem, code } = await runTest(sandboxes, [lastWorkingGpu.device], test, { limitMs })
      if (works) return pass(`works on ${lastWorkingGpu.name}`)
      const limitation = LIMITATIONS[code]
      return limitation === undefined ? fail(problem, cause) : warn(problem, limitation)
    })
  }
}

/** Creates a sandbox, and checks the compiler and nvidia-smi in it. Returns false if it cannot be created. */
async function checkSandboxBasics(sandboxes: GpuSandboxes, gpus: readonly Gpu[], check: RunCheck): Promise<boolean> {
  let probeResult: SandboxProbeResult | undefined
  await check('gpu-sandbox', 'sandbox', async (limitMs) => {
    const outcome = await probeSandbox(sandboxes, devicesOf(gpus), limitMs).catch((error: Error) => error)
    if (outcome instanceof Error) return fail(`cannot be created: ${outcome.message}`, '')
    probeResult = outcome
    return pass(gpus.length === 0 ? 'created, without a GPU' : `created, with ${gpuNames(gpus)}`)
  })
  if (probeResult === undefined) return false
  const { compiler, listed } = probeResult
  await check('compiler', 'C compiler', async () => compilerFindings(compiler))
  const nvidia = gpus.filter(isNvidia)
  if (nvidia.length > 0) await check('gpu-list', 'nvidia-smi inside', async () => gpuListFindings(listed, nvidia))
  return true
}

function examineCompute(sandboxes: GpuSandboxes, gpu: Gpu, check: RunCheck): Promise<boolean> {
  return check('gpu-cuda', `${isNvidia(gpu) ? 'CUDA' : 'ROCm'} on ${gpu.name}`, async (limitMs) => {
    const { works, problem, fix, cuda, ms, notes } = await testGpu(sandboxes, gpu.device, { limitMs })
    if (!works) return fail(problem, fix)
    // Jobs bring their own ROCm libraries, so none are available here for a compute test.
    if (!isNvidia(gpu)) return pass('its driver responds; computation was not tested')
    return pass([`computes correctly; CUDA ${cuda}, ${(ms / 1000).toFixed(1)} s`, ...notes].join('; '))
  })
}

function gpuListFindings(listed: string[] | undefined, gpus: readonly Gpu[]): Finding[] {
  if (listed === undefined)
    return warn('jobs cannot find this program', 'install it under /usr, or link it to /usr/local/bin')
  // Count physical GPUs, since several slices can share one.
  const expected = new Set(gpus.map(({ device }) => device.minor)).size
  const text = `lists ${listed.length} of ${expected}`
  return listed.length === expected ? pass(text) : warn(text, 'nvidia-smi   (shows whether a GPU has failed)')
}

/** Reports two NVML probes: `all` simulates a lease of all GPUs, and `last` a lease of only the last one. */
function nvmlFindings({ nccl, last, all }: LeaseProbe, gpus: readonly Gpu[]): Finding[] {
  const describe = (lease: string, { works, notes, problem, code, fix }: TestResult): Finding[] => {
    const text = `with ${lease}: ${[...notes, ...(works ? [] : [problem])].join('; ')}`
    if (works) return pass(text)
    if (nccl === 'together')
      return warn(text, 'NVML needs GPUs outside the lease, so the node leases its GPUs only together')
    return fail(
      text,
      code === 0
        ? fix
        : 'NCCL cannot start: a GPU may have failed or be hidden from jobs, as by --gpu-ids; see nvidia-smi'
    )
  }
  if (gpus.length === 1) return describe(gpuNames(gpus), all)
  return [...describe('all GPUs', all), ...describe(`only ${gpuNames(gpus.slice(-1))}`, last)]
}
