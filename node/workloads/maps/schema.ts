/** API schemas of a map's state. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'
import { CommandField, DamagedField, WorkloadSchema } from '../base/schema.ts'
import { MapState } from './state.ts'
import { HazardsField } from '../../jobs/job-schema.ts'
import { PRICE_FIELDS } from '../../jobs/prices/schema.ts'

export const WorkerSchema = z.object({
  job: z.string(),
  provider: z.string().describe('empty until it is placed'),
  state: z.string().describe("as for a service's replica; it runs pieces while `ready`"),
  done: Count.describe('pieces finished since this node started')
})

export const MapSchema = WorkloadSchema.extend({
  ...PRICE_FIELDS,
  command: CommandField,
  hazards: HazardsField,
  strict: z.boolean().optional().describe('whether a result that is known to be wrong fails it'),
  state: z.enum(MapState),
  reason: z.string().describe('why it ended; empty while it runs, or if all pieces are done'),
  note: z.string().describe('what it waits for, or empty'),
  output: z.string(),
  ...all(Count, 'pieces', 'done', 'failed'),
  spentMicro: Count.describe(
    'in millionths of a credit: the estimate that `--max-cost` goes by, and `cost` once all receipts are in'
  ),
  checked: Count.describe('results compared with those of other providers since this node started'),
  redone: Count.describe('pieces rerun because their providers returned wrong results'),
  workers: z.array(WorkerSchema),
  endedAt: Count.optional(),
  leftMs: Count.optional().describe('estimated remaining time; absent until some pieces are done'),
  leftMicro: Count.optional().describe('estimated remaining cost'),
  money: z
    .array(z.object({ currency: z.string(), spentMicro: Count, leftMicro: Count.optional() }))
    .optional()
    .describe('the same as `spentMicro` and `leftMicro`, for each currency'),
  wrongProviders: z.array(z.string()).describe('providers that returned wrong results and get no more pieces'),
  failures: z
    .array(z.object({ piece: Count, input: z.string(), reason: z.string() }))
    .describe('the first failed pieces, with the end of their output'),
  warnings: z
    .array(z.string())
    .optional()
    .describe('likely mistakes in the inputs or the program, and abandoned workers')
})

export const MapsSchema = z.object({ maps: z.array(MapSchema), damaged: DamagedField })
