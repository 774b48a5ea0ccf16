/** Schemas of the audit trail. */
import * as z from 'zod'
import { DELETION_STATES } from '../../../jobs/audit/holder.ts'
import { all, Count } from './common.ts'
import { ReceiptSchema } from './receipts.ts'

const RemainingSchema = z.object({
  kind: z.enum(['data', 'environment']),
  digest: z.string(),
  reason: z.enum(['other-requester', 'in-use'])
})

const HolderSchema = z.object({
  ...all(z.string(), 'peer', 'name', 'region', 'job', 'jobName', 'reason'),
  relation: z.enum(['mine', 'friend', 'stranger', 'unknown']),
  role: z.enum(['member', 'spare']),
  attempts: z.array(Count),
  digest: z.string().optional(),
  fromAt: Count,
  ...all(Count.optional(), 'jobEndedAt', 'confirmedAt'),
  isFromHistory: z.boolean(),
  deletion: z.enum(DELETION_STATES),
  statement: z.object(all(z.string(), 'text', 'signature')).optional(),
  remaining: z.array(RemainingSchema).optional()
})

export const AuditNamesSchema = z.object({ datasets: z.array(z.object({ name: z.string() })) })
export const JobHoldersSchema = z.object({ holders: z.array(HolderSchema) })
export const DatasetTrailSchema = z.object({
  name: z.string(),
  sinceAt: Count,
  gaps: z.array(z.object(all(Count, 'fromAt', 'untilAt'))).optional(),
  holders: z.array(HolderSchema.extend({ receipts: z.array(ReceiptSchema) }))
})
export type DatasetTrailJson = z.output<typeof DatasetTrailSchema>
