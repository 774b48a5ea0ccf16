/** Schemas of maps, and of the request that starts one. */
import * as z from 'zod'
import { MapState, type MapView } from '../../../workloads/maps/setup.ts'
import { all, AbsolutePath, Count } from './common.ts'
import { FolderSchema, ProgramJobSchema, ProgramName, SubmitSchema } from './jobs.ts'

export const MapSubmitSchema = z.object({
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
    .object({
      share: z.number().min(0).max(1),
      tolerance: z.number().min(0).max(1).optional(),
      program: z.array(z.string()).min(1).optional()
    })
    .optional()
})

export const MapSchema: z.ZodType<MapView> = z.object({
  ...all(z.string(), 'name', 'reason', 'note', 'output'),
  state: z.enum(MapState),
  ...all(Count, 'pieces', 'done', 'failed', 'openedAt', 'spentMicro', 'checked', 'redone', 'version'),
  workers: z.array(z.object({ job: z.string(), provider: z.string(), state: z.string(), done: Count })),
  ...all(Count.optional(), 'endedAt', 'leftMs', 'leftMicro'),
  wrongProviders: z.array(z.string()),
  failures: z.array(z.object({ piece: Count, input: z.string(), reason: z.string() })),
  warnings: z.array(z.string()).optional(),
  restrictedBy: z.array(z.string()).optional(),
  uploadWarnings: z.array(z.string()).optional(),
  leftOut: z.array(z.string()).optional()
}) as unknown as z.ZodType<MapView>

export const MapsSchema = z.object({ maps: z.array(MapSchema) })
