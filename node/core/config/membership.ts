/**
 * The state that a node saves when it is started with a join token: which owner it provides for, and how to reach that
 * owner.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type * as z from 'zod'
import { replaceFileSync } from '../disk/replace-file.ts'
import { rosterSchema, SCHEMAS, type Stored } from '../state/schemas.ts'
import { parseState } from '../state/parse.ts'

/** These variables are not settings, because a flag would show up in `ps`, and config.json is included in backups. */
export const TOKEN_VARIABLE = 'SWARM_JOIN_TOKEN'
export const TOKEN_FILE_VARIABLE = 'SWARM_JOIN_TOKEN_FILE'

export const RosterSchema = rosterSchema()
export type Roster = z.infer<typeof RosterSchema>

export type Membership = Stored<'membership'>

export function membershipFile(dataDir: string): string {
  return join(dataDir, 'owner.json')
}

/** Undefined if the file is missing or damaged. A start refuses the latter, unless it has a token to join again. */
export function readMembership(dataDir: string): Membership | undefined {
  const file = membershipFile(dataDir)
  return existsSync(file) ? parseState(readFileSync(file), SCHEMAS.membership()) : undefined
}

export function saveMembership(dataDir: string, membership: Membership): void {
  replaceFileSync(membershipFile(dataDir), `${JSON.stringify(membership, null, 2)}\n`)
}

/** The membership, unless the node has moved to another network. */
export function membershipIn({ dataDir, network }: { dataDir: string; network: string }): Membership | undefined {
  const membership = readMembership(dataDir)
  return membership?.network === network ? membership : undefined
}
