/** API schemas of friends and bans. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'

export const MachineSchema = z.object({
  peer: z.string(),
  addrs: z.array(z.string()).describe('its last known addresses, to find it again after a long time')
})

export const FriendSchema = z.object({ name: z.string(), machines: z.array(MachineSchema), sinceAt: Count })

export const BanViewSchema = z.object({
  name: z.string().describe("a friend's name, member:NAME, or else a peer ID"),
  peers: z.array(z.string()).describe('all machines of that person, including those added later'),
  sinceAt: Count
})

export const OpenInvitationSchema = z.object({ name: z.string(), createdAt: Count, expiresAt: Count })

export const PeopleSchema = z.object({
  friends: z.array(FriendSchema),
  bans: z.array(BanViewSchema),
  invitations: z.array(OpenInvitationSchema),
  friendsProviders: z
    .record(z.string(), z.string())
    .optional()
    .describe("the machines and pools of friends' join tokens: the friend's name for each peer ID"),
  yourMachines: z.array(z.string()).optional().describe('your other machines, deputies and CI runners')
})

/** The result of banning a user. */
export const BannedSchema = z.object({
  ban: BanViewSchema,
  running: z.array(z.string()).describe('their jobs that run here'),
  withdrawn: z.array(z.string()).describe('their revoked API keys and invitations to services')
})

/** A counterparty's display name. A self-reported name is marked as unverified. */
export const KnownAsSchema = z
  .string()
  .optional()
  .describe(
    'the other side in bills: a friend, a removed friend, member:NAME in a managed network, or the marked name that a member of a private network claims'
  )
