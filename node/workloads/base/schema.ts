/** The API fields that all workloads share. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { CostField } from '../../jobs/costs/schema.ts'

export const CommandField = z.array(z.string()).optional().describe('the command that it runs')

export const DamagedField = z
  .array(z.object({ name: z.string(), message: z.string() }))
  .optional()
  .describe('what cannot be read or resumed, with the cause and the next step; absent if there is none')

export const WorkloadSchema = z.object({
  name: z.string(),
  openedAt: Count,
  version: Count.describe('increases with each change; pass it as `since` to wait for the next'),
  cost: CostField,
  restrictedBy: z.array(z.string()).optional().describe('on submission: the rules that restrict its providers'),
  uploadWarnings: z
    .array(z.string())
    .optional()
    .describe('warnings about uploaded content, such as a local path in a file'),
  leftOut: z.array(z.string()).optional().describe('on submission: what was not uploaded, and why')
})
