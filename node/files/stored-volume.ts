/** A volume, as a provider reports it to the requester that owns it. */
import * as z from 'zod'

export const StoredVolume = z.object({
  name: z.string().regex(/^[\w.@-]{1,64}$/),
  sizeBytes: z.int().min(0),
  usedAt: z.int().min(0).max(8.64e15),
  /** How many running jobs have it mounted. */
  jobs: z.int().min(0)
})
export type StoredVolume = z.infer<typeof StoredVolume>
