/** What a deputy tells its host and its user about its work. The host stores it, so that an idle deputy stays off. */
import * as z from 'zod'
import { Count } from '../core/schema.ts'

export const UncollectedSchema = z.object({
  kind: z.enum(['job', 'map', 'study', 'pipeline']),
  id: z.string().max(200).describe("the job's ID, or the workload's name"),
  name: z.string().max(200),
  deletesAt: Count.describe('when the deputy deletes the result')
})
export type Uncollected = z.infer<typeof UncollectedSchema>

export const NamedWorkSchema = UncollectedSchema.omit({ deletesAt: true }).extend({
  kind: z.enum([...UncollectedSchema.shape.kind.options, 'service'])
})
export type NamedWork = z.infer<typeof NamedWorkSchema>

export const DeputyReportSchema = z.object({
  at: Count.describe("when the deputy wrote it, by the host's clock"),
  peer: z.string().max(128).describe("the deputy's peer ID"),
  isBusy: z.boolean().describe('whether work waits or runs, as a service does until it is stopped'),
  isReceiving: z.boolean().optional().describe("whether a job's result is on its way to the deputy"),
  unfinished: z.array(NamedWorkSchema).optional().describe('the work that waits or runs'),
  nextDeletionAt: Count.optional().describe('when the next result is due, collected or not'),
  uncollected: z
    .array(UncollectedSchema)
    .describe('results that have not been downloaded, or were deleted before that'),
  list: z.unknown().describe('its newest jobs and workloads, unchecked, since it may have another release')
})
export type DeputyReport = z.infer<typeof DeputyReportSchema>
