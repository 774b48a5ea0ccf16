/** Schemas of studies, and of the request that starts one. */
import * as z from 'zod'
import { TrialPhase } from '../../../../protocol/tune/trial-phases.ts'
import type { Distribution } from '../../../../protocol/tune/space.ts'
import { SEARCHERS } from '../../../../protocol/tune/searcher.ts'
import type { StudyPlan } from '../../../../protocol/tune/study.ts'
import { StudyState, type StudyView, type TrialView } from '../../../workloads/studies/view.ts'
import { valueIn } from '../../../core/text/json.ts'
import { all, AbsolutePath, Count } from './common.ts'
import { FolderSchema, PackedFolder, ProgramJobSchema, ProgramName, SubmitSchema } from './jobs.ts'

const Value = z.union([z.number(), z.string(), z.boolean()])
const Steps = z.number().int().positive()

const DistributionSchema: z.ZodType<Distribution> = z.union([
  z.object({
    type: z.enum(['float', 'log', 'int']),
    min: z.number(),
    max: z.number(),
    points: Steps.optional()
  }) as unknown as z.ZodType<Distribution>,
  z.object({
    type: z.literal('choice'),
    values: z.array(Value).min(1),
    written: z.array(z.string().refine((text) => Value.safeParse(valueIn(text)).success)).optional()
  }) as unknown as z.ZodType<Distribution>
])

const AshaSchema = z.object({ grace: Steps, max: Steps, eta: z.number().int().min(2) })

const PlanSchema = z.object({
  space: z.record(z.string(), DistributionSchema),
  searcher: z.object({ name: z.enum(SEARCHERS), seed: Count }),
  metric: z.string(),
  mode: z.enum(['min', 'max']),
  trials: Steps,
  asha: AshaSchema.optional(),
  parallel: Count,
  maxLosses: Count,
  maxFailures: Steps
}) as unknown as z.ZodType<StudyPlan>

export const StudySubmitSchema = z.object({
  name: ProgramName,
  plan: PlanSchema,
  job: ProgramJobSchema,
  dir: PackedFolder,
  without: FolderSchema.shape.without,
  env: SubmitSchema.shape.env,
  output: AbsolutePath,
  reportTimeoutMs: z.number().int().positive()
})

const TrialSchema: z.ZodType<TrialView> = z.object({
  ...all(Count, 'number', 'losses', 'redone'),
  params: z.record(z.string(), Value),
  phase: z.enum(TrialPhase),
  job: z.string().optional(),
  providers: z.array(z.string()),
  step: z.number(),
  value: z.number().optional(),
  reports: z.array(z.object({ step: z.number(), value: z.number().nullable() })),
  rungs: z.array(z.object({ rung: z.number(), value: z.number().nullable(), verdict: z.enum(['continue', 'stop']) })),
  startedAt: Count.optional(),
  endedAt: Count.optional(),
  reason: z.string()
}) as unknown as z.ZodType<TrialView>

export const StudySchema: z.ZodType<StudyView> = z.object({
  ...all(z.string(), 'name', 'reason', 'note', 'metric', 'searcher', 'output'),
  state: z.enum(StudyState),
  mode: z.enum(['min', 'max']),
  ...all(Count, 'seed', 'wanted', 'slots', 'openedAt', 'steps', 'version'),
  asha: AshaSchema.optional(),
  restrictedBy: z.array(z.string()).optional(),
  uploadWarnings: z.array(z.string()).optional(),
  leftOut: z.array(z.string()).optional(),
  endedAt: Count.optional(),
  trials: z.array(TrialSchema),
  best: Count.optional()
}) as unknown as z.ZodType<StudyView>

export const StudiesSchema = z.object({ studies: z.array(StudySchema) })
