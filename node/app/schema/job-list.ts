/** The API's list of jobs. */
import * as z from 'zod'
import { JobSchema } from '../../jobs/job-schema.ts'
import { ParentSchema, WorkloadRowSchema } from '../../workloads/list/schema.ts'
import { JobParam } from './common.ts'
import { JobsQuery } from './jobs.ts'

/** The pagination cursor (`next`) of a grouped list. It is not a job ID, because the last row may be a workload. */
const ROW_CURSOR = /^\d{1,15}:[\w./-]{1,64}$/

export const JobListQuery = JobsQuery.extend({
  before: z.string().optional(),
  parent: z
    .string()
    .max(64)
    .optional()
    .describe('only the jobs of this service, map, study or pipeline: `NAME` or `KIND/NAME`'),
  group: JobsQuery.shape.plans.describe(
    'list each workload as one entry of `workloads`, in place of its jobs; `limit` counts both lists together'
  )
}).refine(
  ({ before, group, parent }) =>
    before === undefined ||
    (group === true && parent === undefined ? ROW_CURSOR.test(before) : JobParam.shape.job.safeParse(before).success),
  { path: ['before'], error: 'must be the `next` of the previous page' }
)

export const JobsSchema = z.object({
  jobs: z.array(JobSchema.extend({ parent: ParentSchema.optional().describe('the workload that started it') })),
  workloads: z
    .array(WorkloadRowSchema)
    .optional()
    .describe('with `group`: the workloads of this page, or the one that `parent` names'),
  next: z.string().optional().describe('set if older jobs match too: pass it as `before` for the next page')
})
