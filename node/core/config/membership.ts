/**
 * The state that a node saves when it is started with a join token: which owner it provides for, and how to reach that
 * owner.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { replaceFileSync } from '../disk/replace-file.ts'
import { tryParseJsonObject } from '../text/json.ts'

/** These variables are not settings, because a flag would show up in `ps`, and config.json is included in backups. */
export const TOKEN_VARIABLE = 'SWARM_JOIN_TOKEN'
export const TOKEN_FILE_VARIABLE = 'SWARM_JOIN_TOKEN_FILE'

const Peers = z.array(z.string().max(128))

/** The peers that the owner's providers should serve or reject. `own` lists the owner's machines. */
export const RosterSchema = z.object({ name: z.string().max(64), own: Peers, friends: Peers, banned: Peers })
export type Roster = z.infer<typeof RosterSchema>

const MembershipSchema = z.object({
  /** The token's id. */
  token: z.string(),
  owner: z.string(),
  network: z.string(),
  /**
   * The secret of a private network. It is not stored in networks.json, from which `swarm network` prints invitations.
   */
  secret: z.base64url().optional(),
  bootstrap: z.array(z.string()),
  /** The token's secret. Kept only until the owner has exchanged it for `pass`. */
  key: z.string().optional(),
  /**
   * The credential that the owner issues to this node: the owner's signature over its peer ID. It is useless on other
   * machines.
   */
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
  return existsSync(file) ? MembershipSchema.safeParse(tryParseJsonObject(readFileSync(file))).data : undefined
}

export function saveMembership(dataDir: string, membership: Membership): void {
  replaceFileSync(membershipFile(dataDir), `${JSON.stringify(membership, null, 2)}\n`)
}

/** The membership, unless the node has moved to another network. */
export function membershipIn({ dataDir, network }: { dataDir: string; network: string }): Membership | undefined {
  const membership = readMembership(dataDir)
  return membership?.network === network ? membership : undefined
}
