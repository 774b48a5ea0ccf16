/** Schemas of requests about friends, bans, privacy, project keys and join tokens. */
import * as z from 'zod'
import { only } from '../../jobs/fields/kinds.ts'
import { apiSchema } from '../../jobs/fields/schema.ts'
import { FRIEND_NAME } from '../../core/text/only.ts'
import { AbsolutePath } from './common.ts'
import { Count } from '../../core/schema.ts'

const Name = z.string().regex(FRIEND_NAME, { error: '1 to 32 letters, digits, dots, dashes or underscores' })
/** A friend's name, or a peer id. */
const FriendOrPeerId = z.string().min(1).max(128)

export const FriendInviteSchema = z.object({ name: Name, expiresAt: Count })
export const FriendJoinSchema = z.object({ invitation: z.string().max(16_384), name: Name.optional() })
export const WhoParam = z.object({ who: FriendOrPeerId })
/** With `endJobs`, the banned user's jobs on this machine are asked to stop too. */
export const BanSchema = z.object({
  who: FriendOrPeerId,
  endJobs: z.boolean().default(false),
  wholePerson: z.boolean().optional().describe('`who` is a peer ID; ban the person whose machine or CI runner it is')
})

export const PersonSchema = z.object({
  name: z.string().describe("member:NAME, a friend's name, or else a peer ID"),
  peers: z.array(z.string()),
  allow: z.array(z.string()).describe('the entries that stand for this person in the setting `allow`')
})

export const OwnMachinesSchema = z.object({
  machines: z.array(z.object({ peer: z.string(), friend: z.string().optional() }))
})

export const SecretsAllowSchema = z.strictObject({
  allow: z.array(z.string().regex(/^[0-9a-f]{32}$/)).describe('the `id` of each entry of `secrets` in an `ERR_SECRET`')
})
export const AllowedSecretsSchema = z.object({ allowed: z.array(z.string()) })

export const PrivacyChangeSchema = z.strictObject({ only: apiSchema(only) })
/** `only` restricts which providers may run jobs. It is empty until the owner sets it. */
export const PrivacySchema = z.object({ only: z.string() })

/**
 * The jobs to check for data exposure: those without an `only` rule. `variables` lists environment variable names.
 * `inputs` are a map's inputs, relative to `from`.
 */
export const PrivacyCheckSchema = z.object({
  callerOnly: z.string().optional().describe("the caller's SWARM_ONLY; the check fails if the node would ignore it"),
  jobs: z.array(
    z.object({
      variables: z.array(z.string()).default([]),
      data: z.array(z.object({ name: z.string(), path: z.string().optional() })).default([]),
      inputs: z.array(z.string()).default([]),
      from: AbsolutePath.default('/')
    })
  )
})
export const ExposureSchema = z.object({ warning: z.string().optional() })

/** `unitMs` is the project's quota of GPU time on each machine. */
export const ProjectAddSchema = z.object({ name: Name, unitMs: Count.positive(), endsAt: Count })

/** With `mine`, machines that join with this token match `--only mine`. */
export const TokenCreateSchema = z.object({
  expiresAt: Count.max(8.64e15),
  mine: z.boolean().default(false),
  attested: z.boolean().optional()
})
