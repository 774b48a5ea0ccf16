/** API schemas of managed networks. */
import * as z from 'zod'
import { LIMIT_RULES } from '../../../protocol/network/members/records.ts'
import { Count } from '../../core/schema.ts'

export const MembershipSchema = z.object({
  id: z.string().describe("the network's ID, which is no secret"),
  role: z
    .enum(['member', 'newcomer', 'provider', 'runner', 'none'])
    .describe('`newcomer` waits for its admin, `provider` has a join token, and `runner` a project key'),
  name: z.string().optional().describe("this machine's person, as an admin signed it"),
  isAdmin: z.boolean(),
  problem: z.string().optional().describe('why it is not in the network'),
  isRefused: z.literal(true).optional().describe('waiting does not solve the problem')
})

const SignerFields = { by: z.string().describe("the admin's peer ID"), byName: z.string() }

const MayBeOutdated = z
  .boolean()
  .describe('this node reaches no other member, so it may not know of later admissions and removals')

const MemberMachineSchema = z.object({
  peer: z.string(),
  name: z.string().describe('its person'),
  isAdmin: z.boolean(),
  enforces: z
    .boolean()
    .describe('false if it was carried over by an upgrade, and has not been seen to follow; it then enforces nothing'),
  admittedAt: Count,
  ...SignerFields
})

export const MembersSchema = z.object({
  members: z.array(MemberMachineSchema).describe('one entry for each machine'),
  invitations: z.array(z.object({ name: z.string(), expiresAt: Count, ...SignerFields })).describe('the open ones'),
  removed: z.array(z.object({ peer: z.string(), name: z.string(), removedAt: Count, ...SignerFields })),
  mayBeOutdated: MayBeOutdated
})

const NamedMachineSchema = z.object({ peer: z.string(), name: z.string() })

const ChangedMachineSchema = NamedMachineSchema.extend({
  machine: z.string().describe('what it calls itself; empty if unknown')
})

export const MembersChangedSchema = z.object({
  machines: z
    .array(ChangedMachineSchema)
    .describe('the machines that it changed; `name` is empty for one that was never a member'),
  invitations: Count.describe('how many open invitations ended'),
  confirmed: Count.describe('how many other machines have the change'),
  unconfirmed: z
    .array(ChangedMachineSchema.extend({ reason: z.enum(['unreachable', 'outdated']) }))
    .describe('an unreachable machine learns it from any informed member; an outdated one enforces nothing')
})

const LimitValue = z.union([Count, z.literal('none')])

const CurrentLimitsSchema = z.object({
  gpus: LimitValue.describe('how many GPUs one person may hold at a time'),
  maxTimeMs: LimitValue.describe('the longest time limit of a job'),
  exceptions: z.array(z.object({ name: z.string(), gpus: LimitValue }))
})

export const LimitsSchema = CurrentLimitsSchema.extend({ mayBeOutdated: MayBeOutdated })

export const LimitsChangedSchema = CurrentLimitsSchema.extend(
  MembersChangedSchema.pick({ confirmed: true, unconfirmed: true }).shape
)

const DecisionSchema = z.object({
  action: z.enum(['admitted', 'removed', 'limited']),
  name: z.string().describe("empty for everybody's limit"),
  limit: z
    .object({ rule: z.enum(LIMIT_RULES), value: z.union([LimitValue, z.literal('default')]) })
    .optional()
    .describe('what `limited` has set'),
  at: Count
})

const MemberDecisionSchema = DecisionSchema.extend({
  machines: z.array(z.string()).describe('peer IDs; empty for a limit, and for a removal that ended only invitations'),
  ...SignerFields
})

export const MemberDecisionsSchema = z.object({
  decisions: z.array(MemberDecisionSchema).describe('each comes after those that its admin knew of'),
  mayBeOutdated: MayBeOutdated
})

export const AdminsChangedSchema = MembersChangedSchema.extend({
  kept: z.array(DecisionSchema).describe('the decisions of a dropped admin that stay valid, the latest first'),
  discarded: z.array(DecisionSchema),
  returning: z.array(ChangedMachineSchema).describe('removed machines that become members again'),
  leaving: z.array(ChangedMachineSchema).describe('members whose admission is discarded')
})

const UpgradeOfferSchema = z.object({
  id: z.string(),
  admins: z.array(NamedMachineSchema.extend({ friend: z.string().optional() })),
  name: z.string().optional().describe('the name under which it lists this machine; absent if it does not'),
  unlisted: z.array(z.string()).describe('connected peers that following would disconnect')
})

export const UpgradePlanSchema = z.object({
  machines: z
    .array(
      NamedMachineSchema.extend({
        machine: z.string().describe('what the machine calls itself'),
        isVerified: z.boolean().describe("whether `name` is your own or a friend's, and not the machine's claim"),
        isOutdated: z.boolean().describe('it has not said whether it joined with a token')
      })
    )
    .describe('the other known machines that can become members; `name` is empty for your own'),
  tokens: z.array(z.string()).describe("this node's join tokens, which end"),
  projects: z.array(z.string()).describe("this node's project keys, which end"),
  offers: z.array(UpgradeOfferSchema).describe('upgrades that connected nodes have made')
})

export type Membership = z.infer<typeof MembershipSchema>
export type MembersView = z.infer<typeof MembersSchema>
export type LimitsView = z.infer<typeof LimitsSchema>
export type LimitsChanged = z.infer<typeof LimitsChangedSchema>
export type MemberDecision = z.infer<typeof MemberDecisionSchema>
export type ChangedMachine = z.infer<typeof ChangedMachineSchema>
export type MembersChanged = z.infer<typeof MembersChangedSchema>
export type AdminsChanged = z.infer<typeof AdminsChangedSchema>
export type UpgradePlan = z.infer<typeof UpgradePlanSchema>
