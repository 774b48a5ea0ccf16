/** API schemas of a study's state. */
import * as z from 'zod'
import { TrialPhase } from '../../../protocol/tune/trial-phases.ts'
import { all, Count } from '../../core/schema.ts'
import { CommandField, DamagedField, WorkloadSchema } from '../base/schema.ts'
import { StudyState } from './state.ts'
import { HazardsField } from '../../jobs/job-schema.ts'
import { PRICE_FIELDS } from '../../jobs/prices/schema.ts'

export const Value = z.union([z.number(), z.string(), z.boolean()])

export const Steps = z.number().int().positive()

export const AshaSchema = z.object({ grace: Steps, max: Steps, eta: z.number().int().min(2) })

export const TrialSchema = z.object({
  ...all(Count, 'number', 'losses', 'redone'),
  params: z.record(z.string(), Value),
  phase: z.enum(TrialPhase),
  waits: z.string().optional().describe('set while its phase is `running` but its job waits for a provider: why'),
  job: z.string().optional().describe('absent until the job is submitted'),
  providers: z.array(z.string()).describe('names of the providers that ran the trial, in order'),
  step: z.number().describe('of the last report'),
  value: z.number().optional().describe('of the last report; absent if it was not finite'),
  isNotFinite: z.literal(true).optional().describe('set if the last report was NaN or infinity'),
  reports: z.array(z.object({ step: z.number(), value: z.number().nullable() })),
  rungs: z.array(z.object({ rung: z.number(), value: z.number().nullable(), verdict: z.enum(['continue', 'stop']) })),
  startedAt: Count.optional(),
  placedAt: Count.optional().describe('when it first ran on a provider; `startedAt` includes its time in the queue'),
  endedAt: Count.optional(),
  reason: z.string()
})

export const StudySchema = WorkloadSchema.extend({
  ...PRICE_FIELDS,
  command: CommandField,
  hazards: HazardsField,
  state: z.enum(StudyState),
  reason: z.string().describe('why it was stopped or failed, or empty'),
  note: z.string().describe('what it waits for, or else why it started anew, or empty'),
  changes: z.array(z.string()).optional().describe('from which trials on its code, data or variables were other ones'),
  ...all(z.string(), 'metric', 'searcher', 'output'),
  mode: z.enum(['min', 'max']),
  seed: Count,
  wanted: Count.describe('total number of trials'),
  slots: Count.describe('how many trials can run at once, as of the last search for providers'),
  steps: Count.describe('reported steps, including those repeated after a provider was lost'),
  asha: AshaSchema.optional(),
  endedAt: Count.optional(),
  trials: z.array(TrialSchema),
  best: Count.optional().describe('number of the best trial; absent until a trial has a value')
})

export const StudiesSchema = z.object({ studies: z.array(StudySchema), damaged: DamagedField })
