/** What a node that was started with a join token keeps of it: whose provider it is, and how it reaches her. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { replaceFileSync } from '../disk/replace-file.ts'
import { fieldsIn } from '../text/json.ts'

/** They are not settings, because a flag shows in `ps`, and config.json goes into backups. */
export const TOKEN_VARIABLE = 'SWARM_JOIN_TOKEN'
export const TOKEN_FILE_VARIABLE = 'SWARM_JOIN_TOKEN_FILE'

const Peers = z.array(z.string().max(128))

/** Whom the owner wants her providers to serve. */
export const RosterSchema = z.object({ name: z.string().max(64), own: Peers, friends: Peers, banned: Peers })
export type Roster = z.infer<typeof RosterSchema>

const MembershipSchema = z.object({
  /** The token's id. */
  token: z.string(),
  owner: z.string(),
  network: z.string(),
  /** Of a private network. It stays out of networks.json, from which `swarm network` prints invitations. */
  secret: z.base64url().optional(),
  bootstrap: z.array(z.string()),
  /** The token's secret, until the owner has exchanged it for a pass. */
  key: z.string().optional(),
  /** The owner's signature for this node's peer id. It is of no use to other machines. */
  pass: z.string().optional(),
  roster: RosterSchema.optional()
})
export type Membership = z.infer<typeof MembershipSchema>

export function membershipFile(dataDir: string): string {
  return join(dataDir, 'owner.json')
}

/** Undefined if the file is missing or damaged. */
export function readMembership(dataDir: string): Membership | undefined {
  const file = membershipFile(dataDir)
  return existsSync(file) ? MembershipSchema.safeParse(fieldsIn(readFileSync(file))).data : undefined
}

export function saveMembership(dataDir: string, membership: Membership): void {
  replaceFileSync(membershipFile(dataDir), `${JSON.stringify(membership, null, 2)}\n`)
}

/** The membership, unless the node has moved to another network. */
export function membershipIn({ dataDir, network }: { dataDir: string; network: string }): Membership | undefined {
  const membership = readMembership(dataDir)
  return membership?.network === network ? membership : undefined
}
