/** The API schema of a workload's row in the job list. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { CostField } from '../../jobs/costs/schema.ts'
import { PARENT_KINDS } from '../../jobs/parent.ts'

export const ParentSchema = z.object({ kind: z.enum(PARENT_KINDS), name: z.string() })

export const WorkloadRowSchema = ParentSchema.extend({
  state: z
    .string()
    .describe('its own state, as its own route reports it, `damaged`, or `removed` if only its jobs are left'),
  note: z.string().describe('what it waits for or why it ended, or empty'),
  progress: z
    .object({ done: Count, failed: Count, total: Count })
    .optional()
    .describe('its ready replicas, or its finished pieces, trials or steps; absent once it is removed'),
  command: z.array(z.string()).describe('empty for a pipeline and for a removed map'),
  steps: z.array(z.string()).optional().describe('the names of the steps of a pipeline'),
  providers: z.array(z.string()).describe('names of the providers that run its jobs now'),
  submittedAt: Count.describe('once it is removed: when its last job was submitted'),
  lastJobAt: Count.optional().describe('when its last job was submitted, which gives its place in the list'),
  endedAt: Count.optional(),
  cost: CostField
})
