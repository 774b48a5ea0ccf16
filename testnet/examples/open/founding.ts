/** Founds the network of this example: its maintainers, and their first network file. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packFile } from '../../../protocol/network/file-wire.ts'
import { EMPTY_DRAFT, makeFile, signFile } from '../../../node/network/maintainers/draft.ts'
import { loadOrCreateIdentity } from '../../../node/network/p2p/identity.ts'
import type { NodePlan } from '../../local/plan.ts'
import { startDht } from './public-dht.ts'

export const MAINTAINERS = ['anna', 'ben', 'clara', 'dora', 'emil'] as const
const DAY_MS = 86_400_000

/** The folder in which the maintainers of a testnet have their keys and files. */
export const maintainersIn = (dir: string): string => join(dir, 'maintainers')

/** A maintainer's public key. It is made if there is none. */
export const keyOf = (dir: string, name: string): string =>
  loadOrCreateIdentity(join(maintainersIn(dir), `${name}.key`)).peer

export const isPublic = ({ role }: NodePlan): boolean => role === 'meeting-point'

/** Where others dial a public node. Its key is made here if it has not started yet. */
export function seedOf({ dataDir, address }: NodePlan): { peer: string; address: string } {
  return { peer: loadOrCreateIdentity(join(dataDir, 'identity.key')).peer, address: `${address}:4101` }
}

/** All public nodes but the last one are seeds. Every node gets the file that would come with Swarm, and no address. */
export async function found(nodes: readonly NodePlan[], dir: string): Promise<void> {
  const folder = maintainersIn(dir)
  // A run with --keep has left its files.
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  const keys = MAINTAINERS.map((name) => loadOrCreateIdentity(join(folder, `${name}.key`)))
  const seeds = nodes.filter(isPublic).slice(0, -1).map(seedOf)
  const draft = { ...EMPTY_DRAFT, keepers: keys.map(({ peer }) => peer), threshold: 3, seeds }
  const madeAt = Date.now()
  const made = makeFile(draft, { madeAt, endsAt: madeAt + 365 * DAY_MS }, { network: 'open' })
  const first = join(folder, 'open-1.network')
  writeFileSync(first, packFile(keys.slice(0, 3).reduce(signFile, made)))
  const dhtNodes = await startDht(nodes.filter(isPublic))
  for (const { env } of nodes)
    Object.assign(env, {
      SWARM_NETWORK: 'open',
      SWARM_NETWORK_FILE: first,
      SWARM_DHT_NODES: dhtNodes.join(),
      SWARM_MDNS: 'false'
    })
}
