/** Schemas of the request that starts a pipeline. */
import * as z from 'zod'
import { AbsolutePath } from './common.ts'
import { FolderSchema, ProgramName, StepJobSchema, SubmitSchema } from './jobs.ts'
import { SYNC_ONLY_IN_JOBS } from '../../jobs/fields/sync.ts'
import { RANGE_ONLY_IN_JOBS } from '../../jobs/fields/range.ts'
import { TOTAL_ONLY_IN_JOBS } from '../../jobs/fields/total.ts'

/** `without` lists paths to exclude from a step's upload. A map's relative `inputs` are resolved against `from`. */
export const StepsSubmitSchema = z.strictObject({
  name: ProgramName,
  output: AbsolutePath,
  file: AbsolutePath.optional(),
  steps: z
    .array(
      z
        .strictObject({
          name: ProgramName,
          after: z.array(z.string().min(1).max(64)).max(256).default([]),
          job: StepJobSchema,
          map: z
            .strictObject({
              inputs: z.array(z.string().min(1)).min(1),
              chunk: z.number().int().positive().optional(),
              header: z.boolean().optional(),
              from: AbsolutePath
            })
            .optional(),
          dir: FolderSchema.shape.dir,
          without: FolderSchema.shape.without,
          env: SubmitSchema.shape.env
        })
        .refine(({ job, map }) => map === undefined || job.needs.sync === undefined, SYNC_ONLY_IN_JOBS)
        .refine(({ job, map }) => map === undefined || job.needs.maxNodes === undefined, RANGE_ONLY_IN_JOBS)
        .refine(({ job, map }) => map === undefined || job.needs.totalGpus === undefined, TOTAL_ONLY_IN_JOBS)
    )
    .min(1)
    .max(256)
})
