/** What a provider tells a requester about her volumes. */
import * as z from 'zod'

export const StoredVolume = z.object({
  name: z.string().regex(/^[\w.@-]{1,64}$/),
  sizeBytes: z.int().min(0),
  usedAt: z.int().min(0).max(8.64e15),
  /** How many running jobs have it mounted. */
  jobs: z.int().min(0)
})
export type StoredVolume = z.infer<typeof StoredVolume>
