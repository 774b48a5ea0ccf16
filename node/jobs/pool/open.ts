/**
 * Selects a node's role from its settings: pool, pool provider or neither. The code for a role is loaded only if
 * needed.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { ConfigError } from '../../core/config/errors.ts'
import { TOKEN_VARIABLE } from '../../core/config/membership.ts'
import type { PoolBackend } from './backend.ts'
import type { Reply, Report } from './messages.ts'
import type { PoolNodeParts } from './pool-node.ts'
import type { PoolProviderParts } from './pool-provider.ts'
import type { PoolRole } from '../running/pool-role.ts'

/** A role, with its side of the requests between a pool and its providers. */
export interface PoolPeer extends PoolRole {
  /** Only a pool has it. */
  handleReport?: (report: Report, from: PeerId) => Promise<Reply>
  /** Only a provider has it. */
  reportSoon?: () => void
}

/** For tests. */
export interface PoolOverrides {
  poolBackend?: PoolBackend
  /** How long an idle provider keeps running while its pool is unreachable. */
  poolAbsenceMs?: number
}

/** @throws ConfigError */
export async function openPoolRole(
  parts: PoolNodeParts & PoolProviderParts,
  { poolBackend, poolAbsenceMs }: PoolOverrides
): Promise<PoolPeer | undefined> {
  const { pool, poolSlot, poolNode } = parts.config
  const isProvider = poolSlot !== undefined || poolNode.length > 0
  if (pool === undefined && !isProvider) return undefined
  const configError = (problem: string, accepted: string): ConfigError =>
    new ConfigError(pool === undefined ? 'SWARM_POOL_NODE' : 'SWARM_POOL', '', accepted, { problem })
  if (parts.membership === undefined)
    throw configError(
      'a pool and its providers need a join token',
      `${TOKEN_VARIABLE} with one from \`swarm token create\``
    )
  if (pool !== undefined) {
    if (isProvider)
      throw configError('a pool runs no jobs itself', 'SWARM_POOL_SLOT and SWARM_POOL_NODE only for its providers')
    const [{ PoolNode }, { readPoolFile }] = await Promise.all([import('./pool-node.ts'), import('./file.ts')])
    return new PoolNode(parts, readPoolFile(pool, poolBackend))
  }
  if (poolSlot === undefined || poolNode.length === 0)
    throw configError("a pool's provider needs its slot and its pool", 'both SWARM_POOL_SLOT and SWARM_POOL_NODE')
  const { PoolProvider } = await import('./pool-provider.ts')
  return new PoolProvider(parts, poolSlot, poolAbsenceMs)
}
