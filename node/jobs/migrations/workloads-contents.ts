/** Maps and steps of 0.4.0 and 0.5.0 stored their requirements and dataset digests beside their job, not in it. */
import * as z from 'zod'
import { jobInAddress } from '../../files/data/address.ts'
import { isHubAddress } from '../../files/models/address.ts'

export const JobWithContents = z.object({
  job: z.object({
    requirements: z.string().optional(),
    requirementsText: z.string().optional(),
    data: z.array(z.object({ listing: z.string().optional() })).optional()
  }),
  /** `data` has each dataset's name, and its digest or an address that pins its content. */
  contents: z.object({ requirements: z.string(), data: z.array(z.tuple([z.string(), z.string()])) }).optional()
})

export function moveContentsIntoJob(stored: z.infer<typeof JobWithContents>): void {
  const { job, contents } = stored
  if (contents === undefined) return
  for (const [index, dataset] of (job.data ?? []).entries()) {
    const content = contents.data[index]?.[1] ?? ''
    if (!isHubAddress(content) && jobInAddress(content) === undefined) dataset.listing = content
  }
  if (job.requirements !== undefined) job.requirementsText = job.requirements && contents.requirements
  delete stored.contents
}
