/**
 * Creates this example's open network: its maintainers and their first network file. In that file, the maintainers are
 * called `keepers` and the bootstrap nodes `seeds`.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packFile } from '../../../protocol/network/file-wire.ts'
import { EMPTY_DRAFT, makeFile, signFile } from '../../../node/network/maintainers/draft.ts'
import { loadOrCreateIdentity } from '../../../node/network/p2p/identity.ts'
import type { NodePlan } from '../../local/plan.ts'
import { startDht } from './public-dht.ts'

export const MAINTAINERS = ['anna', 'ben', 'clara', 'dora', 'emil'] as const
const DAY_MS = 86_400_000

/** The directory that holds the keys and files of a testnet's maintainers. */
export const maintainersDir = (dir: string): string => join(dir, 'maintainers')

/** Returns a maintainer's public key, generating the key if needed. */
export const maintainerKeyOf = (dir: string, name: string): string =>
  loadOrCreateIdentity(join(maintainersDir(dir), `${name}.key`)).peer

/** Whether a node has a public address. The role `meeting-point` is a bootstrap node and relay. */
export const isPublic = ({ role }: NodePlan): boolean => role === 'meeting-point'

/** The peer ID and address at which others dial a public node. Generates its key if it has not started yet. */
export function bootstrapEntryOf({ dataDir, address }: NodePlan): { peer: string; address: string } {
  return { peer: loadOrCreateIdentity(join(dataDir, 'identity.key')).peer, address: `${address}:4101` }
}

/**
 * Creates the network. All public nodes except the last are bootstrap nodes. Every node gets the network file that
 * would ship with Swarm, and no bootstrap address.
 */
export async function createOpenNetwork(nodes: readonly NodePlan[], dir: string): Promise<void> {
  const folder = maintainersDir(dir)
  // An earlier run with --keep may have left files behind.
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  const keys = MAINTAINERS.map((name) => loadOrCreateIdentity(join(folder, `${name}.key`)))
  const seeds = nodes.filter(isPublic).slice(0, -1).map(bootstrapEntryOf)
  const draft = { ...EMPTY_DRAFT, keepers: keys.map(({ peer }) => peer), threshold: 3, seeds }
  const madeAt = Date.now()
  const unsignedFile = makeFile(draft, { madeAt, endsAt: madeAt + 365 * DAY_MS }, { network: 'open' })
  const firstFilePath = join(folder, 'open-1.network')
  writeFileSync(firstFilePath, packFile(keys.slice(0, 3).reduce(signFile, unsignedFile)))
  const dhtNodes = await startDht(nodes.filter(isPublic))
  for (const { env } of nodes)
    Object.assign(env, {
      SWARM_NETWORK: 'open',
      SWARM_NETWORK_FILE: firstFilePath,
      SWARM_DHT_NODES: dhtNodes.join(),
      SWARM_MDNS: 'false'
    })
}
