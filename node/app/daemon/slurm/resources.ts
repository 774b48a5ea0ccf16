/** Limits a provider to its allocation. Many clusters have no cgroups that would do so. */
import { SlurmError } from '../../../jobs/pool/slurm/client.ts'
import { offeredMemoryMib } from '../../../machine/gpu/shares.ts'

export interface ComputeNode {
  memoryMib: number
  hasOnlyAmdGpus: boolean
}

/**
 * Returns the variables to set or unset in the batch script's environment.
 * @param gpus the number of GPUs requested
 * @throws SlurmError
 */
export function resourceVariables(env: NodeJS.ProcessEnv, gpus: number, host: ComputeNode): NodeJS.ProcessEnv {
  const slurmNumber = (name: string): number => Number(env[`SLURM_${name}`])
  const cpus = slurmNumber('CPUS_ON_NODE') || 1
  const allocatedMib =
    slurmNumber('MEM_PER_NODE') || slurmNumber('MEM_PER_GPU') * gpus || slurmNumber('MEM_PER_CPU') * cpus
  return {
    SWARM_CPUS: String(cpus),
    SWARM_MEMORY_MIB: String(offeredMemoryMib(Math.min(allocatedMib || Infinity, host.memoryMib))),
    ...gpuVariables(env, gpus, host)
  }
}

function gpuVariables(env: NodeJS.ProcessEnv, gpus: number, { hasOnlyAmdGpus }: ComputeNode): NodeJS.ProcessEnv {
  if (gpus === 0) return { CUDA_VISIBLE_DEVICES: '-1' }
  // Slurm sets all three variables to the same list, but ROCm would apply these two on top of the already filtered
  // devices.
  if (hasOnlyAmdGpus && env['ROCR_VISIBLE_DEVICES'])
    return { CUDA_VISIBLE_DEVICES: undefined, GPU_DEVICE_ORDINAL: undefined }
  // Slurm numbers GPUs in this order.
  if (env['CUDA_VISIBLE_DEVICES']) return { CUDA_DEVICE_ORDER: 'PCI_BUS_ID' }
  throw new SlurmError(
    "Slurm did not set CUDA_VISIBLE_DEVICES, so this allocation's GPUs are unknown; ask the administrators about gres.conf"
  )
}
