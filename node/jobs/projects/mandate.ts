/** What makes a deputy the same person as its user: a project key, and a copy of her friends, bans and settings. */
import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import { readProjectKey } from '../../core/config/project-key.ts'
import { BanViewSchema, FriendSchema, MachineSchema } from '../people/schema.ts'

export const MandateSchema = z.object({
  /** A project key, with which the deputy's node starts. */
  key: z.string(),
  friends: z.array(FriendSchema),
  bans: z.array(BanViewSchema),
  /** Her machines, with the one that issued the mandate. */
  own: z.array(z.string()),
  /** The `member:NAME` of each machine of a managed network. A deputy itself knows only those that it has met. */
  members: z.record(z.string(), z.string()).optional(),
  /** The network of each `member:NAME` that she has used. */
  memberNetworks: z.record(z.string(), z.string()),
  /** Whether her lists were restored after damage, and she has yet to confirm them. */
  isUnconfirmed: z.boolean(),
  only: z.string(),
  strict: z.boolean(),
  /** The name of her node. */
  name: z.string(),
  /** The name that she agreed to show in the queue. */
  shownName: z.string().optional(),
  /** Other nodes through which the deputy can join the network. */
  bootstrap: z.array(MachineSchema)
})
export type Mandate = z.infer<typeof MandateSchema>

/** A node enters its network only when it starts. After an upgrade to a managed one, the old secret is of no use. */
export function needsRestart(running: Mandate, next: Mandate): boolean {
  if (running.key === next.key) return false
  return !isDeepStrictEqual(readProjectKey(running.key)?.secret, readProjectKey(next.key)?.secret)
}

export interface Mandates {
  /** On the user's node. The first call creates the key, and later calls bring its mandate up to date. */
  issue: () => Mandate
  /** On the user's node. Revokes the key, if there is one, at every machine that may have seen it. */
  revoke: () => Promise<void>
  /** On the user's node. Called when her friends, bans or settings change. Returns a function that unsubscribes. */
  onChange: (listener: () => void) => () => void
  /** On the deputy's node. Takes effect at once, also for waiting work. Until the first call, jobs go nowhere. */
  adopt: (mandate: Mandate) => Promise<void>
}
