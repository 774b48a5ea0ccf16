/** The API's list of jobs. */
import * as z from 'zod'
import { JobSchema } from '../../jobs/job-schema.ts'

export const JobsSchema = z.object({
  jobs: z.array(JobSchema),
  next: z.string().optional().describe('set if older jobs match too: pass it as `before` for the next page')
})
