/**
 * What `--total-gpus` cannot be combined with, since its members may have different numbers of GPUs. What shows only
 * while the program runs is refused by `_swarm_ray/total.py`.
 */
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { Feature, withSlurm } from '../../../protocol/fit/features.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { isMpiLocal, mpiLaunches } from '../../lease/mpi/command.ts'
import { launcherFlags, launcherOf } from '../../lease/work/launchers.ts'
import { withTotalGpus } from '../../../protocol/fit/total.ts'

export const TOTAL_ONLY_IN_JOBS = 'a total of GPUs applies to one job, not to maps, studies or services'

/** The way to ask for equal members instead. */
export const USE_NODES = 'replace --total-gpus with --nodes and --gpus'

/** Flags that describe the members, which are chosen only later. */
const LAYOUT_FLAGS = ['nproc-per-node', 'nnodes', 'num-machines', 'num-gpus', 'num-nodes']

type Problem = [problem: string, fix: string]

type TotalNeeds = Pick<
  Requirements,
  'totalGpus' | 'gpus' | 'nodes' | 'maxNodes' | 'minNodes' | 'perNode' | 'sync' | 'ray' | 'features'
>

interface TotalJob {
  needs: TotalNeeds
  command: readonly string[]
  env: Readonly<Record<string, string>>
  image?: string | undefined
  split?: object | undefined
}

/**
 * Why a job cannot run with its total, and what to do.
 * @param dir its working directory, if its scripts can be read
 * @param root the directory that becomes `/work`
 */
export function totalProblem(job: TotalJob, dir = '', root = dir): Problem | undefined {
  const { totalGpus, gpus, nodes, maxNodes, minNodes, perNode, ray } = job.needs
  if (totalGpus === undefined) return undefined
  if (nodes > 1 || maxNodes !== undefined)
    return ['--total-gpus chooses the number of providers, so it cannot be combined with --nodes', USE_NODES]
  if (minNodes > 1)
    return ['--total-gpus chooses the number of providers, and restarts with all its GPUs', 'use --min-nodes 1']
  if (gpus !== undefined && gpus.count > 1)
    return [
      `--total-gpus chooses the number of GPUs on each provider, but --gpus asks for ${gpus.count}`,
      `give --gpus only a model or memory, like 24GB.., or ${USE_NODES}`
    ]
  const equalFor = whatNeedsEqualMembers(job, dir, root)
  if (equalFor !== undefined) return [`${equalFor} needs the same number of GPUs on every provider`, USE_NODES]
  const launcher = launcherOf(job.command)
  if (launcher !== undefined && !perNode)
    return [`${launcher} would use only one of the providers of --total-gpus`, 'add --per-node']
  if (!perNode && (ray === NO_RAY || (job.image !== undefined && ray === '')))
    return [
      'without Ray, a program uses only one of the providers of --total-gpus',
      'add --per-node to run it on each, or specify a Ray version, such as --ray 2.60.0'
    ]
  return job.env['WORLD_SIZE'] === '1' ? undefined : launcherProblem(launcherFlags(job.command), totalGpus)
}

export function withTotal<Needs extends TotalNeeds>(needs: Needs): Needs {
  return needs.totalGpus === undefined ? needs : withTotalGpus(needs, needs.totalGpus)
}

function whatNeedsEqualMembers(
  { needs, command, env, split }: TotalJob,
  dir: string,
  root: string
): string | undefined {
  if (needs.sync !== undefined) return '--sync'
  if (split !== undefined) return 'a split model'
  if (withSlurm(needs, command).features?.includes(Feature.slurm)) return 'a Slurm script'
  if (['fabric run', 'lightning run'].includes(command.slice(0, 2).join(' '))) return 'Lightning'
  return !isMpiLocal(env) && mpiLaunches(command, dir, root).length > 0 ? 'mpirun' : undefined
}

function launcherProblem(flags: ReadonlyMap<string, string>, totalGpus: number): Problem | undefined {
  const fix = `remove that flag, since Swarm sets it on each provider, or ${USE_NODES}`
  if (flags.has('standalone'))
    return ['with --standalone, each provider would train separately', `remove that flag, or ${USE_NODES}`]
  const numberOf = (flag: string): number => Number.parseInt(flags.get(flag) ?? '', 10)
  const fixed = LAYOUT_FLAGS.find((flag) => numberOf(flag) > 0)
  if (fixed !== undefined)
    return [`the launcher has --${fixed} ${flags.get(fixed)}, but --total-gpus chooses that number`, fix]
  const processes = numberOf('num-processes')
  return processes > 0 && processes !== totalGpus
    ? [`the launcher would start ${processes} processes on ${totalGpus} GPUs`, fix]
    : undefined
}
