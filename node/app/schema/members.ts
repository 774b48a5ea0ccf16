/** Schemas of requests about a managed network. */
import * as z from 'zod'
import { keyOfPeer } from '../../../protocol/network/file-wire.ts'
import { END_OF_TIME, MAX_GPU_LIMIT, MEMBER_NAME } from '../../../protocol/network/members/records.ts'
import { Count } from '../../core/schema.ts'
import { NETWORK_ID } from '../../core/state/secrets-file.ts'
import { DAY_MS, MINUTE_MS } from '../../core/text/duration.ts'
import { nameKey } from '../../core/text/only.ts'

const Name = z
  .string()
  .max(128)
  .refine((name) => MEMBER_NAME.test(nameKey(name)), { error: '1 to 32 letters, digits, dots, dashes or underscores' })
const Peer = z.string().refine((peer) => keyOfPeer(peer) !== undefined, { error: 'a peer ID' })
const RecoveryKey = z.string().max(65_536).describe('the node uses it once, and does not store it')

export const MemberInviteSchema = z.object({ name: Name, expiresAt: Count.max(END_OF_TIME) })

export const AdminChangeSchema = z.object({
  who: z.string().min(1).max(128),
  isAdmin: z.boolean(),
  recoveryKey: RecoveryKey,
  discardSince: Count.optional().describe('discards what a dropped admin signed after this time'),
  dryRun: z.boolean().optional().describe('only reports what would change')
})

export const LimitChangeSchema = z
  .strictObject({
    name: z.string().min(1).max(128).optional().describe('the person whose exception `gpus` is'),
    gpus: z
      .union([Count.max(MAX_GPU_LIMIT), z.enum(['none', 'default'])])
      .optional()
      .describe('how many one person may hold at a time; `default` ends an exception'),
    maxTimeMs: z.union([Count.min(MINUTE_MS).max(365 * DAY_MS), z.literal('none')]).optional()
  })
  .refine(({ gpus, maxTimeMs }) => (gpus ?? maxTimeMs) !== undefined, { error: 'give gpus or maxTimeMs' })

export const FoundingSchema = z.object({
  recoveryKey: RecoveryKey,
  name: Name,
  members: z.array(z.object({ peer: Peer, name: Name })).max(10_000)
})

export const FollowSchema = z.object({ id: z.string().regex(NETWORK_ID, { error: '32 hexadecimal digits' }) })
