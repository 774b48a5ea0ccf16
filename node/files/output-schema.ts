/** API schemas of a job's log and uploaded result. */
import * as z from 'zod'
import { Count } from '../core/schema.ts'

/**
 * The part of a job's log that belongs to one attempt. In `roles`, `head` is the Ray head node, and `driver` is the
 * lead, which starts the program.
 */
export const LogPartSchema = z.object({
  offset: Count.describe("the byte at which the attempt's output starts"),
  members: z.array(z.object({ name: z.string(), index: Count, roles: z.array(z.enum(['head', 'driver'])) }))
})

export const UnsharedField = z
  .object({
    directories: z.array(z.string()).describe('relative to the working directory, which itself is `.`'),
    missingFile: z.string().optional().describe('what the program did not find, although another provider wrote it'),
    warning: z.string().describe('one line with the flag to add')
  })
  .optional()
  .describe('set if providers that could not share a directory used it as if they did')

/** With `--in-place`, the folders of a result and the areas of a backup that have the job's home and its `/tmp`. */
export const OUTSIDE_FOLDERS: readonly string[] = ['swarm-home', 'swarm-tmp']

export const WrittenOutsideSchema = z
  .array(
    z.object({
      path: z.string().max(2048).describe('a top-level file or directory, such as `~/logs` or `/tmp/model.pt`'),
      files: Count,
      sizeBytes: Count
    })
  )
  .min(1)
  .max(50)
export type WrittenOutside = z.infer<typeof WrittenOutsideSchema>

/** For a provider's answer. A malformed list is dropped, since the result matters more. */
export const ReportedOutside = WrittenOutsideSchema.optional().catch(undefined)

export const AppendsSchema = z.array(
  z.object({ name: z.string().max(2048).describe('in the result'), sentBytes: Count.min(1) })
)
export type Appends = z.infer<typeof AppendsSchema>

export const ResultUploadSchema = z.object({
  url: z.string(),
  endpoint: z.string().optional(),
  problem: z.string().optional().describe('why the result is not in the bucket; absent once it is'),
  files: Count.optional(),
  sizeBytes: Count.optional(),
  skipped: z.array(z.string()).optional().describe('symbolic links that point to no file of the result')
})
