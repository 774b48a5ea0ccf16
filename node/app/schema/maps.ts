/** Schemas of the request that starts a map. */
import * as z from 'zod'
import { AbsolutePath } from './common.ts'
import { FolderSchema, ProgramJobSchema, ProgramName, SubmitSchema } from './jobs.ts'
import { Count } from '../../core/schema.ts'

/**
 * Relative `inputs` are resolved against `from`. `without` lists paths to exclude from the upload, and `alsoFrom` extra
 * directories whose files are uploaded as if they were in `dir`. `doneBy` is the target completion time.
 */
export const MapSubmitSchema = z.strictObject({
  name: ProgramName,
  job: ProgramJobSchema,
  inputs: z.array(z.string().min(1)).min(1),
  chunk: z.number().int().positive().optional(),
  header: z.boolean().optional(),
  dir: AbsolutePath,
  from: AbsolutePath,
  without: FolderSchema.shape.without,
  alsoFrom: FolderSchema.shape.alsoFrom,
  env: SubmitSchema.shape.env,
  output: AbsolutePath,
  maxCostMicro: z.number().int().positive().optional(),
  doneBy: Count.optional(),
  check: z
    .strictObject({
      share: z.number().min(0).max(1),
      tolerance: z.number().min(0).max(1).optional(),
      program: z.array(z.string()).min(1).optional()
    })
    .optional()
})
