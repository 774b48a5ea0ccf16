/** Schemas of a search for providers and of its result. */
import * as z from 'zod'
import type { ResourceAdvert } from '../../../../protocol/messages/messages.ts'
import type { ProviderListing, ProviderQueryResult } from '../../../jobs/node.ts'
import { all, Count, Needs, Unit, VersionsSchema } from './common.ts'
import { ListedPoolSchema } from './pools.ts'

export const ProviderQuerySchema = z.object({
  needs: Needs,
  limit: z.number().int().positive().max(1024).optional(),
  /** Measures the units of those that are not known yet. */
  measure: z.boolean().optional()
})

const AdvertSchema: z.ZodType<ResourceAdvert> = z.object({
  type: z.literal('resourceAdvert'),
  ...all(Count, 'seq', 'freeUnits', 'diskMib', 'priceMicroPerGpuHour', 'ttlMs'),
  name: z.string(),
  region: z.string(),
  units: z.array(Unit),
  versions: VersionsSchema,
  addrs: z.array(z.string()),
  notes: z.record(z.string(), z.string())
})

const ListingSchema: z.ZodType<ProviderListing> = z.object({
  peer: z.string(),
  advert: AdvertSchema,
  issuedAt: Count,
  self: z.boolean(),
  known: z.object({ jobs: Count, lost: Count, unitMs: Count, speed: z.number().optional() }).optional(),
  measured: z
    .object({ at: Count, verdict: z.enum(['fits', 'slow', 'busy', 'unknown', 'wrong']), teraflops: z.number() })
    .optional(),
  broken: z
    .object({ peer: z.string(), unit: z.string(), at: Count, forMs: Count, untilAt: Count, proof: z.string() })
    .optional(),
  friend: z.string().optional(),
  roomMs: Count.optional(),
  pool: ListedPoolSchema.optional(),
  poolOf: z.string().optional()
})

export const ProvidersSchema: z.ZodType<ProviderQueryResult> = z.object({
  providers: z.array(ListingSchema),
  seen: Count,
  matched: Count,
  unfit: z.array(z.object({ code: z.string(), count: Count, example: z.string() })),
  failed: z.array(z.string())
})
