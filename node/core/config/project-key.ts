/**
 * A project key, as printed by `swarm project add`. An ephemeral machine such as a CI runner starts a node with its own
 * peer key, and uses the project key to prove to the owner's friends that it works for the project.
 */
import * as z from 'zod'
import { networkAccessSchema } from '../state/schemas.ts'
import { pastedToken } from '../text/pasted.ts'

const KEY_PREFIX = 'swarm-project-'
/** The length is bounded because a GitHub secret can be at most 48 kB. */
const PATTERN = /^swarm-project-[\w-]{1,40000}$/

/** The prefix of the warning that no provider accepts this node's project key. */
export const PROJECT_REJECTED_WARNING = 'no machine takes jobs of the project'

const ProjectKeySchema = z.object({
  /** The seed of the project's signing key, which vouches for each new node. */
  seed: z.base64url(),
  /** The project's permissions, as signed by the owner: see `node/jobs/projects/grant.ts`. */
  grant: z.string(),
  signature: z.base64url(),
  network: z.string(),
  /** Set if the network is private. */
  secret: networkAccessSchema().optional(),
  /** The owner's and friends' machines, with their last known addresses. */
  machines: z.array(z.object({ peer: z.string(), addrs: z.array(z.string()) }))
})
export type ProjectKey = z.infer<typeof ProjectKeySchema>

export function writeProjectKey(key: ProjectKey): string {
  return `${KEY_PREFIX}${Buffer.from(JSON.stringify(key)).toString('base64url')}`
}

/** Returns undefined if the key is malformed or truncated. */
export function readProjectKey(text: string): ProjectKey | undefined {
  const token = pastedToken(text)
  if (!PATTERN.test(token)) return undefined
  try {
    return ProjectKeySchema.parse(JSON.parse(Buffer.from(token.slice(KEY_PREFIX.length), 'base64url').toString()))
  } catch {
    return undefined
  }
}

/** The project's bootstrap nodes, as multiaddrs with peer IDs. A hole-punched UDP address cannot be dialed. */
export function projectBootstrapAddresses({ machines }: ProjectKey): string[] {
  return machines.flatMap(({ peer, addrs }) =>
    addrs.filter((address) => !address.includes('/udp/')).map((address) => `${address}/p2p/${peer}`)
  )
}
