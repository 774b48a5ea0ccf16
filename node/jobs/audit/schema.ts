/** API schemas of the audit trail. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { ReceiptSchema } from '../job-schema.ts'
import { KnownAsSchema } from '../people/schema.ts'

/**
 * `deferred`: the job or its result is still needed. `open`: requested, with no final response. `shared`: confirmed,
 * except for content that another requester also uploaded there.
 */
export const DELETION_STATES = ['not-requested', 'deferred', 'open', 'shared', 'confirmed'] as const

/** Content that a provider did not delete, with the reason. */
const RemainingSchema = z.object({
  kind: z.enum(['data', 'environment']),
  digest: z.string(),
  reason: z.enum(['other-requester', 'in-use'])
})

/** A holder is a provider that was awarded a job, and so could have received its content. */
export const HolderSchema = z.object({
  peer: z.string(),
  name: z.string().describe('as the provider claims'),
  region: z.string().describe('as the provider claims'),
  relation: z.enum(['mine', 'friend', 'stranger', 'unknown']).describe('at its first award'),
  isNetworkMember: z.boolean().optional().describe('true in a private network, where `stranger` means another member'),
  attestedImage: z.string().optional().describe('the image that it had proved with a TPM quote at its first award'),
  role: z.enum(['member', 'spare']).describe('a spare got an award but no commit'),
  attempts: z.array(Count),
  fromAt: Count,
  confirmedAt: Count.optional().describe('when this node received the final deletion statement'),
  statement: z.object({ text: z.string(), signature: z.string() }).optional(),
  remaining: z.array(RemainingSchema).optional()
})

export const HolderViewSchema = HolderSchema.extend({
  job: z.string(),
  jobName: z.string(),
  jobEndedAt: Count.optional(),
  digest: z
    .string()
    .optional()
    .describe("of the dataset's manifest; absent if the job had it in another form, such as in its working directory"),
  isFromHistory: z.boolean().describe('the job is older than the audit trail, so it may have had more holders'),
  deletion: z.enum(DELETION_STATES),
  reason: z.string().describe('why the deletion is deferred or open; it can quote the provider')
})

export const AuditNamesSchema = z.object({ datasets: z.array(z.object({ name: z.string() })) })

export const JobHoldersSchema = z.object({ holders: z.array(HolderViewSchema) })

export const DatasetTrailSchema = z.object({
  name: z.string(),
  sinceAt: Count.describe('the trail is complete for jobs since this time'),
  gaps: z
    .array(z.object({ fromAt: Count, untilAt: Count }))
    .optional()
    .describe('set if the node was restored from a backup'),
  holders: z.array(HolderViewSchema.extend({ knownAs: KnownAsSchema, receipts: z.array(ReceiptSchema) }))
})
export type DatasetTrailJson = z.infer<typeof DatasetTrailSchema>
