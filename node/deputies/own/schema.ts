/** The API schemas of this user's deputy. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { DeputyReportSchema, NamedWorkSchema } from '../report.ts'
import { TermsSchema } from '../wire.ts'

const HostSchema = z.object({ peer: z.string(), name: z.string() })
export type Host = z.infer<typeof HostSchema>

const LostWorkSchema = NamedWorkSchema.extend({ hasEnded: z.boolean().describe('whether only its result was lost') })
export type LostWork = z.infer<typeof LostWorkSchema>

export const LoginAnswersSchema = z
  .strictObject({ bucket: z.boolean(), hub: z.boolean(), registry: z.boolean() })
  .partial()
  .describe("whether the host may get the user's bucket keys, hub token and registry logins, for work that needs them")
export type LoginAnswers = z.infer<typeof LoginAnswersSchema>
export type LoginKind = keyof LoginAnswers

export const LogoutSchema = z.object({
  removed: z.boolean(),
  deputyHosts: z
    .array(HostSchema.extend({ isConfirmed: z.boolean().describe('if not, the node keeps asking') }))
    .optional()
    .describe("the hosts that were asked to delete all logins of the user's deputy")
})
export type LoggedOutHost = NonNullable<z.infer<typeof LogoutSchema>['deputyHosts']>[number]

export const DeputySchema = z.object({
  host: HostSchema,
  since: Count.describe('when the user chose this host'),
  state: z
    .enum(['running', 'idle', 'silent', 'refused'])
    .describe('`silent` and `refused` describe the host; the report is then that of `seenAt`'),
  why: z.string().optional().describe('what the host said, or why it cannot be reached'),
  seenAt: Count.describe('when the host last responded'),
  logins: LoginAnswersSchema.optional(),
  terms: TermsSchema.optional(),
  usedBytes: Count.optional(),
  report: DeputyReportSchema.optional(),
  deletedAt: Count.optional().describe(
    'when this node last found that the host had deleted the deputy and its audit trail'
  ),
  lost: z.array(LostWorkSchema).optional().describe('what was deleted with it, until the user chooses the host again'),
  warnings: z.array(z.string()).describe('about results that will be deleted soon, and work that was lost')
})
export type DeputyView = z.infer<typeof DeputySchema>

export const HostOfferSchema = HostSchema.extend({
  terms: TermsSchema.optional().describe('present if it would run a deputy for this user'),
  why: z.string().optional().describe('why it would not')
})
export type HostOffer = z.infer<typeof HostOfferSchema>

export const OwnDeputySchema = z.object({
  deputy: DeputySchema.optional().describe('absent if the user has none'),
  untoldHosts: z.array(HostSchema).optional().describe('former hosts that have not deleted their deputy yet')
})
export const HostOffersSchema = z.object({ hosts: z.array(HostOfferSchema) })
export const DeputyRemovedSchema = z.object({
  host: HostSchema,
  isDeleted: z.boolean().describe('if not, the host deletes it once it can be reached')
})

const HostName = z.string().min(1).max(200).describe("a machine's name or peer ID")
export const UseDeputySchema = z.object({ host: HostName })
const WaitMs = z.coerce.number().int().min(0).max(60_000).optional()
export const HostsQuery = z.object({
  host: HostName.optional(),
  waitMs: WaitMs.describe('how long to wait for the machines')
})
export const DeputyQuery = z.object({ waitMs: WaitMs.describe('ask the host, and wait this long for it') })
