/** Cleans up after the jobs of a killed node, without starting the node. Used by testnets, which kill nodes. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { createSandboxLevels, sweepLeftovers } from './host.ts'
import { hasNodeStarted } from '../../../core/store/ownership.ts'
import { readText } from '../../../machine/privileged/host/read.ts'
import { Levels } from './levels.ts'

/**
 * Must run in the node's own network namespace, while the node is stopped. Returns the names of the removed jobs, or an
 * empty list if no node ever ran in this directory.
 */
export async function sweepHost(dataDir: string): Promise<string[]> {
  const stateDir = join(dataDir, 'host')
  // Prefer the owner name stored in the state directory, because a confined node may have replaced or removed its key.
  const owner = readText(join(stateDir, 'owner'))
  if (owner !== '') return await sweepLeftovers(new Levels({ owner, stateDir }), dataDir)
  const key = join(dataDir, 'identity.key')
  if (!existsSync(key) || !hasNodeStarted(dataDir)) return []
  const { peer } = loadOrCreateIdentity(key)
  return await sweepLeftovers(createSandboxLevels(dataDir, peer), dataDir)
}
