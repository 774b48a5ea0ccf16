/** Schemas of steps, and of the request that starts them. */
import * as z from 'zod'
import { StepPhase } from '../../../../protocol/steps/order.ts'
import { StepsState, type StepsView } from '../../../workloads/pipelines/setup.ts'
import { all, AbsolutePath, Count } from './common.ts'
import { FolderSchema, ProgramName, StepJobSchema, SubmitSchema } from './jobs.ts'
import { SYNC_ONLY_IN_JOBS } from '../../../jobs/fields/sync.ts'

export const StepsSubmitSchema = z.object({
  name: ProgramName,
  output: AbsolutePath,
  file: AbsolutePath.optional(),
  steps: z
    .array(
      z
        .object({
          name: ProgramName,
          after: z.array(z.string().min(1).max(64)).max(256).default([]),
          job: StepJobSchema,
          map: z
            .object({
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
    )
    .min(1)
    .max(256)
})

export const StepsSchema: z.ZodType<StepsView> = z.object({
  name: z.string(),
  state: z.enum(StepsState),
  steps: z.array(
    z.object({
      ...all(z.string(), 'name', 'reason', 'doing'),
      after: z.array(z.string()),
      phase: z.enum(StepPhase),
      ...all(z.string().optional(), 'job', 'map', 'provider', 'output'),
      pieces: z.object({ pieces: Count, done: Count, failed: Count }).optional(),
      startedAt: Count.optional(),
      endedAt: Count.optional()
    })
  ),
  output: z.string(),
  openedAt: Count,
  endedAt: Count.optional(),
  note: z.string().optional(),
  warnings: z.array(z.string()).optional(),
  restrictedBy: z.array(z.string()).optional(),
  uploadWarnings: z.array(z.string()).optional(),
  leftOut: z.array(z.string()).optional(),
  version: Count
}) as unknown as z.ZodType<StepsView>

export const StepsListSchema = z.object({ steps: z.array(StepsSchema) })
