/** API schema of what a job or workload costs. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'

export const CostSchema = z.object({
  currency: z.string().optional().describe('absent for credits'),
  spentMicro: Count.describe('the cost so far, in millionths'),
  microPerHour: Count.describe('the hourly cost of the leases that run now'),
  isEstimate: z.literal(true).optional().describe('set until every lease has its receipt'),
  limitLastsMs: Count.optional().describe(
    'for a running workload: the time that the rest of the monthly limit pays for, at the rate of all jobs'
  )
})

export const CostField = z
  .array(CostSchema)
  .optional()
  .describe('its cost over all leases, with one entry for credits and for each currency; absent if it was free so far')
