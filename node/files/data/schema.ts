/** API schemas of named datasets and the dataset cache. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'
import { SetProgressSchema } from './progress.ts'

export const DataSchema = z.object({
  name: z.string(),
  path: z.string().describe('absolute path of its file or directory'),
  problem: z.string().describe('what is wrong with it, or empty'),
  ...all(Count, 'addedAt', 'sizeBytes', 'files'),
  state: z
    .enum(['ready', 'changed', 'missing'])
    .describe('`changed`: files have changed, and the next run hashes them again'),
  only: z.string().optional().describe('the providers that may receive it; absent for anyone')
})

export const CacheSchema = z.object({ usedBytes: Count, maxBytes: Count })

/**
 * `widerJobs` lists the jobs that were submitted before the dataset got its `only` rule, and that allow providers which
 * the rule excludes.
 */
export const DataAddedSchema = DataSchema.extend({
  widerJobs: z
    .array(z.object({ job: z.string(), name: z.string(), isStopped: z.boolean() }))
    .optional()
    .describe('jobs submitted before the rule that allow providers which it excludes')
})

export const DataListSchema = z.object({ sets: z.array(DataSchema), cache: CacheSchema })

export const JobDataSchema = z.object({
  name: z.string(),
  path: z.string().describe("absolute path on the requester's disk"),
  sizeBytes: Count,
  members: z.array(
    z.object({
      peer: z.string(),
      name: z.string(),
      progress: SetProgressSchema.extend({ name: z.string() }).optional()
    })
  )
})
/** A dataset of a job, with the progress of each member that replied. */
export type JobDataView = z.infer<typeof JobDataSchema>
