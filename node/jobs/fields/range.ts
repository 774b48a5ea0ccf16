/** What a range of nodes (`--nodes 1..8`) implies, and what it cannot be combined with. It autoscales a Ray job. */
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { isMpiLocal, mpiLaunches } from '../../lease/mpi/command.ts'

export const RANGE_ONLY_IN_JOBS = 'a range of nodes autoscales one Ray job, not maps, studies or services'

interface RangeJob {
  needs: Pick<Requirements, 'nodes' | 'maxNodes' | 'minNodes' | 'perNode' | 'sync' | 'ray'>
  command: readonly string[]
  env: Readonly<Record<string, string>>
  image?: string | undefined
  split?: object | undefined
  maxRestarts?: number | undefined
}

/** Why a job cannot run with its range, and what to do. */
export function rangeProblem(job: RangeJob): [problem: string, fix: string] | undefined {
  const { nodes, maxNodes = nodes, ray } = job.needs
  if (maxNodes === nodes) return undefined
  if (maxNodes < nodes) return [`the range of nodes ${nodes}..${maxNodes} ends below its start`, 'use one like 1..8']
  const intro = 'a range of nodes autoscales a Ray job'
  const fixedBy = whatFixesRanks(job)
  if (fixedBy !== undefined)
    return [`${intro}, but ${fixedBy} needs a fixed number of providers`, `use --nodes ${maxNodes}`]
  if (ray === NO_RAY) return [`${intro}, but this job has no Ray`, 'remove --ray none']
  if (job.image !== undefined && ray === '')
    return [`${intro}, but this job has no Ray`, "specify the image's Ray version, such as --ray 2.60.0"]
  return undefined
}

function whatFixesRanks({ needs, command, env, split }: RangeJob): string | undefined {
  if (needs.sync !== undefined) return '--sync'
  if (needs.perNode) return '--per-node'
  if (split !== undefined) return 'a split model'
  return !isMpiLocal(env) && mpiLaunches(command, '').length > 0 ? 'mpirun' : undefined
}

/** `2..2` is no range. */
export function withRange<Job extends RangeJob>(job: Job): Job {
  const { maxNodes = 0, ...fixed } = job.needs
  if (maxNodes <= fixed.nodes) return { ...job, needs: fixed }
  // Only a job with `minNodes` restarts.
  const minNodes = fixed.minNodes || (job.maxRestarts ? fixed.nodes : 0)
  return { ...job, needs: { ...job.needs, minNodes } }
}
