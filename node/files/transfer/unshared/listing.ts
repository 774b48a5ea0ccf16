/** The files that a member has returned, and where its program wrote them. */
import * as z from 'zod'
import type { ArchiveEntry } from '../../archive/names.ts'

/** `output` is `$SWARM_OUTPUT`, and `work` the working directory. A result has the files of both side by side. */
export const AreaSchema = z.enum(['output', 'work'])

export interface ListedFile {
  path: string
  sizeBytes: number
  /** Absent if the archive names no area. */
  area?: z.infer<typeof AreaSchema> | undefined
}

/** The packer names each area in the comment of its first entry. */
export function listingOf(entries: readonly ArchiveEntry[]): ListedFile[] {
  let area: ListedFile['area']
  return entries.flatMap(({ type, path, sizeBytes, comment }) => {
    if (comment !== undefined) area = AreaSchema.safeParse(comment).data
    return type === 'file' ? { path, sizeBytes, area } : []
  })
}
