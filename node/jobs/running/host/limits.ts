/** Warns about the owner's limits that this machine's sandbox cannot enforce. */
import type { Config } from '../../../core/config/index.ts'
import { hasUnfilteredEgress, type Isolation } from '../../../machine/privileged/isolation.ts'

export type OwnerLimits = Pick<Config, 'monthlyTrafficGib' | 'leaveFreeGib' | 'egress'> &
  Partial<Pick<Config, 'cpus' | 'memoryMib' | 'gpuIds'>>

export interface Enforcement {
  isolation?: Isolation
  limitsCpu?: boolean
  disks?: { unwatched: readonly string[] }
}

/**
 * Returns a warning for each configured limit that the sandbox cannot enforce. The node itself enforces all other
 * limits, and does not offer a GPU whose power it cannot limit.
 */
export function limitWarnings(config: OwnerLimits, { isolation, limitsCpu, disks }: Enforcement): string[] {
  if (isolation === undefined) return []
  const { sandbox, hasOwnNetwork, hidesFiles, limitsMemory } = isolation
  const warnings: string[] = []
  if (
    config.monthlyTrafficGib > 0 &&
    (!hasOwnNetwork || (hasUnfilteredEgress(sandbox) && config.egress === 'internet'))
  )
    warnings.push(
      '--monthly-traffic does not count what jobs exchange with the internet or the local network: that needs the full sandbox'
    )
  if (config.cpus !== undefined && limitsCpu !== true)
    warnings.push(
      `--cpus limits what is offered, but a job can use more cores: a hard limit needs ${sandbox === 'full' ? "the cgroups' cpu controller" : 'the full sandbox'}`
    )
  if (config.memoryMib !== undefined && !limitsMemory)
    warnings.push(
      '--memory is polled, so a job can exceed it before it is stopped: a hard limit needs the full sandbox'
    )
  if (config.gpuIds !== undefined && !hidesFiles)
    warnings.push(
      '--gpu-ids limits what is offered, but a job can open the other GPUs: hiding them needs Landlock (Linux 5.13)'
    )
  if (config.leaveFreeGib > 0 && !hidesFiles)
    warnings.push(
      '--leave-free does not hold on other disks that a job chooses to write to: hiding them needs Landlock (Linux 5.13)'
    )
  for (const dir of disks?.unwatched ?? [])
    warnings.push(
      config.leaveFreeGib > 0
        ? `--leave-free does not hold for ${dir}, where jobs can use space: its disk had no room beyond that reserve when the node started`
        : `--leave-free is not set, and ${dir} is too small for the default reserve, so jobs can fill it: set TMPDIR to a short path on a larger disk, such as /scratch`
    )
  return warnings
}
