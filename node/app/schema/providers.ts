/** Schemas of a search for providers. */
import * as z from 'zod'
import { Needs } from './common.ts'

export const ProviderQuerySchema = z.object({
  needs: Needs,
  limit: z.number().int().positive().max(1024).optional(),
  /** Whether to benchmark the units of providers that have not been measured yet. */
  measure: z.boolean().optional()
})
