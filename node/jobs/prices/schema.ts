/** The price fields in the API views of jobs and workloads. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'

export const PRICE_FIELDS = {
  prices: z
    .array(
      z.object({
        currency: z.string().optional().describe('absent for credits'),
        lowestMicro: Count,
        highestMicro: Count
      })
    )
    .optional()
    .describe(
      'what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered'
    ),
  unitsPerJob: z
    .number()
    .int()
    .optional()
    .describe('how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one'),
  isPriceCeiling: z
    .boolean()
    .optional()
    .describe('whether no higher price is accepted; false if a limit of the user applies instead'),
  maxCostMicro: Count.optional().describe('its own cost limit, in millionths of `limitUnit`'),
  limitUnit: z.string().optional().describe('`credits` or the currency of its own limits; it spends nothing else')
}
