/** Reports, for use in bug reports, the host settings that determine which GPU and which network a job gets. */
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import type { NvidiaGpu } from '../../machine/gpu/nvidia-rows.ts'
import { runSmi } from '../../machine/privileged/gpu/smi.ts'
import { pass, type Finding } from './check.ts'

const VARIABLES = ['CUDA_VISIBLE_DEVICES', 'NVIDIA_VISIBLE_DEVICES', 'CUDA_DEVICE_ORDER', 'CUDA_MPS_PIPE_DIRECTORY']

export async function setupFindings(gpus: readonly NvidiaGpu[], env: NodeJS.ProcessEnv): Promise<Finding[]> {
  const output = await runSmi('nvidia-smi', ['--query-gpu=uuid,pci.bus_id,compute_mode', '--format=csv,noheader'])
  const rows = (output?.stdout ?? '').split('\n').map((line) => line.split(', '))
  const lines = gpus.map(({ index, uuid, minor }) => {
    const [, bus = 'unknown', mode = 'unknown'] = rows.find(([id]) => id === uuid) ?? []
    return `GPU ${index}: PCI ${bus}, minor ${minor}, compute mode ${mode}`
  })
  const adapters = await readdir('/sys/class/infiniband').catch(() => [])
  const host = [
    `InfiniBand devices: ${adapters.length}`,
    `nccl.conf: ${existsSync('/etc/nccl.conf') ? 'yes' : 'no'}`,
    // Report only the names, since the values can contain UUIDs and paths.
    ...VARIABLES.filter((name) => env[name] !== undefined).map((name) => `${name} is set`)
  ]
  return [...lines, host.join('; ')].flatMap((line) => pass(line))
}
