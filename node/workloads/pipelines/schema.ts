/** API schemas of a pipeline's state. */
import * as z from 'zod'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { Count } from '../../core/schema.ts'
import { JobSchema } from '../../jobs/job-schema.ts'
import { DamagedField, WorkloadSchema } from '../base/schema.ts'
import { MapState } from '../maps/state.ts'
import { PRICE_FIELDS } from '../../jobs/prices/schema.ts'

export const StepSchema = z.object({
  name: z.string(),
  reason: z.string(),
  doing: z.string().describe('the activity of its job, such as `offered` or `running`; empty if it has none'),
  after: z.array(z.string()).describe('steps that must succeed first, including those whose results it reads'),
  phase: z.enum(StepPhase),
  job: z.string().optional().describe('its latest job'),
  map: z.string().optional().describe('the name of its map, if it is one'),
  provider: z.string().optional(),
  output: z.string().optional(),
  pieces: z.object({ pieces: Count, done: Count, failed: Count }).optional(),
  waitsFor: JobSchema.shape.waitsFor.describe('set while its job waits for jobs outside the pipeline'),
  unreachableSinceAt: Count.optional().describe('set while its job is unreachable'),
  ...PRICE_FIELDS,
  cost: JobSchema.shape.cost,
  startedAt: Count.optional(),
  endedAt: Count.optional()
})

export const StepsSchema = WorkloadSchema.extend({
  state: z.enum(MapState).describe('`failed`: a step failed, and all that could run without it are done'),
  steps: z.array(StepSchema),
  output: z.string(),
  endedAt: Count.optional(),
  note: z.string().optional().describe('why no step can start or end now, such as a full disk'),
  warnings: z
    .array(z.string())
    .optional()
    .describe('files moved aside for results, data that has changed, and the warnings of maps')
})

export const StepsListSchema = z.object({ steps: z.array(StepsSchema), damaged: DamagedField })
