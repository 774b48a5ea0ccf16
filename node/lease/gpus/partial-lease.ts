/**
 * Probes whether NCCL can start in a lease of only some GPUs. NVML may count GPUs that a sandbox cannot open, and NCCL
 * gives up if NVML refuses any GPU that it counts. Providers and `swarm doctor --gpu` share this probe.
 */
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { type GpuSandboxes, probeScriptArgs } from './sandbox.ts'
import { runTest, type TestLimits, type TestResult } from './test-gpu.ts'

export interface LeaseProbe {
  /** The leases in which NCCL can start. `together` means only in a lease of all GPUs. */
  nccl: 'any' | 'together' | 'none' | 'unknown'
  /**
   * NVML test results for a lease of only the last GPU, and for a lease of all GPUs. With one GPU they are the same.
   */
  last: TestResult
  all: TestResult
}

/** NCCL uses neither AMD GPUs nor MIG slices. */
export function isWholeNvidia({ driver, uuid }: GpuDevice): boolean {
  return driver !== 'amd' && !uuid.startsWith('MIG-')
}

/** Never rejects. It creates no CUDA context, so the GPUs may be in use. */
export async function probeLeases(sandboxes: GpuSandboxes, gpus: GpuDevice[], limits: TestLimits): Promise<LeaseProbe> {
  const probe = (leased: GpuDevice[]): Promise<TestResult> =>
    runTest(sandboxes, leased, { kind: 'NVML', program: probeScriptArgs('nvml') }, limits)
  const [last, all = last] = await Promise.all([probe(gpus.slice(-1)), gpus.length > 1 ? probe(gpus) : undefined])
  return { nccl: ncclSupportOf(last, all), last, all }
}

/** Only an NVML error code counts as evidence, not a timeout, a crash or a missing library. */
function ncclSupportOf(last: TestResult, all: TestResult): LeaseProbe['nccl'] {
  if (last.works && all.works) return 'any'
  if (last.code !== 0 && all.works) return 'together'
  return last.code !== 0 && all.code !== 0 ? 'none' : 'unknown'
}

/** Warnings for the provider's owner. */
export function leaseWarnings({ nccl, last, all }: LeaseProbe): string[] {
  const advice = 'see `swarm doctor --gpu`'
  if (nccl === 'together')
    return [
      `the GPUs are leased only together, because NCCL cannot start on a part of them: ${last.problem}; ${advice}`
    ]
  return nccl === 'none'
    ? [
        `only jobs with one GPU in total are accepted, because NCCL cannot start on the offered GPUs: ${all.problem}; ${advice}`
      ]
    : []
}
