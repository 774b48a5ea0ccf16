/** Schemas of a search for providers. */
import * as z from 'zod'
import { Needs } from './common.ts'

export const ProviderQuerySchema = z.object({
  needs: Needs,
  limit: z.number().int().positive().max(1024).optional(),
  /** Measures the units of those that are not known yet. */
  measure: z.boolean().optional()
})
