/**
 * What `--sync` implies, and what it cannot be combined with. The flag selects a low-bandwidth way to synchronize
 * PyTorch DDP training.
 */
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { survivesLosses } from '../../../protocol/messages/roster.ts'
import { mpiLaunches } from '../../lease/mpi/command.ts'

type SyncNeeds = Pick<Requirements, 'sync' | 'nodes' | 'minNodes' | 'perNode' | 'ray'>

export const SYNC_ONLY_IN_JOBS =
  'sync applies to one multi-node training job, not to maps, studies or services: remove it'

export function withSync<Needs extends SyncNeeds>(needs: Needs): Needs {
  if (needs.sync === undefined) return needs
  return { ...needs, perNode: true, ray: needs.ray || NO_RAY }
}

interface SyncJob {
  needs: SyncNeeds
  command: readonly string[]
  env: Readonly<Record<string, string>>
  image?: string | undefined
}

/** Why a job cannot run with its `sync`, and what to do. */
export function syncProblem({ needs, command, env, image }: SyncJob): [problem: string, fix: string] | undefined {
  if (needs.sync === undefined) return undefined
  if (mpiLaunches(command, '').length > 0) return ['--sync does not work with mpirun', 'start the script with torchrun']
  if (env['WORLD_SIZE'] === '1')
    return ['--sync joins the providers in one training run, but WORLD_SIZE=1 separates them', 'remove one of the two']
  if (image !== undefined)
    return ['--sync does not work in container images', 'replace --image with --requirements and --apt']
  if (survivesLosses(needs) && withSync(needs).ray !== NO_RAY)
    return ['--sync local with --min-nodes outlives any provider, but Ray ends with its head node', 'remove --ray']
  return undefined
}
